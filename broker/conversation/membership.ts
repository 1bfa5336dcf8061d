/**
 * Membership operations: adding and removing members, leaving, and changing roles. A membership covers a range of the
 * log, so every membership check is evaluated at a specific row's sequence number.
 */
import type {
  AddMembersCommand,
  CreateGroupCommand,
  ForgetMemberCommand,
  RemoveMemberCommand,
  SetRoleCommand,
} from '../../core/command.ts';
import { sameBytes } from '../../core/bytes.ts';
import { ROLE, type MemberChange } from '../../core/facts.ts';
import {
  appendFacts,
  committed,
  refusal,
  refused,
  unchanged,
  unknownConversation,
  type Applying,
  type Refusal,
} from './applying.ts';
import type { Answer, Applied, MembershipChange } from './contract.ts';
import { distinct, forbidsAsStranger, forbidsChange, groupFull, staleVersion } from './group.ts';
import { FEATURE_LEVEL } from './features.ts';
import { HEADER_FLAG, SETTINGS_BIT } from './header.ts';
import { endInvitationsOf } from './inviting.ts';
import { MEMBER_FLAG } from './member.ts';
import { membersMaxOf, unfit } from './sealed-rows.ts';

export function applyAddMembers(applying: Applying, command: AddMembersCommand): Applied {
  const { live, conversation, nowMs } = applying;
  const { caller, role } = command;
  const forbidden =
    forbidsAsStranger(applying, caller) ??
    forbidsAdding(applying, role) ??
    staleVersion(applying, command);
  if (forbidden !== undefined) return refused(applying, forbidden);
  const inviterSlot = live.member.slot;
  const absent = distinct(command.users).filter((user) => !isPresent(applying, user));
  if (absent.length === 0) return unchanged(applying);
  const membersMax = membersMaxOf(applying.settings, live.header.isSealed);
  if (live.header.memberCount + absent.length > membersMax)
    return refused(applying, groupFull(membersMax));
  const { row, sequence } = appendMember(applying, 'added', { by: caller, role, users: absent });
  const historyFrom = (live.header.settings & SETTINGS_BIT.historyAll) === 0 ? sequence : 1;
  const members = absent.map((user): MembershipChange => {
    const known = live.slotOf(user, 0);
    const slot = known < 0 ? live.addSlot(user) : known;
    live.join(slot, { sequence, timeMs: nowMs, role, inviterSlot, historyFrom });
    return { user: user.slice(), joined: true, sequence };
  });
  return { conversation, answer: committed(applying, sequence), row, members };
}

/**
 * Handles a repeated group import. Users who have since joined the source group are added, but users who left this
 * group are not re-added.
 */
export function applyLaterMembers(applying: Applying, command: CreateGroupCommand): Applied {
  const { live, conversation } = applying;
  const strangers = distinct(command.members).filter((user) => !live.aimAt(user));
  if (strangers.length === 0) {
    const { createTimeMs: timeMs } = live.header;
    return { conversation, answer: { is: 'commit', sequence: 1, timeMs, replayed: true } };
  }
  const isStrict = applying.settings.featureLevel >= FEATURE_LEVEL.hardening;
  if (isStrict && live.header.isSealed) return refused(applying, unfit());
  const readsAll = !isStrict || (live.header.settings & SETTINGS_BIT.historyAll) !== 0;
  return joinImported(
    applying,
    { by: command.caller, role: ROLE.member, users: strangers },
    readsAll,
  );
}

/**
 * Imports users who joined at this point in the history and cannot read earlier rows. Current and former members are
 * ignored, so an import can repeat the command. Proposed only at feature level `hardening`.
 */
export function applyImportedJoin(applying: Applying, command: AddMembersCommand): Applied {
  const { live } = applying;
  const { caller: by, role } = command;
  if (!live.isCreated) return refused(applying, unknownConversation());
  if (live.header.isDirect) return refused(applying, notInDirects());
  if (!isRole(role))
    return refused(applying, refusal('BAD_FIELD', 'unknown role', { field: 'role' }));
  const users = distinct(command.users).filter((user) => !live.aimAt(user));
  if (users.length === 0) return unchanged(applying);
  if (live.header.isSealed) return refused(applying, unfit());
  return joinImported(applying, { by, role, users }, false);
}

