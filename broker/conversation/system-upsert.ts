/** Creates a keyed group, or sets the fields of a conversation, on behalf of an application's backend. */
import { getApplication } from '../../core/rules/application.ts';
import { sameBytes, utf8 } from '../../core/bytes.ts';
import type {
  GroupSettings,
  UpsertExtension,
  UpsertGroupCommand,
} from '../../core/commands/command.ts';
import { CUSTOM_BYTES_MAX, toCanonicalCustom } from '../../core/rules/custom-data.ts';
import { ROLE } from '../../core/commands/facts.ts';
import { mergePatch } from '../../core/rules/merge-patch.ts';
import { deriveKeyedGroup, SYSTEM_USER } from '../../core/rules/system-user.ts';
import {
  readApplicationData,
  readType,
  writeApplicationData,
  writeControls,
} from './application-data.ts';
import {
  appendFacts,
  commitResult,
  createRejection,
  noopResult,
  reject,
  unknownConversationError,
  type ApplyContext,
  type Rejection,
} from './apply-context.ts';
import type { ApplyResult } from './contract.ts';
import { clearDeletion, erasingError, isErasing } from './deletion.ts';
import { checkEncryptableMembers } from './enable-encryption.ts';
import { checkIsGroup, dedupeUsers, groupFullError } from './group.ts';
import { HEADER_KIND, SETTINGS_BIT } from './header.ts';
import { checkProperties, setProperties } from './properties.ts';
import { checkBans } from './restrictions.ts';
import {
  operatorRetentionError,
  readDescription,
  readImage,
  readName,
  setRetention,
  setSettings,
} from './update-conversation.ts';
import { checkNameClaim } from './channel-rules.ts';

/** An application that adds a user later, such as a support agent, expects that user to see the earlier messages. */
const INITIAL_SETTINGS: GroupSettings = {
  historyAll: true,
  sendAdminsOnly: false,
  addMembersToo: false,
  slowModeMs: 0,
};

/** The group must not exist, or must be deleted. */
export function createKeyedGroup(context: ApplyContext, command: UpsertGroupCommand): ApplyResult {
  const { live, nowMs: timeMs, conversation, settings } = context;
  const { applicationKey: key, name = '', caller, extension } = command;
  if (key === '' || !sameBytes(deriveKeyedGroup(key, getApplication(caller)), conversation))
    return reject(context, unknownConversationError());
  const users = dedupeUsers(command.members);
  if (users.length > settings.membersMax)
    return reject(context, groupFullError(settings.membersMax));
  if (extension?.encrypt === true)
    return reject(context, badField('encryption', 'requires an existing group: create it first'));
  // The group can already have bans, which a restore has applied.
  const banned = live.isKnown ? checkBans(live.header, users) : undefined;
  if (banned !== undefined) return reject(context, banned);
  if (live.isCreated) {
    const invalid = checkKeyReuse(context) ?? checkExtension(context, command);
    if (invalid !== undefined) return reject(context, invalid);
    clearDeletion(context);
  } else {
    if (!live.isKnown) live.create(HEADER_KIND.group, timeMs);
    live.header.createTimeMs = timeMs;
    live.header.creator = caller;
  }
  setSettings(context, INITIAL_SETTINGS);
  writeApplicationData(live, { key, custom: '' });
  const fields = setFields(context, command);
  const { row, sequence } = appendFacts(context, SYSTEM_USER, { is: 'created', name, users });
  const joining = { sequence, timeMs, role: ROLE.member, inviterSlot: -1, historyFrom: 1 };
  for (const user of users) {
    const known = live.findSlot(user, 0);
    live.join(known < 0 ? live.addSlot(user) : known, joining);
  }
  const members = users.map((user) => ({ user: user.slice(), joined: true, sequence }));
  const answer = commitResult(context, sequence);
  return { conversation, answer, row, members, ...getIndexChanges(context, fields) };
}

export function updateFields(context: ApplyContext, command: UpsertGroupCommand): ApplyResult {
  const { live, conversation } = context;
  const { encrypt = false, properties = {} } = command.extension ?? {};
  const invalid =
    (hasGroupFields(command) ? checkIsGroup(context) : undefined) ??
    checkEncryptionRules(context, command) ??
    checkExtension(context, command) ??
    checkNameClaim(context, command.nameClaim, { ...properties, name: command.name });
  if (invalid !== undefined) return reject(context, invalid);
  const fields = setFields(context, command);
  const encrypts = encrypt && !live.header.isSealed;
  if (encrypts) fields.push('encryption');
  if (fields.length === 0) return noopResult(context);
  live.header.etag += 1;
  const name = fields.includes('name') ? (command.name ?? '') : '';
  const facts = { is: 'update', fields, name, closed: false, properties } as const;
  const { row, sequence } = appendFacts(context, SYSTEM_USER, facts);
  if (encrypts) live.encryptFrom(sequence);
  const answer = commitResult(context, sequence);
  return { conversation, answer, row, resourceChanged: true, ...getIndexChanges(context, fields) };
}

