/** An anonymous caller for account lookups that are not made by a user. It sees only public profile data. */
import { NO_ID } from '../../core/command.ts';
import { encodeId } from '../../core/ids.ts';
import type { Caller } from './contract.ts';
import { callerOf } from '../../server/accounts/identity-shapes.ts';

export const NOBODY: Caller = callerOf({
  userId: encodeId('usr', NO_ID),
  deviceId: encodeId('dev', NO_ID),
  sessionId: encodeId('ses', NO_ID),
});
