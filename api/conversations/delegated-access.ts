/**
 * Invitations and incoming webhooks act with their creator's permissions, so we check on every use that the creator
 * still has those permissions. Checking at the time of use covers every way of losing access, works on every node, and
 * cannot be left half-done by a crash.
 */
import { sameBytes } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { encodeId, parseId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type { InviteAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Conversation } from '../../proto/gen/parley/v1/types_pb.ts';
import { parseAddress, type Address } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import type { VerifiedHook } from '../routines/ports.ts';
import { badField } from '../validation/field-errors.ts';
import { perform, query, type Routine } from '../routines/routine.ts';
import { isManager, managesAsServerAdmin, overrideRole } from '../roles/server-admins.ts';

/** A member whose account has been erased gets CONVERSATION_UNKNOWN. */
const FORMER_MEMBER: ReadonlySet<string> = new Set(['NOT_A_MEMBER', 'CONVERSATION_UNKNOWN']);

/**
 * Returns whether an invitation is still authorized by the account that created it, and is not part of a revoked sign-up
 * link. The creator's membership and role are checked separately, in the conversation's log. `invitee` is undefined if
 * the caller does not have an account.
 */
export function* isInviteAuthorized(
  groupCode: string,
  { creator, target }: Plain<InviteAnswer>,
  invitee?: Caller,
): Routine<boolean> {
  if (yield* perform({ ask: 'signup-revoked', groupCode })) return false;
  if ((yield* perform({ ask: 'account-state', userId: encodeId('usr', creator) })) !== 'active')
    return false;
  if (invitee === undefined || !sameBytes(target, invitee.user)) return true;
  const blocked = yield* perform({ ask: 'blocked', users: [creator], caller: invitee });
  return blocked.length === 0;
}

/** An SSO lock does not stop a webhook, because a routine token rejection would cut off the group's alerts. */
export function* canCreatorManage({
  caller,
  conversationId,
  creatorId,
}: VerifiedHook): Routine<boolean> {
  const view = yield* readAsMember(creatorId, conversationId, caller);
  if (view === undefined || !isManager(view)) return yield* managesAsServerAdmin(view, creatorId);
  return (yield* perform({ ask: 'account-state', userId: creatorId })) !== 'disabled';
}

export function* isInGroup(
  userId: string,
  conversationId: string,
  caller: Caller,
): Routine<boolean> {
  return (yield* getRole(userId, conversationId, caller)) !== '';
}

/** Rejects callers who do not manage the group. If a server admin overrides their role, `action` is audited. */
export function* requireManager(named: string, caller: Caller, action?: string): Routine<Address> {
  const address = parseAddress(named, caller.user, 'conversationId');
  const { conversation: key, conversationId } = address;
  const view = yield* query({
    method: 'Conversations.Get',
    key,
    caller,
    request: { conversationId },
  });
  if (view.kind !== 'group')
    throw badField('conversationId', 'is not a group: webhooks can only post to groups');
  const isOverride = yield* action === undefined
    ? managesAsServerAdmin(view, caller.userId)
    : overrideRole(view, caller, action);
  if (!isOverride && !isManager(view))
    throw new ParleyError('ROLE_REQUIRED', 'only owners and admins can manage webhooks');
  return address;
}

/** Returns '' if the user is not a member. */
function* getRole(userId: string, conversationId: string, requester: Caller): Routine<string> {
  return (yield* readAsMember(userId, conversationId, requester))?.me?.role ?? '';
}

/** Returns the user's view of the conversation, or undefined if they cannot read it. */
export function* readAsMember(
  userId: string,
  conversationId: string,
  requester: Caller,
): Routine<Plain<Conversation> | undefined> {
  const caller = { ...requester, userId, user: parseId('usr', userId, 'userId') };
  const { conversation: key } = parseAddress(conversationId, caller.user, 'conversationId');
  try {
    return yield* query({ method: 'Conversations.Get', key, caller, request: { conversationId } });
  } catch (error) {
    if (error instanceof ParleyError && FORMER_MEMBER.has(error.reason)) return undefined;
    throw error;
  }
}
