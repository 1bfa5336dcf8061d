/** How often each field can occur in a valid request. Derived from the descriptors and the field rules. */
import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';
import { BOT_COMMANDS_MAX } from '../../core/rules/field-limits.ts';
import { SHARDS_MAX } from '../../core/shard-count.ts';
import { CallSchema } from '../../proto/gen/parley/client/v1/session_pb.ts';
import * as limits from '../validation/limits.ts';
import { METHODS } from '../methods/method-table.ts';
import { getFieldRule } from '../validation/request-rules.ts';
import { getMethod } from './methods.ts';

export interface FieldBudget {
  /** The JSON name, or '' if the field does not appear in the paths of errors. */
  readonly name: string;
  /** The field's position in its message. */
  readonly index: number;
  /** `numbers` is a list that can be packed. `method` and `request` are the fields of a call frame. */
  readonly kind:
    | 'single'
    | 'list'
    | 'numbers'
    | 'map'
    | 'struct'
    | 'method'
    | 'request'
    | 'unknown';
  readonly itemsMax: number;
  readonly message: MessageBudget | undefined;
}

export interface MessageBudget {
  readonly size: number;
  readonly byNumber: (FieldBudget | undefined)[];
  readonly byName: Map<string, FieldBudget>;
}

/** Custom data has at most 5 KiB of JSON, and a value with its comma takes at least two bytes. */
export const STRUCT_VALUES_MAX = 2560;
/** The SDK fills a batch with 80,000 characters, and its shortest frame has 10. */
export const FRAMES_MAX = 8000;
/** The smallest valid entity has a type of three letters and a length. */
const ENTITY_BYTES_MIN = 9;
/** The limit for lists of the admin API, whose longest list holds the members of a group. */
const DEFAULT_ITEMS_MAX = limits.MEMBERS_REQUEST_MAX;
const NAMES_MAX = 100;

/** The lists whose field rule has no `maxItems`. A test fails if a list of a request has neither. */
const ITEMS_MAX: Readonly<Record<string, number>> = {
  'Text.entities': Math.floor(limits.CONTENT_BYTES_MAX / ENTITY_BYTES_MIN),
  'CreateReportRequest.shown': 10,
  'ServerPolicy.grants': NAMES_MAX,
  'ServerGrant.permissions': NAMES_MAX,
  'ServerDisabledFeatures.rules': NAMES_MAX,
  'ServerFeatureRule.features': NAMES_MAX,
  'ServerCreateWebhookRequest.topics': NAMES_MAX,
  'ServerUpsertConversationRequest.lock': NAMES_MAX,
  'ServerUpsertConversationRequest.unlock': NAMES_MAX,
  'Hello.features': NAMES_MAX,
  'Focus.conversations': limits.FOCUS_CONVERSATIONS_MAX,
  'Focus.users': limits.FOCUS_USERS_MAX,
  'ReceiptReport.delivered': limits.MARKERS_PER_REPORT_MAX,
  'ReceiptReport.read': limits.MARKERS_PER_REPORT_MAX,
  'SubmitRequest.frames': FRAMES_MAX,
  'SubscribeRequest.conversations': 1000,
  'ReadAhead.shards': SHARDS_MAX,
  'ReadAhead.busyShards': SHARDS_MAX,
  'CommitTopicRequest.skippedShards': SHARDS_MAX,
  // An edge limits its batches and headers by size.
  'SessionBatch.events': 100_000,
  'HttpRequestHead.headers': 10_000,
  'HttpResponseHead.headers': 10_000,
  'HttpBodyEnd.trailers': 10_000,
  // An update can send back a resource as the client read it, including the fields that only the server sets.
  'User.commands': BOT_COMMANDS_MAX,
  'Conversation.memberUserIds': NAMES_MAX,
  'Conversation.removedUserIds': NAMES_MAX,
  'Conversation.pins': NAMES_MAX,
  'Conversation.lockedProperties': NAMES_MAX,
  'Me.hidden': limits.HIDE_MAX,
  'Message.reactions': NAMES_MAX,
  'Thread.participantUserIds': NAMES_MAX,
  'Created.userIds': limits.MEMBERS_REQUEST_MAX,
  'MemberChange.userIds': limits.MEMBERS_REQUEST_MAX,
  'Update.fields': NAMES_MAX,
};

const CALLS = new Map<string, DescMessage>(
  METHODS.map((name) => [name, getMethod(name).descriptor.input]),
);
const budgets = new Map<DescMessage, MessageBudget>();

export function getMessageBudget(desc: DescMessage): MessageBudget {
  const known = budgets.get(desc);
  if (known !== undefined) return known;
  const budget: MessageBudget = { size: desc.fields.length, byNumber: [], byName: new Map() };
  // Register the budget before its fields, because Struct contains itself.
  budgets.set(desc, budget);
  for (const [index, field] of desc.fields.entries()) {
    const compiled = compileField(field, index);
    budget.byNumber[field.number] = compiled;
    budget.byName.set(field.jsonName, compiled).set(field.name, compiled);
    if (field.name === 'user_name') budget.byName.set('username', compiled);
  }
  return budget;
}

/** Returns the budget of the request in a call frame, or undefined if the method does not exist. */
export function getCallBudget(name: string): MessageBudget | undefined {
  const input = CALLS.get(name);
  return input && getMessageBudget(input);
}

/** Returns the declared limit of a list or map. */
export function getItemsMax({ parent, jsonName }: DescField): number | undefined {
  if (jsonName === 'updateMask') return NAMES_MAX;
  if (parent.typeName.startsWith('parley.admin.')) return undefined;
  const message = (parent.typeName.startsWith('parley.server.') ? 'Server' : '') + parent.name;
  return getFieldRule(message, jsonName).maxItems ?? ITEMS_MAX[`${message}.${jsonName}`];
}

export function createFieldBudget(options: Partial<FieldBudget>): FieldBudget {
  const { name = '', index = 0, kind = 'single', itemsMax = 1, message } = options;
  return { name, index, kind, itemsMax, message };
}

function compileField(field: DescField, index: number): FieldBudget {
  const isRepeated = field.fieldKind === 'list' || field.fieldKind === 'map';
  const message = field.message && getMessageBudget(field.message);
  return createFieldBudget({
    name: isInStruct(field) ? '' : field.jsonName,
    index,
    kind: getKind(field),
    itemsMax: isRepeated ? (getItemsMax(field) ?? DEFAULT_ITEMS_MAX) : 1,
    message: field.fieldKind === 'map' ? createEntryBudget(message) : message,
  });
}

function getKind(field: DescField): FieldBudget['kind'] {
  if (field === CallSchema.field.method) return 'method';
  if (field === CallSchema.field.request) return 'request';
  if (field.fieldKind === 'map') return 'map';
  if (field.fieldKind === 'list') {
    const isText = field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES;
    return isText || field.listKind === 'message' ? 'list' : 'numbers';
  }
  const isStruct = field.message?.typeName === 'google.protobuf.Struct';
  return isStruct && !isInStruct(field) ? 'struct' : 'single';
}

function isInStruct(field: DescField): boolean {
  return field.parent.typeName.startsWith('google.protobuf.');
}

function createEntryBudget(message: MessageBudget | undefined): MessageBudget {
  const byNumber = [undefined, createFieldBudget({}), createFieldBudget({ index: 1, message })];
  return { size: 2, byNumber, byName: new Map() };
}
