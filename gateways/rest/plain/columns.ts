/** Converts API resources to the plain API's columns, with snake_case names and RFC 3339 times. */
import { decodeId, encodeId } from '../../../core/ids.ts';
import { truncate } from '../../../core/portable/text/text-cleanup.ts';
import { messageIdRaw } from '../../../core/portable/id-format.ts';
import type { ListedMedia } from '../../../api/routines/ports.ts';

/** An API resource as JSON. An absent field has its default value. */
export type Json = Readonly<Record<string, unknown>>;

/** A message's delivery status: `read` (by everyone), `delivered` (to everyone), `stored` (a recipient is offline), or `sent`. */
export type DeliveryStatus = 'sent' | 'stored' | 'delivered' | 'read';

const PREVIEW_CODE_POINTS = 160;

export function asString(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

export function asNumber(value: unknown): number {
  return typeof value === 'number' ? value : 0;
}

export function asObject(value: unknown): Json {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
    ? (value as Json)
    : {};
}

export function asList(value: unknown): readonly Json[] {
  return Array.isArray(value) ? value.map(asObject) : [];
}

/** Returns '' if the time is unknown. */
export function toRfc3339(timeMs: unknown): string {
  const ms = asNumber(timeMs);
  return ms === 0 ? '' : new Date(ms).toISOString();
}

/** Returns a message's columns. Some values appear under two names, because different clients expect different names. */
export function toMessageColumns(
  message: Json,
  conversation: Json,
  seen: { readonly status: DeliveryStatus; readonly read: boolean; readonly callerId: string },
): Json {
  const conversationId = asString(conversation['conversationId']);
  const event = getBotEvent(message);
  const senderId = asString(event?.['userId'] ?? message['senderUserId']);
  const content = getMessageText(message);
  const [attachment] = getAttachments(message);
  const isDirect = conversation['kind'] === 'direct';
  const peer = asString(conversation['peerUserId']);
  const time = toRfc3339(message['timeMs']);
  return {
    message_id: getMessageId(message, conversationId),
    chat_id: conversationId,
    conversation_id: conversationId,
    channel_id: isDirect ? null : conversationId,
    sequence: asNumber(message['sequence']),
    sender_id: senderId,
    receiver_id: isDirect ? (senderId === seen.callerId ? peer : seen.callerId) : null,
    content,
    message_body: content,
    message_type: getMessageType(attachment),
    media_url: attachment === undefined ? null : `/media/${asString(attachment['mediaId'])}`,
    created_at: time,
    timestamp: time,
    status: seen.status,
    read: seen.read,
    ...(event === undefined ? {} : { event: toEventColumns(event) }),
  };
}

/** Returns the bot event, if a user pressed a bot's button or sent it a hidden command. */
export function getBotEvent(message: Json): Json | undefined {
  const event = asObject(asObject(message['content'])['message'])['event'];
  return event === undefined ? undefined : asObject(event);
}

function toEventColumns(event: Json): Json {
  return {
    kind: asString(event['kind']),
    conversation_id: asString(event['conversationId']),
    sequence: asNumber(event['sequence']),
    button_id: asString(event['buttonId']),
  };
}

export function toConversationColumns(conversation: Json, callerId: string): Json {
  const last = asObject(conversation['lastMessage']);
  const conversationId = asString(conversation['conversationId']);
  const hasLast = last['sequence'] !== undefined;
  return {
    user_id: callerId,
    conversation_id: conversationId,
    chat_id: conversationId,
    type: conversation['kind'] === 'direct' ? '1:1' : 'group',
    name: asString(conversation['name']),
    peer_id: asString(conversation['peerUserId']) || null,
    unread_count: asNumber(asObject(conversation['me'])['unreadCount']),
    last_message_id: hasLast ? getMessageId(last, conversationId) : null,
    last_message_preview: hasLast ? truncate(getMessageText(last), PREVIEW_CODE_POINTS) : null,
    last_message_at: hasLast ? toRfc3339(last['timeMs']) : null,
    created_at: toRfc3339(conversation['createTimeMs']),
  };
}

/** Returns a user's columns. The password hash is never disclosed, even to its owner, so that column is always empty. */
export function toUserColumns(user: Json, status: string): Json {
  return {
    user_id: asString(user['userId']),
    username: asString(user['username']),
    password_hash: null,
    status,
    profile_pic_url: asString(user['pictureUrl']) || null,
    created_at: toRfc3339(user['createTimeMs']),
    last_seen_at: toRfc3339(user['lastSeenTimeMs']) || null,
  };
}

export function toGroupColumns(conversation: Json): Json {
  return {
    group_id: asString(conversation['conversationId']),
    group_name: asString(conversation['name']),
    creator_id: asString(conversation['creatorUserId']),
    created_at: toRfc3339(conversation['createTimeMs']),
    updated_at: toRfc3339(conversation['updateTimeMs']),
  };
}

export function toMemberColumns(groupId: string, member: Json): Json {
  return {
    group_id: groupId,
    user_id: asString(member['userId']),
    joined_at: toRfc3339(member['joinTimeMs']),
    role: asString(member['role']) || 'member',
  };
}

/** Returns a file's columns. Its URL requires the access token and redirects to the content. */
export function toMediaColumns(file: ListedMedia): Json {
  return {
    media_id: file.mediaId,
    uploader_id: file.uploaderId,
    media_type: file.kind,
    media_url: `/media/${file.mediaId}`,
    message_id: file.messageId || null,
    created_at: toRfc3339(file.createTimeMs),
  };
}

function getMessageId(message: Json, conversationId: string): string {
  const given = asString(message['messageId']);
  if (given !== '') return given;
  const raw = decodeId('cnv', conversationId);
  if (raw === undefined) return '';
  return encodeId(
    'msg',
    messageIdRaw(asNumber(message['timeMs']), asNumber(message['sequence']), raw),
  );
}

function getMessageText(message: Json): string {
  const body = asObject(asObject(message['content'])['message']);
  return asString(asObject(body['text'])['body']) || asString(body['fallback']);
}

/** Images, video and audio are media. Everything else is a document. */
function getMessageType(attachment: Json | undefined): 'text' | 'media' | 'document' {
  if (attachment === undefined) return 'text';
  const mimeType = asString(attachment['mimeType']);
  return mimeType === '' || /^(image|video|audio)\//.test(mimeType) ? 'media' : 'document';
}

function getAttachments(message: Json): readonly Json[] {
  return asList(asObject(asObject(message['content'])['message'])['attachments']);
}
