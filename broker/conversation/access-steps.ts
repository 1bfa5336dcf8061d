/**
 * Applies a step of the revocation log to restored state. A step that finds nothing to change is answered as a replay.
 * Only a store without a server gets these commands, and it flushes them before it stops, so they need no feature level.
 */
import { hex, isZero } from '../../core/bytes.ts';
import type { AccessRules, AccessStep } from '../../core/commands/access-changes.ts';
import { NO_ID, type ReapplyAccessCommand } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { RowView } from '../../core/commands/row.ts';
import { decodeId, encodeId } from '../../core/ids.ts';
import { isSystemUser, SYSTEM_USER } from '../../core/rules/system-user.ts';
import { isLowerRole, pickStricter, readRules } from './access-rules.ts';
import { readType, writeControls } from './application-data.ts';
import {
  appendFacts,
  commitResult,
  createRejection,
  noopResult,
  registerResult,
  reject,
  supportsApplications,
  unknownConversationError,
  type ApplyContext,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { deleteConversation, eraseNextRows } from './deletion.ts';
import { initDirect } from './direct.ts';
import { checkEncryptableMembers } from './enable-encryption.ts';
import { FEATURE_LEVEL } from './features.ts';
import { HEADER_FLAG, HEADER_KIND } from './header.ts';
import {
  groupGuestsByInvitation,
  isExpiredOrUsedUp,
  readInvitations,
  replaceSecret,
} from './invitations.ts';
import { endInvitation, endUserInvitations, revokeInvitation } from './invite-commands.ts';
import { MEMBER_FLAG } from './member.ts';
import { appendMemberFact } from './membership.ts';
import { setProperties } from './properties.ts';
import {
  findRestriction,
  isBanned,
  restrictionsFullError,
  storeRestriction,
} from './restrictions.ts';
import { removeMembers, seekPresent, setRoles } from './system-commands.ts';
import { deleteOne } from './trims.ts';
import { setRetention, setSettings } from './update-conversation.ts';

type Step<Name> = Extract<AccessStep, { readonly is: Name }>;

export function applyAccessStep(context: ApplyContext, command: ReapplyAccessCommand): ApplyResult {
  const { header, isCreated } = context.live;
  const { step, createTimeMs } = command;
  if (!isZero(command.caller)) return reject(context, unknownConversationError());
  const isLater = !isCreated || (header.isDeleted && header.createTimeMs < createTimeMs);
  if (isLater && step.is === 'restrict') return restrictInAdvance(context, step);
  if (!isCreated) return reject(context, unknownConversationError());
  if (step.is === 'endAllInvites') return endAllInvites(context, step);
  if (!supportsApplications(context))
    return reject(context, createRejection('FEATURE_DISABLED', "the backup's version is too old"));
  if (step.is === 'deleteConversation') {
    if (header.createTimeMs !== createTimeMs) return noopResult(context);
    return header.isDeleted ? eraseNextRows(context) : deleteConversation(context);
  }
  if (header.isDeleted || header.createTimeMs > createTimeMs) return noopResult(context);
  switch (step.is) {
    case 'deleteMessage':
      return deleteMessage(context, step);
    case 'tighten':
      return tighten(context, step.rules);
    case 'endInvite':
      return endInvite(context, step);
    case 'restrict':
      return restrict(context, step);
    case 'endMembership':
      return endMembership(context, step);
    case 'demote':
      return demote(context, step);
    case 'readmit':
      return readmit(context, step);
    case 'appoint':
      return appoint(context, step);
  }
}

function deleteMessage(context: ApplyContext, { message }: Step<'deleteMessage'>): ApplyResult {
  const target = context.targets.get(context.live.resident, message.sequence);
  const row = target && new RowView(target.row);
  return row?.timeMs === message.timeMs && hex(row.clientMessageId) === message.clientMessageId
    ? deleteOne(context, message.sequence)
    : noopResult(context);
}

function tighten(context: ApplyContext, wanted: Partial<AccessRules>): ApplyResult {
  const { live, conversation } = context;
  const { header } = live;
  const current = readRules(header);
  const stricter = pickStricter(wanted, current);
  const { isEncrypted = false, closed = false, locks = 0 } = stricter;
  const unsuitable = isEncrypted ? checkEncryptableMembers(context) : undefined;
  if (unsuitable !== undefined) return reject(context, unsuitable);
  const rules = { ...current, ...stricter };
  if (isEncrypted && rules.channel)
    return reject(context, createRejection('ENCRYPTION_MISMATCH', 'a channel cannot be encrypted'));
  const { channel, archived, messageTimerMs, membersCanPin, membersCanSetTopic } = rules;
  const properties = { channel, archived, messageTimerMs, membersCanPin, membersCanSetTopic };
  const fields = new Set(setProperties(live, properties));
  if (setSettings(context, rules)) fields.add('settings');
  const caller = rules.isKeptByOperator ? NO_ID : SYSTEM_USER;
  if (setRetention(context, { caller, keepMs: rules.keepMs })) fields.add('keepMs');
  writeControls(live, readType(header), current.locks | locks);
  if (locks !== 0) fields.add('lockedProperties');
  if (closed) header.flags |= HEADER_FLAG.closed;
  if (closed) fields.add('closed');
  if (isEncrypted) fields.add('encryption');
  if (fields.size === 0) return noopResult(context);
  header.etag += 1;
  const facts = { is: 'update', fields: [...fields], name: '', closed, properties } as const;
  const { row, sequence } = appendFacts(context, SYSTEM_USER, facts);
  if (isEncrypted) live.encryptFrom(sequence);
  return {
    ...{ conversation, answer: commitResult(context, sequence), row, resourceChanged: true },
    ...(current.channel && { listingChanged: true }),
    ...(fields.has('keepMs') && { keeps: true }),
  };
}

function endInvite(context: ApplyContext, { inviteId, isRevoked }: Step<'endInvite'>): ApplyResult {
  const { live, conversation, clockMs } = context;
  const all = readInvitations(live.header);
  const i = all.findIndex(({ id }) => encodeId('inv', id) === inviteId);
  const invitation = all[i];
  if (invitation === undefined) return noopResult(context);
  if (isRevoked) return revokeInvitation(context, i, invitation, SYSTEM_USER);
  if (isExpiredOrUsedUp(invitation, clockMs)) return noopResult(context);
  endInvitation(live, i, groupGuestsByInvitation(live).has(invitation.number));
  return { conversation, answer: registerResult(context) };
}

function endAllInvites(context: ApplyContext, { secret }: Step<'endAllInvites'>): ApplyResult {
  const { live, conversation } = context;
  const all = readInvitations(live.header);
  if (all.length === 0) return noopResult(context);
  const guests = groupGuestsByInvitation(live);
  for (const [i, { number }] of [...all.entries()].reverse()) {
    replaceSecret(live, i, Buffer.from(secret, 'hex'));
    endInvitation(live, i, guests.has(number));
  }
  return { conversation, answer: registerResult(context) };
}

function restrict(context: ApplyContext, step: Step<'restrict'>): ApplyResult {
  const { live, conversation, clockMs } = context;
  const user = toUser(step.userId);
  const stored = findRestriction(live.header, user) ?? { user, isBanned: false, mutedUntilMs: 0 };
  const bans = step.isBanned === true && !stored.isBanned;
  const mutedUntilMs = Math.max(step.mutedUntilMs ?? 0, stored.mutedUntilMs);
  if (!bans && mutedUntilMs <= Math.max(stored.mutedUntilMs, clockMs)) return noopResult(context);
  if (!storeRestriction(context, { user, isBanned: bans || stored.isBanned, mutedUntilMs }))
    return reject(context, restrictionsFullError());
  const removes = bans && !live.header.isDirect && seekPresent(context, user);
  return removes
    ? removeMembers(context, [user])
    : { conversation, answer: registerResult(context) };
}

/** Stores the restriction of a conversation that the restored state lacks, so that it applies if the conversation is created again. */
function restrictInAdvance(context: ApplyContext, step: Step<'restrict'>): ApplyResult {
  const { live, conversation, settings, nowMs } = context;
  const { origin } = step;
  if (origin === undefined || settings.featureLevel < FEATURE_LEVEL.restoredBans)
    return { conversation, answer: { is: 'commit', sequence: 0, timeMs: nowMs, replayed: true } };
  if (!live.isKnown) {
    if (origin === 'key') live.create(HEADER_KIND.group, nowMs);
    else initDirect(context, toUser(origin[0] ?? ''), toUser(origin.at(-1) ?? ''));
    live.markHeaderDirty();
  }
  return restrict(context, step);
}

function endMembership(context: ApplyContext, step: Step<'endMembership'>): ApplyResult {
  const { live } = context;
  const user = toUser(step.userId);
  if (!seekPresent(context, user))
    return step.change === 'removed' && !step.returns
      ? markRemoved(context, user)
      : noopResult(context);
  return live.member.joinTimeMs > step.joinedByMs
    ? noopResult(context)
    : removeMembers(context, [user], step.change);
}

/** The user joined after the restored time, and must not return through a link or by joining the channel. */
function markRemoved(context: ApplyContext, user: Uint8Array): ApplyResult {
  const { live, conversation } = context;
  const { header, member } = live;
  if (!live.seekUser(user)) {
    if (header.isDirect || header.isGroupDm) return noopResult(context);
    if (live.findSlot(user, 0) < 0) live.addSlot(user);
    member.leftSequence = header.head;
  }
  if (member.has(MEMBER_FLAG.removed)) return noopResult(context);
  member.setFlag(MEMBER_FLAG.everJoined | MEMBER_FLAG.removed, true);
  live.markMemberDirty(member.slot);
  endUserInvitations(context, user);
  return { conversation, answer: registerResult(context) };
}

function demote(context: ApplyContext, { userId, role, joinedByMs }: Step<'demote'>): ApplyResult {
  const { member } = context.live;
  const user = toUser(userId);
  const demotes =
    seekPresent(context, user) && member.joinTimeMs <= joinedByMs && isLowerRole(role, member.role);
  return demotes ? setRoles(context, { users: [user], role }) : noopResult(context);
}

function readmit(context: ApplyContext, step: Step<'readmit'>): ApplyResult {
  const { live, conversation, nowMs: timeMs } = context;
  const user = toUser(step.userId);
  if (!live.seekUser(user) || live.member.isPresent || isBanned(live.header, user))
    return noopResult(context);
  const { slot, inviterSlot, invitation, role: lastRole } = live.member;
  const role = isLowerRole(step.role, lastRole) ? step.role : lastRole;
  const added = { by: SYSTEM_USER, role, users: [user] };
  const { row, sequence } = appendMemberFact(context, 'added', added);
  live.join(slot, { sequence, timeMs, role, inviterSlot, invitation, historyFrom: sequence });
  const members = [{ user, joined: true, sequence }];
  return { conversation, answer: commitResult(context, sequence), row, members };
}

/** Rejects with LAST_OWNER if the group needs an owner and none of the users can become one. */
function appoint(context: ApplyContext, { userIds }: Step<'appoint'>): ApplyResult {
  const { header, member } = context.live;
  const needsOwner =
    !header.isDirect && !header.isGroupDm && !header.isClosed && !isSystemUser(header.creator);
  if (!needsOwner || header.ownerCount > 0 || header.memberCount === 0) return noopResult(context);
  const users = userIds
    .map(toUser)
    .filter(
      (user) => seekPresent(context, user) && (member.role !== ROLE.guest || !member.invitation),
    );
  return users.length > 0
    ? setRoles(context, { users, role: ROLE.owner })
    : reject(context, createRejection('LAST_OWNER', 'the group has no owner'));
}

function toUser(userId: string): Uint8Array {
  return decodeId('usr', userId) ?? NO_ID;
}
