/** Converts conversation rows and markers into events for the topics that are backed by the log. */
import { encodeId, encodeUuid } from '../../../core/ids.ts';
import { isImportedName } from '../../../core/commands/origin-time.ts';
import { isZero } from '../../../core/bytes.ts';
import {
  BODY_KIND,
  countsAsMessage,
  isMessage,
  ROW_FLAG,
  RowView,
  type BodyKind,
} from '../../../core/commands/row.ts';
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { messageIdRaw } from '../../../core/portable/id-format.ts';
import { getCodec, type Plain } from '../../../proto/codec.ts';
import type {
  LoggedAnswer,
  LoggedConversation,
} from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import {
  ContentSchema,
  TextMessageSchema,
  type Content,
  type TextMessage,
} from '../../../proto/gen/parley/v1/content_pb.ts';
import type { ConversationIds } from '../../accounts/applications/id-resolver.ts';
import type { SourceEvent } from './contract.ts';
import { deriveEventId, deriveRowEventId } from './event-id.ts';

type EventData = Readonly<Record<string, string | number | undefined>>;
type EventDraft = readonly [type: string, data: EventData, part?: string];

interface LoggedRow {
  readonly raw: Uint8Array;
  readonly conversationId: string;
  readonly conversation: ConversationIds;
  readonly isGroup: boolean;
  readonly peers: readonly string[];
  readonly row: RowView;
  readonly senderUserId: string;
  readonly flushTimeMs: number;
}

interface LogTopic {
  readonly kinds: readonly BodyKind[];
  readonly toEvents: (logged: LoggedRow) => readonly EventDraft[];
  readonly hasMarks?: boolean;
}

const contentCodec = getCodec(ContentSchema);
const messageCodec = getCodec(TextMessageSchema);
const KIND_NAMES = new Map<number, string>(
  Object.entries(BODY_KIND).map(([name, kind]) => [kind, name]),
);
const DETAILED_KINDS = new Set<number>([BODY_KIND.reaction, BODY_KIND.pin, BODY_KIND.update]);

export const LOG_TOPICS: Readonly<Record<string, LogTopic>> = {
  'message-events': {
    kinds: [
      BODY_KIND.message,
      BODY_KIND.sealed,
      BODY_KIND.edit,
      BODY_KIND.delete,
      BODY_KIND.trim,
      BODY_KIND.update,
    ],
    toEvents: toMessageEvents,
    hasMarks: true,
  },
  'group-events': { kinds: [BODY_KIND.created, BODY_KIND.update], toEvents: toGroupEvents },
  'group-member-events': { kinds: [BODY_KIND.created, BODY_KIND.member], toEvents: toMemberEvents },
  'conversation-events': { kinds: Object.values(BODY_KIND), toEvents: toConversationEvents },
};

/** Returns a bitmask in which bit n is set if the topic has events for rows of body kind n. */
export function toKindMask({ kinds }: Pick<LogTopic, 'kinds'>): number {
  return kinds.reduce((bits, kind) => bits | (1 << kind), 0);
}

/** Returns each row in the response, with its conversation. */
export function readRows({
  rows,
  places,
  conversations,
  flushTimesMs,
}: Plain<LoggedAnswer>): readonly LoggedRow[] {
  const known = conversations.map(describeConversation);
  let at = 0;
  return places.flatMap((place, i) => {
    const row = new RowView(rows, at);
    at += row.bytes.length;
    const conversation = known[place];
    if (conversation === undefined) return [];
    const flushTimeMs = flushTimesMs[i] ?? 0;
    return [{ ...conversation, row, senderUserId: formatUserId(row.sender), flushTimeMs }];
  });
}

