/** Handlers for Presence.Get and Presence.Set. */
import { STATUSES } from '../../core/rules/field-limits.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  GetPresenceRequest,
  SetPresenceRequest,
} from '../../proto/gen/parley/client/v1/presence_pb.ts';
import { findVisibleUsers, parseUsers } from './presence-access.ts';
import type { Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { parseConversations } from '../methods/address.ts';
import { oneOf } from '../validation/field-errors.ts';
import { perform, type Routine } from '../routines/routine.ts';
import type { Handlers, Reply } from '../routines/handler.ts';

export const PRESENCE_HANDLERS = {
  'Presence.Get': getPresence,
  'Presence.Set': setPresence,
} satisfies Partial<Handlers>;

function* getPresence(
  request: Plain<GetPresenceRequest>,
  caller: Caller,
  context: GatewayContext,
): Routine<Reply<'Presence.Get'>> {
  const conversations = parseConversations(request.conversations, caller, 'conversations');
  const requested = parseUsers(request.userIds, 'userIds');
  const users = yield* findVisibleUsers({ users: requested, conversations }, caller, context);
  const people = yield* perform({ ask: 'presence', users, caller });
  return { response: { users: people }, replayed: false };
}

function* setPresence(
  request: Plain<SetPresenceRequest>,
  caller: Caller,
): Routine<Reply<'Presence.Set'>> {
  const status = oneOf(request.status, STATUSES, 'status');
  const response = yield* perform({ ask: 'set-status', status, caller });
  return { response, replayed: false };
}
