/**
 * Handles calls for end-to-end encryption keys. These are available to users with an account and to bots that read
 * messages. The identity service does the actual work. This module limits how many key packages a caller can claim from
 * other users, because each package can only be used for one conversation.
 */
import type { Plain } from '../../proto/codec.ts';
import type { ClaimKeysRequest } from '../../proto/gen/parley/client/v1/keys_pb.ts';
import { parseUsers } from '../presence/presence-access.ts';
import type { Caller } from '../methods/caller.ts';
import { callIdentity, type Routine } from '../routines/routine.ts';
import { toReply, type Reply } from '../routines/handler.ts';

export function* claimKeys(
  request: Plain<ClaimKeysRequest>,
  caller: Caller,
): Routine<Reply<'Keys.Claim'>> {
  yield [{ ask: 'claim', count: parseUsers(request.userIds, 'userIds').length, caller }];
  return yield* toReply(callIdentity('Keys.Claim', request, caller));
}
