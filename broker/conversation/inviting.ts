/**
 * Group invitations are created, revoked and accepted through the group's log. If two users race for the last use or
 * the last member slot, only one of them joins.
 */
import type {
  AcceptInviteCommand,
  CreateInviteCommand,
  RevokeInviteCommand,
} from '../../core/command.ts';
import { isZero, sameBytes } from '../../core/bytes.ts';
import { ROLE } from '../../core/facts.ts';
import {
  appendFacts,
  committed,
  refusal,
  refused,
  registered,
  unchanged,
  type Applying,
  type Refusal,
} from './applying.ts';
import type { Applied, MembershipChange } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { forbidsAsStranger, groupFull } from './group.ts';
import { SETTINGS_BIT } from './header.ts';
import {
  addInvitation,
  countUse,
  dropInvitation,
  exhaustInvitation,
  guestsByInvitation,
  INVITATIONS_MAX,
  invitationsOf,
  isOver,
  type Invitation,
} from './invitations.ts';
import { MEMBER_FLAG } from './member.ts';
import { membersMaxOf, unfit } from './sealed-rows.ts';

/** Any member who may add members may also invite them. */
export function applyCreateInvite(applying: Applying, command: CreateInviteCommand): Applied {
  const { live, conversation, nowMs } = applying;
  const forbidden = forbidsAsStranger(applying, command.caller) ?? forbidsInviting(applying);
  if (forbidden !== undefined) return refused(applying, forbidden);
  const { invite: id, secret, target, usesMax, expireTimeMs } = command;
  const makerSlot = live.member.slot;
  if (invitationsOf(live.header).some((known) => sameBytes(known.id, id)))
    return unchanged(applying);
  if (live.header.invitationCount >= INVITATIONS_MAX && !dropOneOver(applying))
    return refused(
      applying,
      refusal(
        'QUOTA_EXCEEDED',
        'the group has reached the limit of invitations: revoke one first',
        {
          invitationsMax: INVITATIONS_MAX,
        },
      ),
    );
  const limits = { usesMax, uses: 0, expireTimeMs, createTimeMs: nowMs };
  addInvitation(live, { id, secret, target, makerSlot, ...limits });
  return { conversation, answer: registered(applying) };
}

/** Revoking an invitation also removes its guests. Revoking an already revoked or unknown invitation succeeds. */
export function applyRevokeInvite(applying: Applying, command: RevokeInviteCommand): Applied {
  const { live, conversation } = applying;
  const stranger = forbidsAsStranger(applying, command.caller);
  if (stranger !== undefined) return refused(applying, stranger);
  const { slot, role } = live.member;
  const all = invitationsOf(live.header);
  const i = all.findIndex(({ id }) => sameBytes(id, command.invite));
  const invitation = all[i];
  if (invitation === undefined) return unchanged(applying);
  if (role !== ROLE.owner && role !== ROLE.admin && invitation.makerSlot !== slot)
    return refused(
      applying,
      refusal('ROLE_REQUIRED', 'only its creator, owners and admins can revoke an invitation'),
    );
  const guests = guestsByInvitation(live).get(invitation.number) ?? [];
  dropInvitation(live, i);
  if (guests.length === 0) return { conversation, answer: registered(applying) };
  const users = guests.map((guest) => {
    live.aimMember(guest);
    return live.member.user.slice();
  });
  const { caller: by } = command;
  const facts = { is: 'member', change: 'removed', role: ROLE.guest, by, users } as const;
  const { row, sequence } = appendFacts(applying, by, facts);
  const members = guests.map((guest, at): MembershipChange => {
    live.aimMember(guest);
    live.leave(sequence);
    return { user: users[at] ?? new Uint8Array(0), joined: false, sequence };
  });
  return { conversation, answer: committed(applying, sequence), row, members };
}

/**
 * If the caller is already a member, accepting succeeds regardless of the invitation's state, because the first
 * response may have been lost.
 */