function joinImported(
  applying: Applying,
  added: { readonly by: Uint8Array; readonly role: number; readonly users: readonly Uint8Array[] },
  readsAll: boolean,
): Applied {
  const { live, nowMs, conversation } = applying;
  const { role, users } = added;
  const membersMax = membersMaxOf(applying.settings, live.header.isSealed);
  if (live.header.memberCount + users.length > membersMax)
    return refused(applying, groupFull(membersMax));
  const { row, sequence } = appendMember(applying, 'added', added);
  const historyFrom = readsAll ? 1 : sequence;
  const members = users.map((user): MembershipChange => {
    const known = live.slotOf(user, 0);
    const slot = known < 0 ? live.addSlot(user) : known;
    live.join(slot, { sequence, timeMs: nowMs, role, inviterSlot: -1, historyFrom });
    return { user: user.slice(), joined: true, sequence };
  });
  return { conversation, answer: committed(applying, sequence), row, members };
}

/** Removing yourself is the same as leaving. Removing a former member succeeds but does not append a row. */
export function applyRemoveMember(applying: Applying, command: RemoveMemberCommand): Applied {
  const { live, conversation } = applying;
  const { caller, user } = command;
  const leaves = sameBytes(caller, user);
  const stranger = forbidsAsStranger(applying, caller);
  if (stranger !== undefined)
    return leaves && stranger.reason === 'NOT_A_MEMBER'
      ? { conversation, answer: leftBefore(applying) }
      : refused(applying, stranger);
  if (live.header.isDirect) return refused(applying, notInDirects());
  const callerRole = live.member.role;
  if (!leaves && !leads(callerRole)) return refused(applying, rolesOnly());
  const stale = staleVersion(applying, command);
  if (stale !== undefined) return refused(applying, stale);
  if (!isPresent(applying, user)) return unchanged(applying);
  live.aimAt(user);
  const { role } = live.member;
  if (!leaves && callerRole === ROLE.admin && leads(role)) return refused(applying, rolesOnly());
  if (leaves && isLastOwner(applying)) return refused(applying, lastOwner());
  const change = leaves ? 'left' : 'removed';
  const { row, sequence } = appendMember(applying, change, { by: caller, role, users: [user] });
  live.aimAt(user);
  live.leave(sequence);
  if (!leaves && applying.settings.featureLevel >= FEATURE_LEVEL.groups)
    live.member.setFlag(MEMBER_FLAG.removed, true);
  endInvitationsOf(applying, user);
  const members = [{ user: user.slice(), joined: false, sequence }];
  return { conversation, answer: committed(applying, sequence), row, members };
}

/**
 * Handles a member whose account was erased. The member leaves a group, even as its last owner. A direct conversation
 * is closed, because no one would read the other user's messages. The member's own settings and timestamps are cleared.
 */
export function applyForgetMember(applying: Applying, { user }: ForgetMemberCommand): Applied {
  const { live, conversation } = applying;
  if (!live.isCreated || !live.aimAt(user)) return refused(applying, unknownConversation());
  const { header, member } = live;
  const { slot } = member;
  live.mentions.drop(slot, Number.MAX_SAFE_INTEGER);
  live.mentions.dropHidden(slot, Number.MAX_SAFE_INTEGER);
  live.aimMember(slot);
  member.forgetOwn();
  live.memberChanged(slot);
  if (header.isDirect) {
    if (header.isClosed) return unchanged(applying);
    header.flags |= HEADER_FLAG.closed;
    const facts = { is: 'update', fields: ['closed'], name: '', closed: true } as const;
    const { row, sequence } = appendFacts(applying, user, facts);
    return { conversation, answer: committed(applying, sequence), row, resourceChanged: true };
  }
  if (!member.isPresent) return unchanged(applying);
  const left = { by: user, role: member.role, users: [user] };
  const { row, sequence } = appendMember(applying, 'left', left);
  live.aimMember(slot);
  live.leave(sequence);
  endInvitationsOf(applying, user);
  const members = [{ user: user.slice(), joined: false, sequence }];
  return { conversation, answer: committed(applying, sequence), row, members };
}

