/** Converts a conversation, as reported by the broker, into table rows. */
import { SYSTEM_USER_ID } from '../../../core/rules/system-user.ts';
import { decodeId, encodeUuid } from '../../../core/ids.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { LowestMark, StandingAnswer } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Message } from '../../../proto/gen/parley/v1/types_pb.ts';

type Row = Readonly<Record<string, string | number | boolean | null>>;

/** Rows grouped by table. The field names are the column names. */
export interface ProjectedRows {
  readonly conversations: readonly Row[];
  /** Conversations whose complete member list is in `members`. */
  readonly listed: readonly string[];
  readonly members: readonly Row[];
  readonly messages: readonly Row[];
  readonly deleted: readonly Row[];
  /** Conversations whose oldest messages have been trimmed. */
  readonly trimmed: readonly Row[];
}

export function toProjectedRows(answers: readonly Plain<StandingAnswer>[]): ProjectedRows {
  const rows = answers.map(toConversationRows);
  return {
    conversations: rows.map(({ conversation }) => conversation),
    listed: rows.filter(({ isListed }) => isListed).map(({ id }) => id),
    members: rows.flatMap(({ members }) => members),
    messages: rows.flatMap(({ messages }) => messages),
    deleted: rows.flatMap(({ deleted }) => deleted),
    trimmed: answers.flatMap(({ first }, i) =>
      first > 1 ? [{ conversation_id: rows[i]?.id ?? '', first }] : [],
    ),
  };
}

function toConversationRows(answer: Plain<StandingAnswer>): {
  readonly id: string;
  readonly conversation: Row;
  readonly isListed: boolean;
  readonly members: readonly Row[];
  readonly messages: readonly Row[];
  readonly deleted: readonly Row[];
} {
  const shown = answer.conversation;
  const id = toUuid('cnv', shown?.conversationId) ?? '';
  // Deduplicate messages that changed twice, because a statement cannot write the same row twice.
  const messages = [...new Map(answer.messages.map((one) => [one.sequence, one])).values()];
  return {
    id,
    conversation: {
      conversation_id: id,
      is_group: shown?.kind === 'group',
      name: sanitizeText(shown?.name),
      creator_id: toUuid('usr', shown?.creatorUserId),
      created_at: toTimestamp(shown?.createTimeMs),
      updated_at: toTimestamp(shown?.updateTimeMs),
      through: answer.through,
      changes_through: answer.changesThrough,
      ...toMarkerColumns('delivered', answer.delivered),
      ...toMarkerColumns('read', answer.read),
    },
    // If a response does not include any members, either the membership has not changed or the conversation is empty.
    isListed: answer.members.length > 0 || shown?.memberCount === 0,
    members: answer.members.map((member) => ({
      conversation_id: id,
      user_id: encodeUuid(member.user),
      role: member.role,
      joined_at: toTimestamp(member.joinTimeMs),
      history_from: member.historyFrom,
    })),
    messages: messages.filter(isVisible).map((one) => toMessageRow(id, one, answer)),
    deleted: messages
      .filter(({ deleted }) => deleted)
      .map(({ sequence }) => ({ conversation_id: id, sequence })),
  };
}

/** An encrypted message that is not countable is a reaction or an edit. */
function isVisible({ deleted, content }: Plain<Message>): boolean {
  return !deleted && content?.sealed?.countable !== false;
}

/** Uses the plain API's types: images, video and audio are media, and everything else is a document. */
function getMessageType(mimeType: string | undefined): 'text' | 'media' | 'document' {
  if (mimeType === undefined) return 'text';
  return mimeType === '' || /^(image|video|audio)\//.test(mimeType) ? 'media' : 'document';
}

function toMessageRow(id: string, message: Plain<Message>, answer: Plain<StandingAnswer>): Row {
  const written = message.content?.message;
  return {
    conversation_id: id,
    sequence: message.sequence,
    message_id: toUuid('msg', message.messageId),
    sender_id: toUuid('usr', message.senderUserId),
    receiver_id: findReceiver(message.senderUserId, answer),
    content: sanitizeText(written?.text?.body) || sanitizeText(written?.fallback),
    message_type: getMessageType(written?.attachments[0]?.mimeType),
    created_at: toTimestamp(message.timeMs),
  };
}

/** Returns the other user in a direct conversation, or null for a group. */
function findReceiver(sender: string, { peers }: Plain<StandingAnswer>): string | null {
  if (peers.length === 0 || sender === SYSTEM_USER_ID) return null;
  const receiver = peers.find((peer) => peer !== sender) ?? sender;
  return toUuid('usr', receiver);
}

function toMarkerColumns(name: string, mark: Plain<LowestMark> | undefined): Row {
  const last = mark?.last ?? new Uint8Array(0);
  return {
    [`${name}_all`]: mark?.all ?? 0,
    [`${name}_last`]: last.length === 0 ? null : encodeUuid(last),
    [`${name}_others`]: mark?.others ?? 0,
  };
}

function toUuid(prefix: 'cnv' | 'usr' | 'msg', id: string | undefined): string | null {
  const raw = id === undefined ? undefined : decodeId(prefix, id);
  return raw === undefined ? null : encodeUuid(raw);
}

function toTimestamp(timeMs: number | undefined): string {
  return new Date(timeMs ?? 0).toISOString();
}

/** PostgreSQL cannot store NUL in a text value. */
function sanitizeText(text: string | undefined): string {
  return (text ?? '').replaceAll('\0', '');
}
