/** Validates the fields of a group that a request sets. */
import type { UpsertGroupCommand } from '../../../core/commands/command.ts';
import { badField, oneOf } from '../../../api/validation/field-errors.ts';
import {
  DESCRIPTION_CODE_POINTS_MAX,
  SLOW_MODE_MS_MAX,
  HISTORY_POLICIES,
  SEND_POLICIES,
  ADD_POLICIES,
} from '../../../api/validation/limits.ts';
import { checkText, normalizeName } from '../../../api/validation/text-rules.ts';
import type { Plain } from '../../../proto/codec.ts';
import type {
  SettingsUpdate,
  UpsertConversationRequest,
} from '../../../proto/gen/parley/server/v1/server_pb.ts';
import { CONVERSATION_TYPE_PATTERN } from '../../../core/rules/field-limits.ts';
import { toCanonicalCustom } from '../../../core/rules/custom-data.ts';
import { parseId } from '../../../core/ids.ts';
import {
  LOCK_BIT,
  MEMBER_PROPERTIES,
  type MemberProperty,
} from '../../../core/rules/property-locks.ts';
import type { GatewayContext } from '../../../api/methods/contract.ts';
import {
  parseProperties,
  parseRetentionMs,
} from '../../../api/conversations/conversation-properties.ts';
import { isEncryptionEnabled } from '../../../api/methods/features.ts';
import { readCustomChange } from './custom-patch.ts';
import { decodeReference } from './request-rules.ts';

type GroupFields = Pick<
  UpsertGroupCommand,
  'applicationKey' | 'name' | 'description' | 'custom' | 'settings' | 'extension'
>;
type Features = Pick<GatewayContext, 'features'>;

/** The compiler requires a request field for every member property, except the two that other methods set. */
type Request = Pick<
  Plain<UpsertConversationRequest>,
  | Exclude<MemberProperty, 'pins' | 'closed'>
  | 'key'
  | 'type'
  | 'custom'
  | 'customPatch'
  | 'lock'
  | 'unlock'
>;

const PROPERTIES = ['channel', 'archived', 'topic', 'messageTimerMs'] as const;

export function parseGroupFields(request: Request, context: Features): GroupFields {
  const { key, name, description, custom, settings } = request;
  // This only validates the two fields. The broker applies the patch.
  readCustomChange(request);
  checkText(description ?? '', {
    field: 'description',
    max: DESCRIPTION_CODE_POINTS_MAX,
    mayBeEmpty: true,
  });
  return {
    applicationKey: decodeReference('cnv', key) === undefined ? key : '',
    name: name === undefined || name === '' ? name : normalizeName(name, 'name'),
    description,
    custom: custom && toCanonicalCustom(custom),
    settings: settings === undefined ? {} : parseSettings(settings),
    extension: parseExtension(request, context),
  };
}

/** Returns undefined if the request sets none of these fields. */
function parseExtension(request: Request, context: Features): GroupFields['extension'] {
  const { type, customPatch, pictureMediaId, keepMs, encryption } = request;
  if (type !== '' && !CONVERSATION_TYPE_PATTERN.test(type))
    throw badField(
      'type',
      'must have 1 to 64 characters from a-z 0-9 _ -, and start with a letter or digit',
    );
  if (type === 'direct') throw badField('type', 'cannot be direct: call CreateDirectConversation');
  if (request.channel === true)
    throw badField('channel', 'must be false: a backend cannot publish a channel');
  if (encryption !== '' && encryption !== 'mls')
    throw badField('encryption', 'must be mls: encryption cannot be turned off');
  if (encryption !== '' && !isEncryptionEnabled(context.features))
    throw badField('encryption', 'is disabled on this server: omit the field');
  if (pictureMediaId) parseId('med', pictureMediaId, 'pictureMediaId');
  const [lock, unlock] = [parseLocks(request.lock, 'lock'), parseLocks(request.unlock, 'unlock')];
  if ((lock & unlock) !== 0) throw badField('unlock', 'repeats a field from lock: remove one');
  const given = new Set(PROPERTIES.filter((name) => request[name] !== undefined));
  const extension = {
    type: type || undefined,
    customPatch: customPatch && JSON.stringify(customPatch),
    pictureMediaId,
    keepMs: keepMs && parseRetentionMs(keepMs, 'keepMs'),
    encrypt: encryption === '' ? undefined : true,
    lock: lock || undefined,
    unlock: unlock || undefined,
    properties: parseProperties(request, context, given, ''),
  };
  return Object.values(extension).some((value) => value !== undefined) ? extension : undefined;
}

function parseLocks(names: readonly string[], field: string): number {
  let locks = 0;
  for (const name of names) {
    const property = MEMBER_PROPERTIES.find((known) => known === name);
    if (property === undefined)
      throw badField(
        field,
        `contains the unknown field ${name.slice(0, 64)}: use ${MEMBER_PROPERTIES.join(', ')}`,
      );
    locks |= LOCK_BIT[property];
  }
  return locks;
}

function parseSettings(settings: Plain<SettingsUpdate>): GroupFields['settings'] {
  const { slowModeMs } = settings;
  if (slowModeMs !== undefined && (slowModeMs < 0 || slowModeMs > SLOW_MODE_MS_MAX))
    throw badField('settings.slowModeMs', 'must be between 0 and 1 day');
  const parseFlag = (
    name: 'history' | 'send' | 'add',
    values: readonly [off: string, on: string],
  ): boolean | undefined =>
    settings[name] === ''
      ? undefined
      : oneOf(settings[name], values, `settings.${name}`) === values[1];
  return {
    historyAll: parseFlag('history', HISTORY_POLICIES),
    sendAdminsOnly: parseFlag('send', SEND_POLICIES),
    addMembersToo: parseFlag('add', ADD_POLICIES),
    slowModeMs,
  };
}
