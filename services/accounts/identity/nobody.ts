/** An anonymous caller for account lookups that are not made by a user. It sees only public profile data, in every application. */
import { NO_ID } from '../../../core/commands/command.ts';
import { encodeId, type DeviceId, type SessionId, type UserId } from '../../../core/ids.ts';
import type { Caller } from './contract.ts';

/* oxlint-disable typescript/no-unsafe-type-assertion -- no account, device or session has the all-zero ID */
export const ANONYMOUS_CALLER: Caller = {
  userId: encodeId('usr', NO_ID) as UserId,
  deviceId: encodeId('dev', NO_ID) as DeviceId,
  sessionId: encodeId('ses', NO_ID) as SessionId,
};