export function buildEvents(topic: string, answer: Plain<LoggedAnswer>): readonly SourceEvent[] {
  const logTopic = LOG_TOPICS[topic];
  if (logTopic === undefined) return [];
  const events = readRows(answer).flatMap((logged) =>
    logTopic.toEvents(logged).map(([type, data, part = '']): SourceEvent => {
      const { raw, conversationId: key, row, conversation, flushTimeMs } = logged;
      const { sequence, timeMs } = row;
      const eventId =
        part === ''
          ? deriveRowEventId(`${topic} ${type}`, row, raw)
          : deriveEventId(topic, type, raw, sequence, part);
      const fields = toStringFields({ conversationId: key, sequence }, data);
      return { eventId, topic, type, key, timeMs, flushTimeMs, conversation, data: fields };
    }),
  );
  return logTopic.hasMarks === true ? [...events, ...toMarkerEvents(topic, answer)] : events;
}

function toMessageEvents(logged: LoggedRow): readonly EventDraft[] {
  const { row, raw, senderUserId, peers } = logged;
  // Skip encrypted rows that are not counted as messages, such as commits and reactions. They do not contain anything
  // that a service could use.
  if (row.bodyKind === BODY_KIND.sealed && !countsAsMessage(row)) return [];
  const content = decodeContent(row);
  // A change has no origin. A user can choose a message ID, but cannot send without a device.
  const isImported = isZero(row.device) && isImportedName(row.clientMessageId);
  const change = { sequence: row.target, writtenTimeMs: isImported ? row.timeMs : undefined };
  switch (row.bodyKind) {
    case BODY_KIND.edit:
      return [
        ['message_edited', { ...change, senderUserId, ...toMessageData(content?.edit?.message) }],
      ];
    case BODY_KIND.delete:
      return [['message_deleted', { ...change, userId: senderUserId }]];
    case BODY_KIND.trim: {
      const { from = 0, through = 0 } = content?.trim ?? {};
      return [['message_deleted', { sequence: from, through }]];
    }
    case BODY_KIND.update:
      return content?.update?.fields.includes('deleted') === true
        ? [['message_deleted', { sequence: 1, through: row.sequence - 1 }]]
        : [];
    default:
      return [
        [
          'message_sent',
          {
            messageId: encodeId('msg', messageIdRaw(row.timeMs, row.sequence, raw)),
            senderUserId,
            receiverUserId:
              senderUserId === SYSTEM_USER_ID
                ? undefined
                : (peers.find((peer) => peer !== senderUserId) ?? peers[0]),
            state: row.has(ROW_FLAG.redacted) ? 'deleted' : undefined,
            clientMessageId: formatUuid(row.clientMessageId),
            threadRoot: row.threadRoot || undefined,
            writtenTimeMs: content?.message?.origin?.timeMs,
            ...toMessageData(content?.message),
          },
        ],
      ];
  }
}

export function toMessageData(message: Plain<TextMessage> | undefined): EventData {
  if (message === undefined) return {};
  const { text, attachments, fallback, replyTo } = message;
  const files = attachments.map(({ mediaId, name, mimeType, sizeBytes }) => ({
    mediaId,
    name,
    mimeType,
    sizeBytes,
  }));
  const mentions = (text?.entities ?? []).flatMap(({ type, userId, userIds }) =>
    type === 'mention' ? [userId] : userIds,
  );
  const json = messageCodec.toJson(message);
  const isPlain = text?.entities.length === 0 && Object.keys(json).length === 1;
  return {
    content: text?.body || fallback,
    body: isPlain ? undefined : JSON.stringify({ message: json }),
    attachments: files.length === 0 ? undefined : JSON.stringify(files),
    mentions: mentions.join(' '),
    replyTo: replyTo || undefined,
  };
}

function toGroupEvents({ row, isGroup, senderUserId: userId }: LoggedRow): readonly EventDraft[] {
  const content = isGroup ? decodeContent(row) : undefined;
  if (content === undefined) return [];
  const { created, update } = content;
  if (created !== undefined) return [['group_created', { userId, name: created.name }]];
  if (update === undefined) return [];
  const { fields, name, closed } = update;
  const closing = fields.includes('closed') ? String(closed) : undefined;
  const body = JSON.stringify(contentCodec.toJson(content));
  return [['group_updated', { userId, fields: fields.join(' '), name, closed: closing, body }]];
}

