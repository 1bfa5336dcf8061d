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
} from '../../core/commands/command.ts';
import { EMPTY, sameBytes } from '../../core/bytes.ts';
import { ROLE, type MemberChange } from '../../core/commands/facts.ts';
import {
  appendFacts,
  commitResult,
  createRejection,
  reject,
  noopResult,
  unknownConversationError,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { CommandResult, ApplyResult, MembershipChange } from './contract.ts';
import {
  dedupeUsers,
  checkMembership,
  authorizeChange,
  groupFullError,
  checkVersion,
} from './group.ts';
import { FEATURE_LEVEL } from './features.ts';
import { HEADER_FLAG, SETTINGS_BIT } from './header.ts';
import { endUserInvitations } from './invite-commands.ts';
import { clearHistories } from './marker-history.ts';
import { MEMBER_FLAG } from './member.ts';
import { getMembersMax, encryptionMismatchError } from './encrypted-rows.ts';
import { isSystemUser } from '../../core/rules/system-user.ts';
import { checkBans, isBanned } from './restrictions.ts';
import { checkWritable } from './properties.ts';
import { getActingRole } from './channel-rules.ts';

export function applyAddMembers(context: ApplyContext, command: AddMembersCommand): ApplyResult {
  const { live, conversation, nowMs } = context;
  const { caller, role } = command;
  const forbidden =
    checkMembership(context, caller) ??
    authorizeAdd(context, role) ??
    checkVersion(context, command) ??
    checkBans(live.header, command.users);
  if (forbidden !== undefined) return reject(context, forbidden);
  const inviterSlot = live.member.slot;
  const absent = dedupeUsers(command.users).filter((user) => !isPresent(context, user));
  if (absent.length === 0) return noopResult(context);
  const membersMax = getMembersMax(context.settings, live.header);
  if (live.header.memberCount + absent.length > membersMax)
    return reject(context, groupFullError(membersMax));
  const { row, sequence } = appendMemberFact(context, 'added', {
    by: caller,
    role,
    users: absent,
  });
  const historyFrom = (live.header.settings & SETTINGS_BIT.historyAll) === 0 ? sequence : 1;
  const members = absent.map((user): MembershipChange => {
    const known = live.findSlot(user, 0);
    const slot = known < 0 ? live.addSlot(user) : known;
    live.join(slot, { sequence, timeMs: nowMs, role, inviterSlot, historyFrom });
    return { user: user.slice(), joined: true, sequence };
  });
  return { conversation, answer: commitResult(context, sequence), row, members };
}

/**
 * Handles a repeated group import. Users who have since joined the source group are added, but users who left this
 * group are not re-added.
 */
export function applyLaterMembers(context: ApplyContext, command: CreateGroupCommand): ApplyResult {
  const { live, conversation } = context;
  const strangers = dedupeUsers(command.members).filter(
    (user) => !live.seekUser(user) && !isBanned(live.header, user),
  );
  if (strangers.length === 0) {
    const { createTimeMs: timeMs } = live.header;
    return { conversation, answer: { is: 'commit', sequence: 1, timeMs, replayed: true } };
  }
  const isStrict = context.settings.featureLevel >= FEATURE_LEVEL.hardening;
  if (isStrict && live.header.isSealed) return reject(context, encryptionMismatchError());
  const readsAll = !isStrict || (live.header.settings & SETTINGS_BIT.historyAll) !== 0;
  return joinWithoutInviter(
    context,
    { by: command.caller, role: ROLE.member, users: strangers },
    readsAll,
  );
}

/**
 * Imports users who joined at this point in the history and therefore cannot read earlier rows. Current and former
 * members are skipped, so an import can safely repeat the command. This command is only proposed at feature level
 * `hardening`.
 */
export function applyImportedJoin(context: ApplyContext, command: AddMembersCommand): ApplyResult {
  const { live } = context;
  const { caller: by, role } = command;
  if (!live.isCreated) return reject(context, unknownConversationError());
  if (live.header.isDirect) return reject(context, directMembersError());
  if (!isRole(role))
    return reject(context, createRejection('BAD_FIELD', 'unknown role', { field: 'role' }));
  const users = dedupeUsers(command.users).filter(
    (user) => !live.seekUser(user) && !isBanned(live.header, user),
  );
  if (users.length === 0) return noopResult(context);
  if (live.header.isSealed) return reject(context, encryptionMismatchError());
  return joinWithoutInviter(context, { by, role, users }, false);
}

export function joinWithoutInviter(
  context: ApplyContext,
  added: { readonly by: Uint8Array; readonly role: number; readonly users: readonly Uint8Array[] },
  readsAll: boolean,
): ApplyResult {
  const { live, nowMs, conversation } = context;
  const { role, users } = added;
  const membersMax = getMembersMax(context.settings, live.header);
  if (live.header.memberCount + users.length > membersMax)
    return reject(context, groupFullError(membersMax));
  const { row, sequence } = appendMemberFact(context, 'added', added);
  const historyFrom = readsAll ? 1 : sequence;
  const members = users.map((user): MembershipChange => {
    const known = live.findSlot(user, 0);
    const slot = known < 0 ? live.addSlot(user) : known;
    live.join(slot, { sequence, timeMs: nowMs, role, inviterSlot: -1, historyFrom });
    return { user: user.slice(), joined: true, sequence };
  });
  return { conversation, answer: commitResult(context, sequence), row, members };
}

/** Removing yourself is the same as leaving. Removing a former member succeeds but does not append a row. */
export function applyRemoveMember(
  context: ApplyContext,
  command: RemoveMemberCommand,
): ApplyResult {
  const { live, conversation } = context;
  const { caller, user } = command;
  const leaves = sameBytes(caller, user);
  const stranger = checkMembership(context, caller);
  if (stranger !== undefined)
    return leaves && stranger.reason === 'NOT_A_MEMBER'
      ? { conversation, answer: replayLeave(context) }
      : reject(context, stranger);
  if (live.header.isDirect) return reject(context, directMembersError());
  const callerRole = getActingRole(context);
  if (!leaves && !isOwnerOrAdmin(callerRole)) return reject(context, roleRequiredError());
  const stale = checkVersion(context, command);
  if (stale !== undefined) return reject(context, stale);
  if (!isPresent(context, user)) return noopResult(context);
  live.seekUser(user);
  const { role } = live.member;
  if (!leaves && callerRole === ROLE.admin && isOwnerOrAdmin(role))
    return reject(context, roleRequiredError());
  if (leaves && isLastOwner(context)) return reject(context, lastOwnerError());
  const change = leaves ? 'left' : 'removed';
  const { row, sequence } = appendMemberFact(context, change, { by: caller, role, users: [user] });
  live.seekUser(user);
  live.leave(sequence);
  if (!leaves && context.settings.featureLevel >= FEATURE_LEVEL.groups)
    live.member.setFlag(MEMBER_FLAG.removed, true);
  endUserInvitations(context, user);
  const members = [{ user: user.slice(), joined: false, sequence }];
  return { conversation, answer: commitResult(context, sequence), row, members };
}

/**
 * Handles a member whose account was erased. The member leaves a group, even as its last owner. A direct conversation
 * is closed, because no one would read the other user's messages. The member's own settings and timestamps are cleared.
 */
export function applyForgetMember(
  context: ApplyContext,
  { user }: ForgetMemberCommand,
): ApplyResult {
  const { live, conversation } = context;
  if (!live.isCreated || !live.seekUser(user)) return reject(context, unknownConversationError());
  const { header, member } = live;
  const { slot } = member;
  live.mentions.drop(slot, Number.MAX_SAFE_INTEGER);
  live.mentions.dropHidden(slot, Number.MAX_SAFE_INTEGER);
  live.seekMember(slot);
  member.clearPrivateState();
  clearHistories(live);
  live.markMemberDirty(slot);
  if (header.isGroupDm) {
    // The name, and the description that Slack generates, list the members.
    live.setName(EMPTY);
    if (header.descriptionBytes > 0) live.setDescription(EMPTY);
    live.markHeaderDirty();
    live.seekMember(slot);
    member.setFlag(MEMBER_FLAG.removed, true);
  }
  if (header.isDirect) {
    if (header.isClosed) return noopResult(context);
    header.flags |= HEADER_FLAG.closed;
    const facts = { is: 'update', fields: ['closed'], name: '', closed: true } as const;
    const { row, sequence } = appendFacts(context, user, facts);
    return { conversation, answer: commitResult(context, sequence), row, resourceChanged: true };
  }
  if (!member.isPresent) return noopResult(context);
  const left = { by: user, role: member.role, users: [user] };
  const { row, sequence } = appendMemberFact(context, 'left', left);
  live.seekMember(slot);
  live.leave(sequence);
  endUserInvitations(context, user);
  const members = [{ user: user.slice(), joined: false, sequence }];
  return { conversation, answer: commitResult(context, sequence), row, members };
}

export function applySetRole(context: ApplyContext, command: SetRoleCommand): ApplyResult {
  const { live, conversation } = context;
  const { caller, user, role } = command;
  const forbidden = authorizeChange(context, caller, true) ?? checkVersion(context, command);
  if (forbidden !== undefined) return reject(context, forbidden);
  if (!isRole(role))
    return reject(context, createRejection('BAD_FIELD', 'unknown role', { field: 'role' }));
  if (!isPresent(context, user))
    return reject(context, createRejection('USER_UNKNOWN', 'not a member of this group'));
  live.seekUser(user);
  if (live.member.role === role) return noopResult(context);
  if (live.member.role === ROLE.guest && live.member.invitation > 0)
    return reject(context, createRejection('ROLE_REQUIRED', "a guest's role cannot be changed"));
  // Owners may demote each other, but the last owner must promote another owner first.
  if (isLastOwner(context)) return reject(context, lastOwnerError());
  const { row, sequence } = appendMemberFact(context, 'role', { by: caller, role, users: [user] });
  live.seekUser(user);
  live.setRole(role);
  endUserInvitations(context, user);
  return { conversation, answer: commitResult(context, sequence), row, resourceChanged: true };
}

function authorizeAdd(context: ApplyContext, role: number): Rejection | undefined {
  const { header } = context.live;
  const own = getActingRole(context);
  if (header.isDirect) return directMembersError();
  if (!isRole(role)) return createRejection('BAD_FIELD', 'unknown role', { field: 'role' });
  const membersToo = (header.settings & SETTINGS_BIT.addMembersToo) !== 0;
  const mayAdd = isOwnerOrAdmin(own) || (own === ROLE.member && membersToo);
  if (!mayAdd) return roleRequiredError();
  // Only owners can assign any role. Admins can add members and guests, and everyone else can add only members.
  const plain = role === ROLE.member || (role === ROLE.guest && isOwnerOrAdmin(own));
  if (!plain && own !== ROLE.owner) return roleRequiredError();
  return checkWritable(header);
}

export function appendMemberFact(
  context: ApplyContext,
  change: MemberChange,
  what: { readonly by: Uint8Array; readonly role: number; readonly users: readonly Uint8Array[] },
): { readonly row: Uint8Array; readonly sequence: number } {
  return appendFacts(context, what.by, { is: 'member', change, ...what });
}

/** Whether the user is a current member. Does not move the member cursor. */
function isPresent(context: ApplyContext, user: Uint8Array): boolean {
  const { live } = context;
  const before = live.member.slot;
  const isMember = live.seekUser(user) && live.member.isPresent;
  live.seekMember(before);
  return isMember;
}

/** Whether the selected member is the only owner of a group that has other members. An application's group needs no owner. */
function isLastOwner(context: ApplyContext): boolean {
  const { header, member } = context.live;
  if (isSystemUser(header.creator)) return false;
  return member.role === ROLE.owner && header.ownerCount === 1 && header.memberCount > 1;
}

function isOwnerOrAdmin(role: number): boolean {
  return role === ROLE.owner || role === ROLE.admin;
}

function isRole(role: number): boolean {
  return role === ROLE.member || role === ROLE.owner || role === ROLE.admin || role === ROLE.guest;
}

function roleRequiredError(): Rejection {
  return createRejection('ROLE_REQUIRED', 'your role does not allow this action');
}

function directMembersError(): Rejection {
  return createRejection('ROLE_REQUIRED', 'the members of a direct conversation cannot be changed');
}

/**
 * Replays the response that the member received when they left. It omits the current time, because former members do
 * not have read access.
 */
function replayLeave({ live }: ApplyContext): CommandResult {
  return { is: 'commit', sequence: live.member.leftSequence, timeMs: 0, replayed: true };
}

function lastOwnerError(): Rejection {
  return createRejection('LAST_OWNER', 'the last owner must appoint another owner first');
}
