/** Reports whether invitations admit guests, so that clients can label them. The conversation's log enforces the rules. */
import { NO_ID } from '../../core/commands/command.ts';
import { ParleyError } from '../../core/errors.ts';
import type { Plain } from '../../proto/codec.ts';
import type { Conversation, Invite } from '../../proto/gen/parley/v1/types_pb.ts';
import type { Address } from '../methods/address.ts';
import { ANONYMOUS, type Caller } from '../methods/caller.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { perform, query, type Routine } from '../routines/routine.ts';
import { readAsMember } from './delegated-access.ts';
import { findOwnView, isManager, managesAsServerAdmin } from '../roles/server-admins.ts';

type Link = Pick<
  Plain<Invite>,
  'accountsOnly' | 'conversationId' | 'creatorUserId' | 'targetUserId'
>;
type Group = Pick<Plain<Conversation>, 'channel' | 'encryption'>;

/** `managers` caches each creator's result for the links of one channel. */
export function* isAccountsOnly(
  { accountsOnly, conversationId, creatorUserId, targetUserId }: Link,
  group: Group | undefined,
  { features }: GatewayContext,
  managers: Map<string, boolean> = new Map(),
): Routine<boolean> {
  if (accountsOnly || targetUserId !== '' || group?.encryption === 'mls') return true;
  if (!features.includes('guests')) return true;
  if (group?.channel !== true) return false;
  if (!managers.has(creatorUserId)) {
    const view = yield* readAsMember(creatorUserId, conversationId, ANONYMOUS);
    const hasRole = view !== undefined && isManager(view);
    managers.set(creatorUserId, hasRole || (yield* managesAsServerAdmin(view, creatorUserId)));
  }
  return managers.get(creatorUserId) !== true;
}

export function* listInvites(
  { conversation: key, conversationId }: Address,
  caller: Caller,
  context: GatewayContext,
): Routine<{ readonly invites: readonly Plain<Invite>[] }> {
  const view = yield* findOwnView(key, caller);
  const seesAll = yield* managesAsServerAdmin(view, caller.userId);
  const stored = yield* query({
    method: 'Conversations.ListInvites',
    key,
    caller: seesAll ? { ...caller, user: NO_ID, device: NO_ID } : caller,
    request: { conversationId },
  });
  const managers = new Map<string, boolean>();
  const invites = [];
  const signupLinks = yield* readSignupLinks(stored.invites);
  for (const [index, link] of stored.invites.entries()) {
    const accountsOnly = yield* isAccountsOnly(link, view, context, managers);
    invites.push({ ...link, accountsOnly, signupLink: signupLinks[index] ?? '' });
  }
  return { invites };
}

/** Returns nothing during a database outage, so that members can still list and revoke their links. */
function* readSignupLinks(links: readonly Plain<Invite>[]): Routine<readonly string[]> {
  const states = [];
  try {
    for (const { code } of links) {
      const isRevoked = yield* perform({ ask: 'signup-revoked', groupCode: code });
      states.push(isRevoked === undefined ? '' : isRevoked ? 'revoked' : 'active');
    }
  } catch (error) {
    if (!(error instanceof ParleyError)) throw error;
    return [];
  }
  return states;
}
