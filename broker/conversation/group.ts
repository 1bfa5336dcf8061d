/** Group creation and closing, and authorization of group changes. */
import { sameBytes, utf8 } from '../../core/bytes.ts';
import type { CloseConversationCommand, CreateGroupCommand } from '../../core/commands/command.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import {
  appendFacts,
  commitResult,
  createRejection,
  isSystemCaller,
  reject,
  noopResult,
  unknownConversationError,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult, MembershipChange } from './contract.ts';
import { FEATURE_LEVEL } from './features.ts';
import { HEADER_FLAG, HEADER_KIND, encodeSettingsByte } from './header.ts';
import { getMembersMax, encryptionMismatchError } from './encrypted-rows.ts';
import { checkProperties, setProperties } from './properties.ts';
import { checkLock } from './locks.ts';
import { SYSTEM_USER } from '../../core/rules/system-user.ts';
import { checkNameClaim, getActingRole, withChannelDefaults } from './channel-rules.ts';

/** Keeps the header small. Gateways limit names to 100 code points, so a valid name never exceeds this many bytes. */
export const NAME_BYTES_MAX = 400;

/** Retrying a create request is a no-op, even much later, because the group ID is derived from the creator and the request ID. */
export function applyCreateGroup(context: ApplyContext, command: CreateGroupCommand): ApplyResult {
  const { live, nowMs, conversation } = context;
  const { caller, requestId } = command;
  // The IDs that derive from the system user are reserved for keyed groups.
  if (
    isSystemCaller(context, caller) ||
    !sameBytes(groupConversationRaw(caller, requestId), conversation)
  )
    return reject(
      context,
      createRejection('BAD_ID', 'the conversation ID does not match this request'),
    );
  if (live.isKnown) {
    const timeMs = live.header.createTimeMs;
    return { conversation, answer: { is: 'commit', sequence: 1, timeMs, replayed: true } };
  }
  // The creator of an imported group may no longer be a member, so the first member becomes the owner.
  const users = dedupeUsers(context.isImported ? command.members : [caller, ...command.members]);
  // An imported group starts out empty if its owner joined later (applyImportedJoin).
  if (users.length === 0 && context.settings.featureLevel < FEATURE_LEVEL.hardening)
    return reject(
      context,
      createRejection('BAD_FIELD', 'a group needs at least one member', { field: 'members' }),
    );
  const isSealed =
    command.isSealed === true && context.settings.featureLevel >= FEATURE_LEVEL.sealed;
  const membersMax = getMembersMax(context.settings, {
    isSealed,
    isChannel: command.properties?.channel,
  });
  if (users.length > membersMax) return reject(context, groupFullError(membersMax));
  const name = utf8(command.name);
  if (name.length > NAME_BYTES_MAX) return reject(context, badTextError('name'));
  if (isSealed && name.length > 0) return reject(context, encryptionMismatchError());
  const invalid =
    checkProperties(command.properties ?? {}, isSealed) ??
    checkNameClaim(context, command.nameClaim, { ...command.properties, name: command.name });
  if (invalid !== undefined) return reject(context, invalid);
  live.create(HEADER_KIND.group, nowMs);
  live.header.creator = caller;
  live.header.settings = encodeSettingsByte(command.settings);
  live.header.slowModeMs = command.settings.slowModeMs;
  if (isSealed) live.markEncrypted();
  live.setName(name);
  if (command.properties !== undefined)
    setProperties(live, withChannelDefaults(context, command.properties));
  const facts = { is: 'created', name: command.name, users } as const;
  const { row, sequence } = appendFacts(context, caller, facts);
  const members = users.map((user, i): MembershipChange => {
    const role = i === 0 ? ROLE.owner : ROLE.member;
    const inviterSlot = i === 0 ? -1 : 0;
    live.join(live.addSlot(user), { sequence, timeMs: nowMs, role, inviterSlot, historyFrom: 1 });
    return { user: user.slice(), joined: true, sequence };
  });
  const created = { conversation, answer: commitResult(context, sequence), row, members };
  return live.header.isChannel ? { ...created, listingChanged: true } : created;
}

