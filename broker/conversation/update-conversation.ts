/**
 * Updates the group properties that all members see: name, avatar, description, settings, properties and retention.
 * Retention is set by owners or by the operator. Owners cannot override the operator's setting. The operator can also
 * set retention for direct conversations.
 */
import { isZero, sameBytes, utf8 } from '../../core/bytes.ts';
import type {
  ConversationProperties,
  UpdateConversationCommand,
} from '../../core/commands/command.ts';
import { directConversationRaw } from '../../core/ids.ts';
import { isSystemUser } from '../../core/rules/system-user.ts';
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
import type { ApplyResult } from './contract.ts';
import { applyEnableEncryption } from './enable-encryption.ts';
import {
  badTextError,
  authorizeChange,
  NAME_BYTES_MAX,
  checkMembership,
  checkVersion,
} from './group.ts';
import { MEMBER_RIGHT, SETTINGS_BIT, encodeSettingsByte } from './header.ts';
import { U48_MAX } from './packed.ts';
import { encryptionMismatchError } from './encrypted-rows.ts';
import { checkProperties, checkWritable, setProperties } from './properties.ts';
import { FEATURE_LEVEL } from './features.ts';
import { checkMute } from './restrictions.ts';
import { createDirect } from './direct.ts';
import { isManaged } from './application-data.ts';
import { checkUpdateLocks } from './locks.ts';
import { checkNameClaim, hasMemberRight, withChannelDefaults } from './channel-rules.ts';

const PICTURE_BYTES_MAX = 64;
/** Large enough for 500 code points. */
const DESCRIPTION_BYTES_MAX = 2000;

export function applyUpdate(
  context: ApplyContext,
  command: UpdateConversationCommand,
): ApplyResult {
  const locked = checkUpdateLocks(context, command);
  if (locked !== undefined) return reject(context, locked);
  if (command.encrypt === true) return applyEnableEncryption(context, command);
  const { live, conversation } = context;
  const isGroupDmMember = live.isCreated && live.header.isGroupDm && !isZero(command.caller);
  if (
    setsOnly(command, 'messageTimerMs') &&
    (!live.isCreated || live.header.isDirect || isGroupDmMember)
  )
    return applyDirectTimer(context, command);
  const forbidden = authorizeUpdate(context, command) ?? checkMutedUpdate(context, command);
  if (forbidden !== undefined) return reject(context, forbidden);
  const { header } = live;
  const invalid =
    checkVersion(context, command) ??
    checkChannelRules(context, command) ??
    checkNameClaim(context, command.nameClaim, { ...command.properties, name: command.name });
  if (invalid !== undefined) return reject(context, invalid);
  // In an end-to-end encrypted group, only members can see the name and description. The avatar does not need to be
  // hidden from the server, because the server is what serves it.
  const isDescribed = command.name !== undefined || command.description !== undefined;
  // Account erasure must be able to clear the text that remains from before encryption was turned on.
  const isErasure =
    isZero(command.caller) &&
    (header.settings & SETTINGS_BIT.encryptedLater) !== 0 &&
    !command.name &&
    !command.description;
  if (header.isSealed && isDescribed && !isErasure)
    return reject(context, encryptionMismatchError());
  const name = command.name === undefined ? undefined : utf8(command.name);
  if (name !== undefined && name.length > NAME_BYTES_MAX)
    return reject(context, badTextError('name'));
  const picture = command.pictureMediaId === undefined ? undefined : utf8(command.pictureMediaId);
  if (picture !== undefined && picture.length > PICTURE_BYTES_MAX)
    return reject(
      context,
      createRejection('BAD_ID', 'the picture ID is too long', { field: 'pictureMediaId' }),
    );
  const description = command.description === undefined ? undefined : utf8(command.description);
  if (description !== undefined && description.length > DESCRIPTION_BYTES_MAX)
    return reject(context, badTextError('description'));
  const { properties } = command;
  const listing = header.isChannel || properties?.channel === true ? { listingChanged: true } : {};
  const fields =
    properties === undefined ? [] : setProperties(live, withChannelDefaults(context, properties));
  if (name !== undefined && !sameBytes(name, readName(context))) {
    live.setName(name);
    fields.push('name');
  }
  if (picture !== undefined && !sameBytes(picture, readImage(context))) {
    live.setImage(picture);
    fields.push('pictureMediaId');
  }
  if (description !== undefined && !sameBytes(description, readDescription(context))) {
    live.setDescription(description);
    fields.push('description');
  }
  if (
    command.settings !== undefined &&
    setSettings(context, command.settings) &&
    !fields.includes('settings')
  )
    fields.push('settings');
  const keeps = command.keepMs !== undefined && setRetention(context, command);
  if (keeps) fields.push('keepMs');
  if (fields.length === 0) return { ...noopResult(context), ...listing };
  header.etag += 1;
  const facts = { is: 'update', fields, name: command.name ?? '', closed: false } as const;
  const { row, sequence } = appendFacts(context, command.caller, {
    ...facts,
    properties: properties ?? {},
  });
  return {
    conversation,
    answer: commitResult(context, sequence),
    row,
    resourceChanged: true,
    ...listing,
    ...(keeps ? { keeps: header.keepMs > 0 } : {}),
  };
}