export function membersOnlyError(action: string): Rejection {
  const message = `the group is end-to-end encrypted, so only its members can ${action}`;
  return createRejection('ENCRYPTION_MISMATCH', message);
}

function checkKeyReuse({ live: { header } }: ApplyContext): Rejection | undefined {
  if (header.isSealed)
    return badField('key', 'belonged to an end-to-end encrypted group: use another key');
  return isErasing(header) ? erasingError() : undefined;
}

export function hasGroupFields({
  name,
  description,
  settings,
  members,
  extension = {},
}: UpsertGroupCommand): boolean {
  const { topic, archived } = extension.properties ?? {};
  const values = [name, description, topic, archived, extension.pictureMediaId, members[0]];
  return [...values, ...Object.values(settings)].some((value) => value !== undefined);
}

function checkEncryptionRules(
  context: ApplyContext,
  { name, description, extension = {} }: UpsertGroupCommand,
): Rejection | undefined {
  const { isSealed, isChannel } = context.live.header;
  const { encrypt = false, properties } = extension;
  if (!isSealed && !encrypt) return undefined;
  if (differs(name, readName(context)) || differs(description, readDescription(context)))
    return membersOnlyError('change its name or description');
  return (
    checkProperties({ channel: isChannel, ...properties }, true) ??
    (isSealed ? undefined : checkEncryptableMembers(context))
  );
}

function checkExtension(context: ApplyContext, command: UpsertGroupCommand): Rejection | undefined {
  const { header } = context.live;
  const { type, keepMs, customPatch } = command.extension ?? {};
  if (type !== undefined && type !== readType(header))
    return badField('type', `is ${readType(header)} and cannot change: use another key`);
  if (keepMs !== undefined && header.isKeptByOperator) return operatorRetentionError();
  return customPatch !== undefined &&
    utf8(computeCustom(context, command)).length > CUSTOM_BYTES_MAX
    ? badField(
        'customPatch',
        `would make custom larger than ${CUSTOM_BYTES_MAX} bytes: remove some fields`,
      )
    : undefined;
}

function computeCustom({ live }: ApplyContext, { custom, extension }: UpsertGroupCommand): string {
  const base = custom ?? readApplicationData(live.header).custom;
  if (extension?.customPatch === undefined) return base;
  const patch: unknown = JSON.parse(extension.customPatch);
  return toCanonicalCustom(mergePatch(JSON.parse(base || '{}'), patch ?? {}));
}

/** Returns the names of the fields that changed. */
function setFields(context: ApplyContext, command: UpsertGroupCommand): string[] {
  const { live } = context;
  const { name, description, settings, extension } = command;
  const fields = extension === undefined ? [] : setExtension(context, extension);
  if (differs(name, readName(context))) {
    live.setName(utf8(name));
    fields.push('name');
  }
  if (differs(description, readDescription(context))) {
    live.setDescription(utf8(description));
    fields.push('description');
  }
  const stored = readApplicationData(live.header);
  const custom = computeCustom(context, command);
  if (custom !== stored.custom) {
    writeApplicationData(live, { key: stored.key, custom });
    fields.push('custom');
  }
  const isSet = (bit: number): boolean => (live.header.settings & bit) !== 0;
  const merged = {
    historyAll: settings.historyAll ?? isSet(SETTINGS_BIT.historyAll),
    sendAdminsOnly: settings.sendAdminsOnly ?? isSet(SETTINGS_BIT.sendAdminsOnly),
    addMembersToo: settings.addMembersToo ?? isSet(SETTINGS_BIT.addMembersToo),
    slowModeMs: settings.slowModeMs ?? live.header.slowModeMs,
  };
  if (setSettings(context, merged)) fields.push('settings');
  return fields;
}

function setExtension(context: ApplyContext, extension: UpsertExtension): string[] {
  const { live } = context;
  const { type, pictureMediaId, keepMs, lock = 0, unlock = 0, properties = {} } = extension;
  const fields = setProperties(live, properties);
  if (differs(pictureMediaId, readImage(context))) {
    live.setImage(utf8(pictureMediaId));
    fields.push('pictureMediaId');
  }
  if (keepMs !== undefined && setRetention(context, { caller: SYSTEM_USER, keepMs }))
    fields.push('keepMs');
  const locks = (live.header.locks | lock) & ~unlock;
  if (locks !== live.header.locks) fields.push('lockedProperties');
  writeControls(live, type ?? readType(live.header), locks);
  return fields;
}

function getIndexChanges(
  { live }: ApplyContext,
  fields: readonly string[],
): Pick<ApplyResult, 'keeps' | 'listingChanged'> {
  return {
    ...(fields.includes('keepMs') ? { keeps: live.header.keepMs > 0 } : {}),
    ...(fields.includes('channel') ? { listingChanged: true } : {}),
  };
}

function differs(given: string | undefined, stored: Uint8Array): given is string {
  return given !== undefined && !sameBytes(utf8(given), stored);
}

function badField(field: string, problem: string): Rejection {
  return createRejection('BAD_FIELD', `${field} ${problem}`, { field });
}