export function applyClose(context: ApplyContext, command: CloseConversationCommand): ApplyResult {
  const { caller } = command;
  const isSystem = isSystemCaller(context, caller);
  const forbidden = isSystem
    ? checkIsGroup(context)
    : (authorizeChange(context, caller, true) ?? checkLock(context, caller, 'closed'));
  if (forbidden !== undefined && forbidden.reason !== 'CONVERSATION_CLOSED')
    return reject(context, forbidden);
  const stale = checkVersion(context, command);
  if (stale !== undefined) return reject(context, stale);
  return setClosed(context, isSystem ? SYSTEM_USER : caller, true);
}

export function setClosed(context: ApplyContext, by: Uint8Array, closed: boolean): ApplyResult {
  const { live, conversation } = context;
  if (live.header.isClosed === closed) return noopResult(context);
  live.header.flags ^= HEADER_FLAG.closed;
  const { row, sequence } = appendFacts(context, by, {
    is: 'update',
    fields: ['closed'],
    name: '',
    closed,
  });
  return { conversation, answer: commitResult(context, sequence), row, resourceChanged: true };
}

/**
 * Moves the member cursor to the caller. Returns the reason the caller may not change the group, or undefined if the
 * change is allowed.
 */
export function authorizeChange(
  context: ApplyContext,
  caller: Uint8Array,
  ownersOnly: boolean,
): Rejection | undefined {
  const stranger = checkMembership(context, caller);
  if (stranger !== undefined) return stranger;
  const { header } = context.live;
  if (header.isDirect)
    return createRejection('ROLE_REQUIRED', 'a direct conversation cannot be changed');
  const role = getActingRole(context);
  const may = role === ROLE.owner || (!ownersOnly && role === ROLE.admin);
  if (!may)
    return createRejection(
      'ROLE_REQUIRED',
      ownersOnly ? 'only owners can do this' : 'only owners and admins can do this',
    );
  return header.isClosed
    ? createRejection('CONVERSATION_CLOSED', 'the conversation is closed')
    : undefined;
}

/** Authorizes a change by the system user, which can change any group of its application. */
export function checkIsGroup({ live }: ApplyContext): Rejection | undefined {
  if (!live.isCreated) return unknownConversationError();
  if (!live.header.isDirect) return undefined;
  const message = 'conversation is a direct conversation, but this action requires a group';
  return createRejection('BAD_FIELD', message, { field: 'conversation' });
}

/** Moves the member cursor to the caller. Rejects a caller who is not currently a member. */
export function checkMembership(context: ApplyContext, caller: Uint8Array): Rejection | undefined {
  const { live } = context;
  if (!live.isCreated || !live.seekUser(caller)) return unknownConversationError();
  return live.member.isPresent
    ? undefined
    : createRejection('NOT_A_MEMBER', 'you are no longer a member');
}

/**
 * Rejects a change with a stale etag. Call this after the membership check, so that the etag is not revealed to
 * non-members, but before all other checks, because a stale change must be rejected even if it would be a no-op.
 */
export function checkVersion(
  context: ApplyContext,
  command: { readonly ifVersion?: number },
): Rejection | undefined {
  const { ifVersion = 0 } = command;
  const { etag } = context.live.header;
  if (ifVersion === 0 || ifVersion === etag) return undefined;
  return createRejection('VERSION_CONFLICT', 'the conversation changed since it was read', {
    version: etag,
  });
}

export function groupFullError(membersMax: number): Rejection {
  return createRejection(
    'GROUP_FULL',
    `the group can have at most ${membersMax} members: add fewer, or remove some first`,
    { membersMax },
  );
}

/** Removes duplicate users, preserving order. */
export function dedupeUsers(users: readonly Uint8Array[]): Uint8Array[] {
  const seen = new Set<string>();
  return users.filter((user) => {
    const key = user.join();
    if (seen.has(key)) return false;
    seen.add(key);
    return true;
  });
}

export function badTextError(field: string): Rejection {
  return createRejection('BAD_TEXT', `${field} is too long`, { field });
}
