/**
 * The commands with which an application's backend manages a conversation without being a member. Each describes a
 * target state and appends a row only if the state differs, so it is safe to repeat. They also apply to closed groups.
 */
import { sameBytes } from '../../core/bytes.ts';
import {
  COMMAND_KIND,
  type ManageMembersCommand,
  type RestrictUserCommand,
  type SystemCommand,
  type CreateDirectCommand,
  type SetLifecycleCommand,
} from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { SYSTEM_USER } from '../../core/rules/system-user.ts';
import { directConversationRaw } from '../../core/ids.ts';
import {
  appendFacts,
  commitResult,
  createRejection,
  isSystemCaller,
  noopResult,
  reject,
  unknownConversationError,
  supportsApplications,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { checkIsGroup, checkVersion, dedupeUsers, setClosed } from './group.ts';
import { HEADER_FLAG, HEADER_KIND, SETTINGS_BIT } from './header.ts';
import { endUserInvitations } from './invite-commands.ts';
import { MEMBER_FLAG } from './member.ts';
import { appendMemberFact, joinWithoutInviter } from './membership.ts';
import {
  checkBans,
  findRestriction,
  restrictionsFullError,
  storeRestriction,
} from './restrictions.ts';
import { clearDeletion, deleteConversation, erasingError, isErasing } from './deletion.ts';
import { createDirect } from './direct.ts';
import { freezeMarkers } from './frozen-markers.ts';
import { createKeyedGroup, membersOnlyError, updateFields } from './system-upsert.ts';
import { checkNameClaim } from './channel-rules.ts';

export function applySystemCommand(context: ApplyContext, command: SystemCommand): ApplyResult {
  const { live } = context;
  if (!isSystemCaller(context, command.caller)) return reject(context, unknownConversationError());
  if (command.kind === COMMAND_KIND.createDirect) return ensureDirect(context, command);
  const isDeleted = live.isKnown && live.header.isDeleted;
  if (
    command.kind === COMMAND_KIND.upsertGroup &&
    (!live.isKnown || isDeleted || (!live.isCreated && live.header.kind === HEADER_KIND.group)) &&
    command.ifVersion === undefined
  )
    return createKeyedGroup(context, command);
  if (isDeleted && command.kind === COMMAND_KIND.setLifecycle && command.state === 'deleted')
    return noopResult(context);
  const forbidden = checkTarget(context, command) ?? checkVersion(context, command);
  if (forbidden !== undefined) return reject(context, forbidden);
  if (command.kind === COMMAND_KIND.upsertGroup) return updateFields(context, command);
  if (command.kind === COMMAND_KIND.restrictUser) return restrictUser(context, command);
  if (command.kind === COMMAND_KIND.setLifecycle) return setLifecycle(context, command);
  switch (command.change) {
    case 'added':
      return addMembers(context, command);
    case 'role':
      return setRoles(context, command);
    case 'removed':
      return removeMembers(context, command.users);
  }
}

function checkTarget(context: ApplyContext, command: SystemCommand): Rejection | undefined {
  const { live } = context;
  if (!live.isCreated || live.header.isDeleted) return unknownConversationError();
  const needsGroup = command.kind === COMMAND_KIND.manageMembers && command.change !== 'removed';
  return needsGroup || !supportsApplications(context) ? checkIsGroup(context) : undefined;
}

/** Also restores a direct conversation that was deleted or lost a member. */
function ensureDirect(context: ApplyContext, { caller, users }: CreateDirectCommand): ApplyResult {
  const { live, conversation, nowMs: timeMs } = context;
  if (!sameBytes(directConversationRaw(...users), conversation))
    return reject(context, unknownConversationError());
  const facts = { is: 'created', name: '', users: dedupeUsers(users) } as const;
  if (!live.isCreated) {
    const members = createDirect(context, ...users);
    live.header.creator = caller;
    if (live.header.isBlocked) freezeMarkers(live);
    const { row, sequence } = appendFacts(context, SYSTEM_USER, facts);
    return { conversation, answer: commitResult(context, sequence), row, members };
  }
  const absent = facts.users.filter((user) => !seekPresent(context, user));
  if (absent.length === 0) return noopResult(context);
  if (isErasing(live.header)) return reject(context, erasingError());
  const { isDeleted } = live.header;
  if (isDeleted) clearDeletion(context);
  live.header.flags &= ~HEADER_FLAG.closed;
  const role = ROLE.member;
  const { row, sequence } = isDeleted
    ? appendFacts(context, SYSTEM_USER, facts)
    : appendMemberFact(context, 'added', { by: SYSTEM_USER, role, users: absent });
  for (const user of absent)
    live.join(live.findSlot(user, 0), { sequence, timeMs, role, inviterSlot: -1, historyFrom: 1 });
  const members = absent.map((user) => ({ user: user.slice(), joined: true, sequence }));
  return {
    conversation,
    answer: commitResult(context, sequence),
    row,
    members,
    resourceChanged: true,
  };
}

function setLifecycle(
  context: ApplyContext,
  { state, nameClaim }: SetLifecycleCommand,
): ApplyResult {
  if (state === 'deleted') return deleteConversation(context);
  const { isDirect, memberCount, slotCount } = context.live.header;
  // A third slot belongs to the system user.
  if (state === 'open' && isDirect && memberCount < Math.min(slotCount, 2)) {
    const message =
      'a user was removed from this conversation: call CreateDirectConversation to restore it';
    return reject(context, createRejection('NOT_A_MEMBER', message));
  }
  const closed = state === 'closed';
  const unclaimed = checkNameClaim(context, nameClaim, { closed });
  return unclaimed === undefined
    ? setClosed(context, SYSTEM_USER, closed)
    : reject(context, unclaimed);
}

function addMembers(context: ApplyContext, command: ManageMembersCommand): ApplyResult {
  const { header } = context.live;
  const users = dedupeUsers(command.users).filter((user) => !seekPresent(context, user));
  if (users.length === 0) return noopResult(context);
  if (header.isSealed) return reject(context, membersOnlyError('add users'));
  const banned = checkBans(header, users);
  if (banned !== undefined) return reject(context, banned);
  const readsAll = (header.settings & SETTINGS_BIT.historyAll) !== 0;
  return joinWithoutInviter(context, { by: SYSTEM_USER, role: command.role, users }, readsAll);
}

export function setRoles(
  context: ApplyContext,
  command: Pick<ManageMembersCommand, 'users' | 'role'>,
): ApplyResult {
  const { live, conversation } = context;
  const { member } = live;
  const { role } = command;
  const users = dedupeUsers(command.users).filter(
    (user) => seekPresent(context, user) && member.role !== role,
  );
  if (users.length === 0) return noopResult(context);
  if (
    users.some((user) => live.seekUser(user) && member.role === ROLE.guest && member.invitation > 0)
  )
    return reject(context, createRejection('ROLE_REQUIRED', "a guest's role cannot be changed"));
  const { row, sequence } = appendMemberFact(context, 'role', { by: SYSTEM_USER, role, users });
  for (const user of users) {
    live.seekUser(user);
    live.setRole(role);
    endUserInvitations(context, user);
  }
  return { conversation, answer: commitResult(context, sequence), row, resourceChanged: true };
}

/** Only a single user can leave. */
export function removeMembers(
  context: ApplyContext,
  listed: readonly Uint8Array[],
  change: 'left' | 'removed' = 'removed',
): ApplyResult {
  const { live, conversation } = context;
  const users = dedupeUsers(listed).filter((user) => seekPresent(context, user));
  const [first] = users;
  if (first === undefined) return noopResult(context);
  live.seekUser(first);
  // A row has room for only one role.
  const role = users.length === 1 ? live.member.role : ROLE.member;
  const by = change === 'left' ? first : SYSTEM_USER;
  const { row, sequence } = appendMemberFact(context, change, { by, role, users });
  for (const user of users) {
    live.seekUser(user);
    live.leave(sequence);
    live.member.setFlag(MEMBER_FLAG.removed, change === 'removed');
    endUserInvitations(context, user);
  }
  const members = users.map((user) => ({ user: user.slice(), joined: false, sequence }));
  const removed = { conversation, answer: commitResult(context, sequence), row, members };
  if (!live.header.isDirect) return removed;
  live.header.flags |= HEADER_FLAG.closed;
  return { ...removed, resourceChanged: true };
}

function restrictUser(context: ApplyContext, command: RestrictUserCommand): ApplyResult {
  const { user } = command;
  const stored = findRestriction(context.live.header, user);
  const isBanned = command.isBanned ?? stored?.isBanned ?? false;
  const mutedUntilMs = command.mutedUntilMs ?? stored?.mutedUntilMs ?? 0;
  if (storeRestriction(context, { user, isBanned, mutedUntilMs }))
    return isBanned && !context.live.header.isDirect
      ? removeMembers(context, [user])
      : noopResult(context);
  return reject(context, restrictionsFullError());
}

/** Moves the member cursor to the user, and returns whether the user is a current member. */
export function seekPresent({ live }: ApplyContext, user: Uint8Array): boolean {
  return live.seekUser(user) && live.member.isPresent;
}