function toMemberEvents({ row, senderUserId: by }: LoggedRow): readonly EventDraft[] {
  const { created, member } = decodeContent(row) ?? {};
  if (created !== undefined)
    return created.userIds.map((userId) => {
      const role = userId === by ? 'owner' : 'member';
      return ['member_joined_group', { userId, change: 'created', role, by }, userId];
    });
  if (member === undefined) return [];
  const { userIds, change, role } = member;
  const hasLeft = change === 'left' || change === 'removed';
  const changed = change === 'role' ? 'member_role_changed' : 'member_joined_group';
  const type = hasLeft ? 'member_left_group' : changed;
  const more = { change, role: hasLeft ? undefined : role, by: member.by };
  return userIds.map((userId) => [type, { userId, ...more }, userId]);
}

function toConversationEvents({
  row,
  raw,
  isGroup,
  senderUserId,
}: LoggedRow): readonly EventDraft[] {
  const change = KIND_NAMES.get(row.bodyKind);
  const messageId = isMessage(row)
    ? encodeId('msg', messageIdRaw(row.timeMs, row.sequence, raw))
    : undefined;
  const kind = isGroup ? 'group' : 'direct';
  const target = row.target || undefined;
  const { reaction, pin, update } =
    (DETAILED_KINDS.has(row.bodyKind) ? decodeContent(row) : undefined) ?? {};
  const operation = reaction ?? pin;
  const details = {
    messageId,
    target,
    fields: update?.fields.join(' '),
    emoji: reaction?.emoji,
    op: operation && (operation.op || 'add'),
  };
  return [['conversation_updated', { kind, change, userId: senderUserId, ...details }]];
}

/**
 * Returns events for the current markers. A read marker implies that the message and all earlier messages were also
 * delivered.
 */
function toMarkerEvents(topic: string, answer: Plain<LoggedAnswer>): readonly SourceEvent[] {
  return answer.marks.flatMap((mark) => {
    const logged = answer.conversations[mark.place];
    if (logged === undefined) return [];
    const { raw, conversationId: key, conversation } = describeConversation(logged);
    const { deliveredThrough, deliveredTimeMs, readThrough, readTimeMs, user } = mark;
    const userId = formatUserId(user);
    const createEvent = (type: string, sequence: number, timeMs: number): SourceEvent => ({
      eventId: deriveEventId(topic, type, raw, sequence, user),
      topic,
      type,
      key,
      timeMs,
      flushTimeMs: mark.flushTimeMs,
      conversation,
      data: toStringFields({ conversationId: key, sequence, userId }),
    });
    const events: SourceEvent[] = [];
    if (deliveredThrough > readThrough)
      events.push(createEvent('message_delivered', deliveredThrough, deliveredTimeMs));
    if (readThrough > 0) events.push(createEvent('message_read', readThrough, readTimeMs));
    return events;
  });
}

function describeConversation(logged: Plain<LoggedConversation>) {
  const { conversation: raw, group, peers, application, key, type, creator } = logged;
  const users = Array.from({ length: peers.length / 16 }, (_, i) =>
    formatUserId(peers.subarray(16 * i, 16 * (i + 1))),
  );
  const founderUserIds = isZero(creator) ? users : [formatUserId(creator)];
  const kind = group ? 'group' : 'direct';
  const conversation: ConversationIds = { application, key, type, kind, founderUserIds };
  return { raw, conversation, conversationId: encodeId('cnv', raw), isGroup: group, peers: users };
}

/** Returns undefined if the row has since been deleted. */
function decodeContent(row: RowView): Plain<Content> | undefined {
  return row.body.length === 0 ? undefined : contentCodec.decode(row.body);
}

/** Returns '' for the server itself. */
function formatUserId(raw: Uint8Array): string {
  return isZero(raw) ? '' : encodeId('usr', raw);
}

function formatUuid(raw: Uint8Array): string | undefined {
  return isZero(raw) ? undefined : encodeUuid(raw);
}

/** Omits empty values. */
export function toStringFields(...all: readonly EventData[]): Record<string, string> {
  const found: Record<string, string> = {};
  for (const data of all)
    for (const name in data) {
      const value = data[name];
      if (value !== undefined && value !== '') found[name] = String(value);
    }
  return found;
}
