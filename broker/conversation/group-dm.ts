/**
 * Group DMs: nameless groups of equals that never admit a new user. The ID derives from the members. An imported group
 * DM has its own ID, so the header at the derived ID is an alias: it has no rows, and its name holds the other ID.
 */
import { isZero, sameBytes, utf8 } from '../../core/bytes.ts';
import {
  COMMAND_KIND,
  type Command,
  type OpenGroupDmCommand,
  type UpdateConversationCommand,
} from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { deriveGroupDm, isGroupDmSize } from '../../core/rules/group-dm.ts';
import { encodeId } from '../../core/ids.ts';
import { isSystemUser, SYSTEM_USER } from '../../core/rules/system-user.ts';
import {
  appendFacts,
  commitResult,
  createRejection,
  noopResult,
  registerResult,
  reject,
  unknownConversationError,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { clearDeletion, erasingError, isErasing } from './deletion.ts';
import { FEATURE_LEVEL } from './features.ts';
import { badTextError, checkMembership, dedupeUsers, NAME_BYTES_MAX } from './group.ts';
import { HEADER_KIND } from './header.ts';
import { endUserInvitations, unknownInviteError } from './invite-commands.ts';
import { MEMBER_FLAG } from './member.ts';
import { appendMemberFact, joinWithoutInviter } from './membership.ts';
import { setProperties } from './properties.ts';
import { isBanned } from './restrictions.ts';
import { hasGroupFields } from './system-upsert.ts';
import { readName, setSettings } from './update-conversation.ts';
import { isUnnamedPair } from './unnamed-pair.ts';

const SETTINGS = { historyAll: false, sendAdminsOnly: false, addMembersToo: false, slowModeMs: 0 };

export function applyOpenGroupDm(context: ApplyContext, command: OpenGroupDmCommand): ApplyResult {
  const { live, conversation, settings, isImported } = context;
  if (settings.featureLevel < FEATURE_LEVEL.groupDms)
    return reject(
      context,
      createRejection('FEATURE_DISABLED', 'the server upgrade has not finished'),
    );
  if (utf8(command.name).length > NAME_BYTES_MAX) return reject(context, badTextError('name'));
  const users = dedupeUsers(command.users);
  const isDerived = sameBytes(deriveGroupDm(users), conversation);
  if (isImported) return applyImport(context, { ...command, users }, isDerived);
  const isValid =
    isGroupDmSize(users.length) &&
    users.some((user) => sameBytes(user, command.caller)) &&
    !users.some((user) => isSystemUser(user));
  if (!isValid) return reject(context, unknownConversationError());
  if (live.isCreated && !live.header.isDeleted) return reopen(context, { ...command, users });
  if (!isDerived) return reject(context, unknownConversationError());
  if (live.isKnown && !live.isCreated && !sameBytes(readName(context), command.alias)) {
    const alias = encodeId('cnv', readName(context));
    const message = 'the group DM was imported with another ID';
    return reject(context, createRejection('CONVERSATION_UNKNOWN', message, { alias }));
  }
  if (live.isCreated && isErasing(live.header)) return reject(context, erasingError());
  return command.isBlocked
    ? reject(context, blockedError())
    : create(context, { ...command, users });
}

/** Rejects every command that would admit a user, rank the members, or name or publish a group DM. */
export function checkGroupDm(context: ApplyContext, command: Command): Rejection | undefined {
  const { live } = context;
  if (!live.isCreated || !live.header.isGroupDm || isAllowed(context, command)) return undefined;
  if (command.kind === COMMAND_KIND.acceptInvite) return unknownInviteError();
  const isServer = context.isImported || isZero(command.caller) || isSystemUser(command.caller);
  return (
    (isServer ? undefined : checkMembership(context, command.caller)) ??
    createRejection(
      'ROLE_REQUIRED',
      'a group DM has fixed members and no name, roles or settings: create a group instead',
    )
  );
}

/** The conversation resource of a group DM or an unnamed pair lists its members. */
export function announceMembers(
  { live, settings }: ApplyContext,
  applied: ApplyResult,
): ApplyResult {
  if (applied.members === undefined || live.header.head <= 1) return applied;
  return live.header.isGroupDm || isUnnamedPair(live, settings.featureLevel, applied.members.length)
    ? { ...applied, resourceChanged: true }
    : applied;
}

/** Any kind that is not listed, including a future one, is rejected. */
function isAllowed(context: ApplyContext, command: Command): boolean {
  switch (command.kind) {
    case COMMAND_KIND.openGroupDm:
    case COMMAND_KIND.setMyState:
    case COMMAND_KIND.hideMessage:
    case COMMAND_KIND.updateThread:
    case COMMAND_KIND.trim:
    case COMMAND_KIND.forgetMember:
    case COMMAND_KIND.revokeInvite:
    case COMMAND_KIND.restrictUser:
    case COMMAND_KIND.setLifecycle:
      return true;
    case COMMAND_KIND.removeMember:
      return sameBytes(command.caller, command.user);
    case COMMAND_KIND.closeConversation:
      return isSystemUser(command.caller);
    case COMMAND_KIND.manageMembers:
      return command.change === 'removed';
    case COMMAND_KIND.upsertGroup:
      return !hasGroupFields(command) && command.extension?.properties?.channel !== true;
    case COMMAND_KIND.updateConversation:
      return isAllowedUpdate(command);
    // A repeated import skips the users who have a slot, and so changes nothing.
    case COMMAND_KIND.createGroup:
      return context.isImported && command.members.every((user) => context.live.seekUser(user));
    case COMMAND_KIND.addMembers:
      return context.isImported && command.users.every((user) => context.live.seekUser(user));
    default:
      return false;
  }
}

/** Members can set the timer and turn on encryption. The server also sets retention and the text of imported groups. */
function isAllowedUpdate(command: UpdateConversationCommand): boolean {
  const { caller, name, description, pictureMediaId, settings, keepMs, properties = {} } = command;
  if (settings !== undefined || properties.channel === true || properties.archived === true)
    return false;
  return (
    isZero(caller) ||
    ((name ?? description ?? pictureMediaId ?? keepMs) === undefined &&
      Object.keys(properties).every((field) => field === 'messageTimerMs'))
  );
}

/** The first row has no name, because erasing a member must be able to remove theirs. */
function create(context: ApplyContext, { caller, users, name }: OpenGroupDmCommand): ApplyResult {
  const { live, conversation, nowMs: timeMs } = context;
  if (live.isCreated) clearDeletion(context);
  else if (!live.isKnown) live.create(HEADER_KIND.groupDm, timeMs);
  live.header.createTimeMs = timeMs;
  live.header.creator = caller;
  live.setName(utf8(name));
  const { row, sequence } = appendFacts(context, caller, { is: 'created', name: '', users });
  const joining = { sequence, timeMs, role: ROLE.member, inviterSlot: -1, historyFrom: 1 };
  const members = users.map((user) => {
    const known = live.findSlot(user, 0);
    live.join(known < 0 ? live.addSlot(user) : known, joining);
    return { user: user.slice(), joined: true, sequence };
  });
  return { conversation, answer: commitResult(context, sequence), row, members };
}

/** Brings back the users who left, without the earlier messages. A moderator's removal is permanent. */
function reopen(context: ApplyContext, command: OpenGroupDmCommand): ApplyResult {
  const { live } = context;
  const { header, member } = live;
  const { caller, users } = command;
  const absent = users.filter((user) => !(live.seekUser(user) && member.isPresent));
  const hasSameUsers =
    absent.every((user) => live.seekUser(user) && member.has(MEMBER_FLAG.everJoined)) &&
    header.memberCount === users.length - absent.length;
  if (!header.isGroupDm || !hasSameUsers) return reject(context, unknownConversationError());
  const mayReturn = (user: Uint8Array): boolean =>
    live.seekUser(user) &&
    !member.has(MEMBER_FLAG.removed) &&
    !isBanned(header, user) &&
    !header.isClosed;
  const isCallerAbsent = absent.some((user) => sameBytes(user, caller));
  if (isCallerAbsent && !mayReturn(caller)) {
    const message = 'you were removed from this group DM, or it is closed: create a group instead';
    return reject(context, createRejection('NOT_A_MEMBER', message));
  }
  if (isCallerAbsent && command.isBlocked) return reject(context, blockedError());
  const returning = command.isBlocked ? [] : absent.filter(mayReturn);
  if (returning.length === 0) return noopResult(context);
  if (header.isSealed && !command.hasKeys)
    return reject(context, createRejection('ENCRYPTION_MISMATCH', 'every member needs keys'));
  return joinWithoutInviter(context, { by: caller, role: ROLE.member, users: returning }, false);
}

/** Creates an alias, creates a group DM under any ID, or converts a group. */
function applyImport(
  context: ApplyContext,
  command: OpenGroupDmCommand,
  isDerived: boolean,
): ApplyResult {
  const { live, conversation, nowMs } = context;
  if (command.alias.length > 0) {
    if (!isDerived) return reject(context, unknownConversationError());
    if (live.isKnown) return noopResult(context);
    live.create(HEADER_KIND.groupDm, nowMs);
    live.setName(command.alias);
    live.markHeaderDirty();
    return { conversation, answer: registerResult(context) };
  }
  if (!live.isKnown && command.users.length > 0) return create(context, command);
  if (!live.isCreated || live.header.isDirect) return reject(context, unknownConversationError());
  return live.header.isGroupDm ? noopResult(context) : convert(context);
}

/** Keeps the current members, and ends their roles and invitations. */
function convert(context: ApplyContext): ApplyResult {
  const { live, conversation } = context;
  const { header, member } = live;
  const listingChanged = header.isChannel;
  header.kind = HEADER_KIND.groupDm;
  header.etag += 1;
  setProperties(live, { channel: false, archived: false });
  setSettings(context, SETTINGS);
  const demoted: Uint8Array[] = [];
  for (let slot = 0; slot < header.slotCount; slot++) {
    live.seekMember(slot);
    if (!member.isPresent) continue;
    const user = member.user.slice();
    // A guest who joined through a link has no account, and so keeps the role.
    const isLinkGuest = member.role === ROLE.guest && member.invitation > 0;
    if (member.role !== ROLE.member && !isLinkGuest) {
      live.setRole(ROLE.member);
      demoted.push(user);
    }
    endUserInvitations(context, user);
  }
  const settingsFacts = { is: 'update', fields: ['settings'], name: '', closed: false } as const;
  const { row, sequence } =
    demoted.length === 0
      ? appendFacts(context, SYSTEM_USER, settingsFacts)
      : appendMemberFact(context, 'role', { by: SYSTEM_USER, role: ROLE.member, users: demoted });
  const answer = commitResult(context, sequence);
  return { conversation, answer, row, resourceChanged: true, listingChanged };
}

function blockedError(): Rejection {
  return createRejection('BLOCKED', 'one of you has blocked the other');
}
