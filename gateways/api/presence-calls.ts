/** Presence.Get and Presence.Set. */
import type { Plain } from '../../proto/codec.ts';
import type {
  GetPresenceRequest,
  SetPresenceRequest,
} from '../../proto/gen/parley/client/v1/presence_pb.ts';
import { acquainted, parseUsers } from './acquaintance.ts';
import type { Caller } from './caller.ts';
import type { Surroundings } from './contract.ts';
import { parseConversations } from './address.ts';
import { oneOf } from './refusals.ts';
import type { Routine } from './routine.ts';

interface Answered {
  readonly response: object;
  readonly replayed: false;
}

export const STATUSES = ['online', 'away', 'busy', 'invisible'] as const;

export function* getPresence(
  request: Plain<GetPresenceRequest>,
  caller: Caller,
  surroundings: Surroundings,
): Routine<Answered> {
  const conversations = parseConversations(request.conversations, caller, 'conversations');
  const asked = parseUsers(request.userIds, 'userIds');
  const users = yield* acquainted({ users: asked, conversations }, caller, surroundings);
  const [people] = yield [{ ask: 'presence', users, caller }];
  return { response: { users: people }, replayed: false };
}

export function* setPresence(
  request: Plain<SetPresenceRequest>,
  caller: Caller,
): Routine<Answered> {
  const status = oneOf(request.status, STATUSES, 'status');
  const [response] = yield [{ ask: 'set-status', status, caller }];
  return { response: response as object, replayed: false };
}