function setsOnly(
  command: UpdateConversationCommand,
  property: keyof ConversationProperties,
): boolean {
  const { name, description, pictureMediaId, settings, keepMs, properties = {} } = command;
  return (
    Object.keys(properties).join() === property &&
    (name ?? description ?? pictureMediaId ?? settings ?? keepMs) === undefined
  );
}

/** Either user can set the timer of a direct conversation. Like a first message, this creates the conversation. */
function applyDirectTimer(context: ApplyContext, command: UpdateConversationCommand): ApplyResult {
  const { live, conversation } = context;
  const { caller, peer, properties = {} } = command;
  const creates =
    !live.isCreated &&
    peer !== undefined &&
    !isSystemUser(peer) &&
    sameBytes(directConversationRaw(caller, peer), conversation);
  const forbidden = creates
    ? checkMute(context, caller)
    : (checkMembership(context, caller) ??
      checkVersion(context, command) ??
      checkWritable(live.header) ??
      checkMute(context));
  if (forbidden !== undefined) return reject(context, forbidden);
  if (live.isKnown && live.header.isBlocked)
    return reject(context, createRejection('BLOCKED', 'one of you has blocked the other'));
  const created = creates ? { members: createDirect(context, caller, peer) } : {};
  if (setProperties(live, properties).length === 0 && !creates) return noopResult(context);
  live.header.etag += 1;
  const facts = {
    is: 'update',
    fields: ['messageTimerMs'],
    name: '',
    closed: false,
    properties,
  } as const;
  const { row, sequence } = appendFacts(context, caller, facts);
  return {
    conversation,
    answer: commitResult(context, sequence),
    row,
    resourceChanged: true,
    ...created,
  };
}

function checkChannelRules(
  { live: { header }, isImported }: ApplyContext,
  { caller, settings, properties = {} }: UpdateConversationCommand,
): Rejection | undefined {
  if (properties.isDefault !== undefined && (!header.isChannel || header.isClosed))
    return unknownConversationError();
  if (properties.isDefault === true) return checkWritable(header);
  // An owner can hide an archived channel without reopening it.
  const ignoresArchive =
    isZero(caller) ||
    isImported ||
    properties.archived !== undefined ||
    properties.channel === false;
  if (header.isArchived && !ignoresArchive) return checkWritable(header);
  if (properties.channel === true && isManaged(header))
    return createRejection(
      'ROLE_REQUIRED',
      'an application manages this group, so it cannot be a channel',
    );
  const setsRights = (properties.membersCanPin ?? properties.membersCanSetTopic) !== undefined;
  if (setsRights && !(properties.channel ?? header.isChannel))
    return createRejection(
      'BAD_FIELD',
      'membersCanPin and membersCanSetTopic apply only to channels: omit them',
      { field: 'updateMask' },
    );
  if ((properties.channel ?? header.isChannel) && settings?.historyAll === false)
    return createRejection(
      'BAD_FIELD',
      "a channel's history is always visible: make the channel private first",
      { field: 'conversation.settings.history' },
    );
  return checkProperties(properties, header.isSealed);
}