export function applyAcceptInvite(applying: Applying, command: AcceptInviteCommand): Applied {
  const { live, conversation, nowMs } = applying;
  const { caller, secret, isGuest } = command;
  if (!live.isCreated || live.header.isDirect) return refused(applying, unknownInvite());
  const wasHere = live.aimAt(caller);
  if (wasHere && live.member.isPresent) return unchanged(applying);
  const all = invitationsOf(live.header);
  const i = all.findIndex((known) => sameBytes(known.secret, secret));
  const invitation = all[i];
  const forbidden = forbidsAccepting(applying, caller, invitation, wasHere);
  if (forbidden !== undefined || invitation === undefined)
    return refused(applying, forbidden ?? unknownInvite());
  // A guest has no account and therefore no keys.
  if (isGuest && live.header.isSealed) return refused(applying, unfit());
  const role = isGuest ? ROLE.guest : ROLE.member;
  const facts = { is: 'member', change: 'joined', role, by: caller, users: [caller] } as const;
  const { row, sequence } = appendFacts(applying, caller, facts);
  const known = live.slotOf(caller, 0);
  live.join(known < 0 ? live.addSlot(caller) : known, {
    sequence,
    timeMs: nowMs,
    role,
    inviterSlot: invitation.makerSlot,
    historyFrom: (live.header.settings & SETTINGS_BIT.historyAll) === 0 ? sequence : 1,
    invitation: invitation.number,
  });
  countUse(live, i);
  const members = [{ user: caller.slice(), joined: true, sequence }];
  return { conversation, answer: committed(applying, sequence), row, members };
}

/**
 * Call this after a user leaves, is removed or changes role. It invalidates the user's invitations if the user is no
 * longer allowed to invite, as well as invitations addressed to a former member. Moves the member cursor.
 */
export function endInvitationsOf({ live, settings }: Applying, user: Uint8Array): void {
  if (settings.featureLevel < FEATURE_LEVEL.hardening || live.header.invitationCount === 0) return;
  live.aimAt(user);
  const { slot, isPresent } = live.member;
  if (isPresent && mayInvite(live)) return;
  const guests = guestsByInvitation(live);
  const newestFirst = [...invitationsOf(live.header).entries()].reverse();
  for (const [i, { makerSlot, target, number }] of newestFirst) {
    if (makerSlot !== slot && (isPresent || !sameBytes(target, user))) continue;
    // The invitation's guests stay in the group, and an admin can still remove them all by revoking it.
    if (guests.has(number)) exhaustInvitation(live, i);
    else dropInvitation(live, i);
  }
}

/** Checks the role of the member that the cursor points to. */
export function roleMayInvite(role: number, membersMayAdd: boolean): boolean {
  return role === ROLE.owner || role === ROLE.admin || (role === ROLE.member && membersMayAdd);
}

function mayInvite({ header, member }: Applying['live']): boolean {
  return roleMayInvite(member.role, (header.settings & SETTINGS_BIT.addMembersToo) !== 0);
}

function forbidsInviting({ live }: Applying): Refusal | undefined {
  if (live.header.isDirect || !mayInvite(live))
    return refusal('ROLE_REQUIRED', 'you are not allowed to invite users to this conversation');
  return live.header.isClosed ? closed() : undefined;
}

function forbidsAccepting(
  { live, clockMs, settings }: Applying,
  caller: Uint8Array,
  invitation: Invitation | undefined,
  wasHere: boolean,
): Refusal | undefined {
  const isOpen = invitation !== undefined && isZero(invitation.target);
  if (invitation === undefined || (!isOpen && !sameBytes(invitation.target, caller)))
    return unknownInvite();
  if (isOver(invitation, clockMs))
    return refusal('INVITE_EXPIRED', 'the invitation has expired or reached its usage limit');
  if (live.header.isClosed) return closed();
  // Below this feature level, ending a membership did not invalidate the related invitations, so check them here.
  const isStrict = settings.featureLevel >= FEATURE_LEVEL.hardening;
  const wasRemoved = wasHere && live.member.has(MEMBER_FLAG.removed);
  if (wasRemoved && (isOpen || (isStrict && invitation.uses > 0)))
    return refusal(
      'NOT_A_MEMBER',
      'you were removed from this group: a member must add or invite you',
    );
  live.aimMember(invitation.makerSlot);
  if (isStrict && !(live.member.isPresent && mayInvite(live)))
    return refusal(
      'INVITE_EXPIRED',
      'the creator of this invitation can no longer invite users: request a new invitation',
    );
  const membersMax = membersMaxOf(settings, live.header.isSealed);
  return live.header.memberCount >= membersMax ? groupFull(membersMax) : undefined;
}

/** Frees space by dropping the oldest expired or exhausted invitation that does not have any guests. */
function dropOneOver(applying: Applying): boolean {
  const { live, clockMs } = applying;
  const guests = guestsByInvitation(live);
  const i = invitationsOf(live.header).findIndex(
    (each) => isOver(each, clockMs) && !guests.has(each.number),
  );
  if (i >= 0) dropInvitation(live, i);
  return i >= 0;
}

function unknownInvite(): Refusal {
  return refusal('INVITE_UNKNOWN', 'invitation not found');
}

function closed(): Refusal {
  return refusal('CONVERSATION_CLOSED', 'the conversation is closed');
}