export function applySetRole(applying: Applying, command: SetRoleCommand): Applied {
  const { live, conversation } = applying;
  const { caller, user, role } = command;
  const forbidden = forbidsChange(applying, caller, true) ?? staleVersion(applying, command);
  if (forbidden !== undefined) return refused(applying, forbidden);
  if (!isRole(role))
    return refused(applying, refusal('BAD_FIELD', 'unknown role', { field: 'role' }));
  if (!isPresent(applying, user))
    return refused(applying, refusal('USER_UNKNOWN', 'not a member of this group'));
  live.aimAt(user);
  if (live.member.role === role) return unchanged(applying);
  if (live.member.role === ROLE.guest && live.member.invitation > 0)
    return refused(applying, refusal('ROLE_REQUIRED', "a guest's role cannot be changed"));
  // Owners may demote each other, but the last owner must promote another owner first.
  if (isLastOwner(applying)) return refused(applying, lastOwner());
  const { row, sequence } = appendMember(applying, 'role', { by: caller, role, users: [user] });
  live.aimAt(user);
  live.setRole(role);
  endInvitationsOf(applying, user);
  return { conversation, answer: committed(applying, sequence), row, resourceChanged: true };
}

function forbidsAdding(applying: Applying, role: number): Refusal | undefined {
  const { header, member } = applying.live;
  if (header.isDirect) return notInDirects();
  if (!isRole(role)) return refusal('BAD_FIELD', 'unknown role', { field: 'role' });
  const membersToo = (header.settings & SETTINGS_BIT.addMembersToo) !== 0;
  const mayAdd = leads(member.role) || (member.role === ROLE.member && membersToo);
  if (!mayAdd) return rolesOnly();
  // Only owners can assign any role. Admins can add members and guests, and everyone else can add only members.
  const plain = role === ROLE.member || (role === ROLE.guest && leads(member.role));
  if (!plain && member.role !== ROLE.owner) return rolesOnly();
  return header.isClosed ? refusal('CONVERSATION_CLOSED', 'the conversation is closed') : undefined;
}

function appendMember(
  applying: Applying,
  change: MemberChange,
  what: { readonly by: Uint8Array; readonly role: number; readonly users: readonly Uint8Array[] },
): { readonly row: Uint8Array; readonly sequence: number } {
  return appendFacts(applying, what.by, { is: 'member', change, ...what });
}

/** Whether the user is a current member. Does not move the member cursor. */
function isPresent(applying: Applying, user: Uint8Array): boolean {
  const { live } = applying;
  const before = live.member.slot;
  const isMember = live.aimAt(user) && live.member.isPresent;
  live.aimMember(before);
  return isMember;
}

/** Whether the selected member is the only owner of a group that has other members. */
function isLastOwner(applying: Applying): boolean {
  const { header, member } = applying.live;
  return member.role === ROLE.owner && header.ownerCount === 1 && header.memberCount > 1;
}

function leads(role: number): boolean {
  return role === ROLE.owner || role === ROLE.admin;
}

function isRole(role: number): boolean {
  return role === ROLE.member || role === ROLE.owner || role === ROLE.admin || role === ROLE.guest;
}

function rolesOnly(): Refusal {
  return refusal('ROLE_REQUIRED', 'your role does not allow this action');
}

function notInDirects(): Refusal {
  return refusal('ROLE_REQUIRED', 'the members of a direct conversation cannot be changed');
}

/**
 * Replays the response that the member received on leaving. It omits the current time, because former members have no
 * read access.
 */
function leftBefore({ live }: Applying): Answer {
  return { is: 'commit', sequence: live.member.leftSequence, timeMs: 0, replayed: true };
}

function lastOwner(): Refusal {
  return refusal('LAST_OWNER', 'the last owner must appoint another owner first');
}