/** Moves the member cursor to the caller's record. Changes made by the operator do not have a caller. */
function authorizeUpdate(
  context: ApplyContext,
  command: UpdateConversationCommand,
): Rejection | undefined {
  const { live } = context;
  const { caller, keepMs, properties } = command;
  if (isZero(caller)) return live.isCreated ? undefined : unknownConversationError();
  if (
    setsOnly(command, 'topic') &&
    checkMembership(context, caller) === undefined &&
    hasMemberRight(context, MEMBER_RIGHT.topic)
  )
    return checkWritable(live.header);
  const ownersOnly = keepMs !== undefined || properties?.channel !== undefined;
  const forbidden = authorizeChange(context, caller, ownersOnly);
  if (forbidden !== undefined || keepMs === undefined || !live.header.isKeptByOperator)
    return forbidden;
  return operatorRetentionError();
}

export function operatorRetentionError(): Rejection {
  return createRejection('ROLE_REQUIRED', 'the retention period is set by the server operator');
}

/** A mute covers every field that shows the caller's own words or image. The member cursor must be at the caller. */
function checkMutedUpdate(
  context: ApplyContext,
  { caller, name, description, pictureMediaId, properties }: UpdateConversationCommand,
): Rejection | undefined {
  if (isZero(caller) || context.settings.featureLevel < FEATURE_LEVEL.mutedUpdates)
    return undefined;
  return (name ?? description ?? pictureMediaId ?? properties?.topic) === undefined
    ? undefined
    : checkMute(context);
}

/** Returns true if anything changed. */
export function setRetention(
  { live }: ApplyContext,
  { caller, keepMs = 0 }: Pick<UpdateConversationCommand, 'caller' | 'keepMs'>,
): boolean {
  const byOperator = isZero(caller) && keepMs > 0;
  const { header } = live;
  if (keepMs === header.keepMs && byOperator === header.isKeptByOperator) return false;
  live.extendRetention();
  header.keepMs = Math.min(keepMs, U48_MAX);
  header.isKeptByOperator = byOperator;
  return true;
}

/** Returns true if anything changed. */
export function setSettings(
  context: ApplyContext,
  settings: NonNullable<UpdateConversationCommand['settings']>,
): boolean {
  const { header } = context.live;
  const layoutBits = ~(
    SETTINGS_BIT.historyAll |
    SETTINGS_BIT.sendAdminsOnly |
    SETTINGS_BIT.addMembersToo
  );
  const historyAll = settings.historyAll || header.isChannel;
  const bits = encodeSettingsByte({ ...settings, historyAll }) | (header.settings & layoutBits);
  if (bits === header.settings && settings.slowModeMs === header.slowModeMs) return false;
  header.settings = bits;
  header.slowModeMs = settings.slowModeMs;
  return true;
}

export function readName(context: ApplyContext): Uint8Array {
  const { header } = context.live;
  const at = header.at + header.nameOffset;
  return header.bytes.subarray(at, at + header.nameBytes);
}

export function readImage(context: ApplyContext): Uint8Array {
  const { header } = context.live;
  const at = header.at + header.pictureOffset;
  return header.bytes.subarray(at, at + header.pictureBytes);
}

export function readDescription(context: ApplyContext): Uint8Array {
  const { header } = context.live;
  const at = header.at + header.descriptionOffset;
  return header.bytes.subarray(at, at + header.descriptionBytes);
}
