/** Messages in the plain API: sending, history, fetching, conversations. */
import { ByteReader, ByteWriter } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId, messageSequence, parseId } from '../../../core/ids.ts';
import { MARKS_PER_REPORT_MAX } from '../../api/limits.ts';
import { badField, oneOf } from '../../api/refusals.ts';
import type { Surroundings } from '../../api/contract.ts';
import { base64Url, fromBase64Url } from '../../api/sync-token.ts';
import type { HttpHeaders } from '../../http/exchange.ts';
import { callerOf, type CallerContext } from '../../unary-calls.ts';
import type { Calls } from '../calls.ts';
import type { Fields } from '../request-input.ts';
import {
  conversationColumns,
  eventOf,
  listOf,
  messageColumns,
  numberOf,
  objectOf,
  rfc3339,
  textOf,
  type Json,
  type Status,
} from './columns.ts';
import { pageByLastMessage } from './conversation-pages.ts';
import {
  countField,
  isGiven,
  need,
  onlyFields,
  PLACE_FIELDS,
  placeOf,
  textField,
} from './fields.ts';

export interface Answer {
  readonly status: number;
  readonly json: Json;
  readonly headers?: HttpHeaders;
}

interface Context extends CallerContext {
  readonly key: string;
}

const MESSAGE_TYPES = ['text', 'media', 'document'] as const;
const FILTERS = ['all', 'unread'] as const;
const HISTORY_DEFAULT = 50;
const INCOMING_DEFAULT = 100;
const LIMIT_MAX = 200;
// LIMIT: only this many of the newest conversations are searched for unread or undelivered
// messages.
const CONVERSATIONS_MAX = 10_000;
/** The maximum number of conversations in one `ack`, which must fit in a URL. The next call returns more. */
const ACK_CONVERSATIONS_MAX = 100;
/** The maximum number of pages to scan per conversation when looking for other users' messages. The next call continues from there. */
const OWN_PAGES_MAX = 20;
/** The maximum number of concurrent receipt lookups for the caller's group messages. */
const RECEIPTS_TOGETHER = 16;

export class PlainMessages {
  readonly #calls: Calls;
  readonly #surroundings: Surroundings;

  constructor(calls: Calls, surroundings: Surroundings) {
    this.#calls = calls;
    this.#surroundings = surroundings;
  }

  async send(fields: Fields, context: Context): Promise<Answer> {
    const caller = callerOf(context);
    const sender = textField(fields, 'sender_id');
    if (sender !== '' && sender !== caller.userId)
      throw new ParleyError('SENDER_MISMATCH', 'sender_id is not the signed-in user', {});
    const to = placeOf(fields);
    if (to === '') throw badField('receiver_id', 'or group_id is required');
    const request = {
      to,
      clientMessageId: context.key,
      body: { message: await this.#messageOf(fields, context) },
    };
    const { json, replayed } = await this.#calls.call('Messages.Send', request, context);
    return {
      status: 201,
      json: {
        message_id: json['messageId'],
        conversation_id: json['conversationId'],
        sequence: json['sequence'],
        status: numberOf(json['queued']) > 0 ? 'stored' : 'sent',
        created_at: rfc3339(json['timeMs']),
      },
      ...(replayed ? { headers: { 'idempotent-replayed': 'true' } } : {}),
    };
  }

  async #messageOf(fields: Fields, context: Context): Promise<Fields> {
    const message = messageOf(fields);
    const mediaId = textField(fields, 'media_id');
    if (mediaId === '') return message;
    // Clients display the file metadata that is in the message.
    const { json } = await this.#calls.call('Media.Get', { mediaId }, context);
    const { name, mimeType, sizeBytes } = json;
    return { ...message, attachments: [{ mediaId, name, mimeType, sizeBytes }] };
  }

  /** Returns one conversation's messages, or all unread messages if no conversation is given. */
  async history(fields: Fields, context: Context): Promise<Answer> {
    if (isGiven(fields, 'message_id')) return this.#oneMessage(fields, context);
    const filter = oneOf(textField(fields, 'filter'), FILTERS, 'filter');
    const limit = limitOf(fields, HISTORY_DEFAULT);
    const before = countField(fields, 'before');
    const place = placeOf(fields);
    if (place === '') return this.#allUnread(limit, context);
    const conversation = await this.#conversation(place, context);
    const shown =
      filter === 'unread'
        ? await this.#unread(conversation, { before, limit }, context)
        : await this.#messages(conversation, before === 0 ? { limit } : { before, limit }, context);
    return {
      status: 200,
      json: {
        messages: await this.#columns(shown.filter(isWritten), conversation, context),
        unread_count: unreadOf(conversation),
      },
    };
  }

  /** Returns the message with this ID. The ID contains the sequence, but the conversation must be specified separately. */
  async #oneMessage(fields: Fields, context: Context): Promise<Answer> {
    onlyFields(fields, [...PLACE_FIELDS, 'message_id']);
    const place = placeOf(fields);
    if (place === '') throw badField('conversation_id', 'is required');
    const messageId = need(fields, 'message_id');
    const sequence = messageSequence(parseId('msg', messageId, 'message_id'));
    const conversation = await this.#conversation(place, context);
    const { conversationId } = conversation;
    const request = { conversationId, sequence };
    const { json } = await this.#calls.call('Messages.List', request, context);
    const found = listOf(json['messages']).filter(
      (message) => message['messageId'] === messageId && isWritten(message),
    );
    if (found.length === 0) throw new ParleyError('MESSAGE_UNKNOWN', 'message not found');
    const messages = await this.#columns(found, conversation, context);
    return { status: 200, json: { messages, unread_count: unreadOf(conversation) } };
  }

  /**
   * Returns the messages that have not been delivered to this user yet. They count as delivered once the client sends
   * `ack` back.
   */
  async incoming(fields: Fields, context: Context): Promise<Answer> {
    const ack = textField(fields, 'ack');
    const epoch = this.#surroundings.epoch();
    if (ack !== '') await this.#delivered(decodeAck(ack, epoch), context);
    const limit = limitOf(fields, INCOMING_DEFAULT);
    const messages: Json[] = [];
    const through: Mark[] = [];
    const passed: Mark[] = [];
    for await (const conversation of this.#all(context)) {
      const left = limit - messages.length;
      if (left <= 0 || through.length >= ACK_CONVERSATIONS_MAX) break;
      const after = numberOf(objectOf(conversation['me'])['deliveredThrough']);
      if (numberOf(conversation['head']) <= after) continue;
      const found = await this.#others(conversation, { after, limit: left }, context);
      messages.push(...(await this.#columns(found.messages, conversation, context)));
      const mark = {
        conversationId: textOf(conversation['conversationId']),
        sequence: found.through,
      };
      (found.messages.length > 0 ? through : passed).push(mark);
    }
    // These conversations had no messages to deliver. Advance their markers now so that later calls do not read them
    // again.
    await this.#delivered(passed, context);
    return { status: 200, json: { messages, ack: encodeAck(through, epoch) } };
  }

  async conversations(fields: Fields, context: Context): Promise<Answer> {
    const caller = callerOf(context);
    const request = {
      pageSize: countField(fields, 'limit'),
      pageToken: textField(fields, 'page_token'),
    };
    const { conversations, nextPageToken } = await pageByLastMessage(
      request,
      async (page) => (await this.#calls.call('Sync.ListConversations', { ...page }, context)).json,
    );
    return {
      status: 200,
      json: {
        conversations: conversations.map((one) => conversationColumns(one, caller.userId)),
        next_page_token: nextPageToken || null,
      },
    };
  }

  async #allUnread(limit: number, context: Context): Promise<Answer> {
    const messages: Json[] = [];
    let unread = 0;
    for await (const conversation of this.#all(context)) {
      const count = unreadOf(conversation);
      if (count === 0) continue;
      unread += count;
      const left = limit - messages.length;
      if (left <= 0) continue;
      const found = await this.#unread(conversation, { before: 0, limit: left }, context);
      messages.push(...(await this.#columns(found, conversation, context)));
    }
    return { status: 200, json: { messages, unread_count: unread } };
  }

  async #conversation(conversationId: string, context: Context): Promise<Json> {
    return (await this.#calls.call('Conversations.Get', { conversationId }, context)).json;
  }

  /** Returns other users' messages after the user's read marker, oldest first. A `before` of 0 reads to the head. */
  async #unread(
    conversation: Json,
    range: { readonly before: number; readonly limit: number },
    context: Context,
  ): Promise<readonly Json[]> {
    const head = numberOf(conversation['head']);
    const end = range.before === 0 ? head : Math.min(head, range.before - 1);
    const unread: Json[] = [];
    let after = numberOf(objectOf(conversation['me'])['readThrough']);
    // A user's own messages do not move the read marker, so there may be several pages of them.
    for (let page = 0; page < OWN_PAGES_MAX && after < end; page++) {
      if (unread.length >= range.limit) break;
      const limit = page === 0 ? range.limit : LIMIT_MAX;
      const found = await this.#above(conversation, { after, limit }, context);
      unread.push(...found.messages.filter(({ sequence }) => numberOf(sequence) <= end));
      after = found.through;
    }
    return unread.slice(0, range.limit);
  }

  /** Like `#above`, but skips pages that have no messages from other users. */
  async #others(
    conversation: Json,
    range: { readonly after: number; readonly limit: number },
    context: Context,
  ): Promise<{ readonly messages: readonly Json[]; readonly through: number }> {
    let found = await this.#above(conversation, range, context);
    for (let page = 1; page < OWN_PAGES_MAX; page++) {
      if (found.messages.length > 0 || found.through >= numberOf(conversation['head'])) break;
      const next = { after: found.through, limit: LIMIT_MAX };
      found = await this.#above(conversation, next, context);
    }
    if (found.messages.length <= range.limit) return found;
    const messages = found.messages.slice(0, range.limit);
    return { messages, through: numberOf(messages.at(-1)?.['sequence']) };
  }

  /** Returns other users' messages after a sequence, oldest first, and the last sequence scanned. */
  async #above(
    conversation: Json,
    range: { readonly after: number; readonly limit: number },
    context: Context,
  ): Promise<{ readonly messages: readonly Json[]; readonly through: number }> {
    const { after, limit } = range;
    const found = await this.#messages(conversation, { after, limit }, context);
    return {
      messages: found.filter((message) => isOthers(message, context) && isWritten(message)),
      // The user's own messages and control rows are not delivered, but count as scanned.
      through: numberOf(found.length < limit ? conversation['head'] : found.at(-1)?.['sequence']),
    };
  }

  async #messages(
    conversation: Json,
    range: { readonly after?: number; readonly before?: number; readonly limit: number },
    context: Context,
  ): Promise<readonly Json[]> {
    const { conversationId } = conversation;
    // An unused direct conversation has no messages.
    if (numberOf(conversation['head']) === 0) return [];
    let messages: readonly Json[] = [];
    // The plain API cannot report a truncated page, so read the rest here.
    for (let isCut = true; isCut && messages.length < range.limit; ) {
      const limit = range.limit - messages.length;
      const isUpwards = range.after !== undefined;
      const edge = numberOf(messages.at(isUpwards ? -1 : 0)?.['sequence']);
      const next = isUpwards ? { after: edge, limit } : { before: edge, limit };
      const request = { conversationId, ...(edge === 0 ? range : next) };
      const { json } = await this.#calls.call('Messages.List', request, context);
      const found = listOf(json['messages']);
      messages = isUpwards ? [...messages, ...found] : [...found, ...messages];
      isCut = json['cut'] === true && found.length > 0;
    }
    return messages;
  }

  /** Yields all conversations that have messages, newest first, fetching them page by page. */
  async *#all(context: Context): AsyncGenerator<Json> {
    let pageToken = '';
    for (let seen = 0; seen < CONVERSATIONS_MAX; seen += LIMIT_MAX) {
      const request = { pageSize: LIMIT_MAX, pageToken };
      const { json } = await this.#calls.call('Sync.ListConversations', request, context);
      yield* listOf(json['conversations']);
      pageToken = textOf(json['nextPageToken']);
      if (pageToken === '') return;
    }
  }

  async #delivered(marks: readonly Mark[], context: Context): Promise<void> {
    const epoch = this.#surroundings.epoch();
    for (let at = 0; at < marks.length; at += MARKS_PER_REPORT_MAX) {
      const some = marks.slice(at, at + MARKS_PER_REPORT_MAX);
      const delivered = some.map((mark) => ({ ...mark, epoch }));
      await this.#calls.call('Messages.Report', { delivered }, context);
    }
  }

  async #columns(
    messages: readonly Json[],
    conversation: Json,
    context: Context,
  ): Promise<readonly Json[]> {
    const columns: Json[] = [];
    for (let at = 0; at < messages.length; at += RECEIPTS_TOGETHER)
      columns.push(
        ...(await Promise.all(
          messages
            .slice(at, at + RECEIPTS_TOGETHER)
            .map((message) => this.#column(message, conversation, context)),
        )),
      );
    return columns;
  }

  async #column(message: Json, conversation: Json, context: Context): Promise<Json> {
    const callerId = callerOf(context).userId;
    if (isOthers(message, context)) {
      const me = objectOf(conversation['me']);
      const sequence = numberOf(message['sequence']);
      const read = sequence <= numberOf(me['readThrough']);
      const isDelivered = read || sequence <= numberOf(me['deliveredThrough']);
      const status: Status = read ? 'read' : isDelivered ? 'delivered' : 'sent';
      return messageColumns(message, conversation, { status, read, callerId });
    }
    const status = await this.#statusOfOwn(message, conversation, context);
    return messageColumns(message, conversation, { status, read: status === 'read', callerId });
  }

  /**
   * In a direct conversation, the status comes from the peer's markers. In groups, and until the peer has received the
   * message, it comes from the message's receipts.
   */
  async #statusOfOwn(message: Json, conversation: Json, context: Context): Promise<Status> {
    const sequence = numberOf(message['sequence']);
    if (sequence <= numberOf(conversation['peerReadThrough'])) return 'read';
    if (sequence <= numberOf(conversation['peerDeliveredThrough'])) return 'delivered';
    const { conversationId } = conversation;
    const request = { conversationId, sequence };
    const { json } = await this.#calls.call('Messages.ListReceipts', request, context);
    const counts = objectOf(json['counts']);
    const of = numberOf(counts['of']);
    if (of > 0 && numberOf(counts['read']) >= of) return 'read';
    if (of > 0 && numberOf(counts['delivered']) >= of) return 'delivered';
    return numberOf(counts['queued']) > 0 ? 'stored' : 'sent';
  }
}

function messageOf(fields: Fields): Fields {
  const type = oneOf(textField(fields, 'message_type'), MESSAGE_TYPES, 'message_type');
  const content = textField(fields, 'content');
  const mediaId = textField(fields, 'media_id');
  if (type !== 'text' && mediaId === '') throw badField('media_id', 'is required');
  if (type === 'text' && mediaId !== '')
    throw badField('media_id', 'requires the message_type media or document');
  return content === '' ? {} : { text: { body: content } };
}

function isOthers(message: Json, context: Context): boolean {
  // Hidden requests that users send to a bot are stored in the bot's notes to self, and are returned as messages from
  // those users.
  return message['senderUserId'] !== callerOf(context).userId || eventOf(message) !== undefined;
}

/**
 * Excludes deleted messages and rows that only record group changes or key changes, because they would look like empty
 * messages.
 */
function isWritten(message: Json): boolean {
  if (message['deleted'] === true) return false;
  const content = objectOf(message['content']);
  if ('sealed' in content) return objectOf(content['sealed'])['countable'] === true;
  return !['created', 'member', 'update'].some((kind) => kind in content);
}

function unreadOf(conversation: Json): number {
  return numberOf(objectOf(conversation['me'])['unreadCount']);
}

function limitOf(fields: Fields, fallback: number): number {
  const limit = countField(fields, 'limit');
  return limit === 0 ? fallback : Math.min(limit, LIMIT_MAX);
}

interface Mark {
  readonly conversationId: string;
  readonly sequence: number;
}

/** An ack contains the epoch, then a 16-byte ID and an 8-byte sequence for each conversation. */
const EPOCH_BYTES = 8;
const MARK_BYTES = 24;

function encodeAck(marks: readonly Mark[], epoch: number): string {
  if (marks.length === 0) return '';
  const out = new ByteWriter(EPOCH_BYTES + marks.length * MARK_BYTES);
  out.u53(epoch);
  for (const { conversationId, sequence } of marks)
    out.raw(parseId('cnv', conversationId, 'ack')).u53(sequence);
  return base64Url(out.finish());
}

/** Returns an empty list for an ack issued before a restore, because its sequences may now refer to other messages. */
function decodeAck(ack: string, epoch: number): readonly Mark[] {
  const refused = new ParleyError('BAD_CURSOR', 'ack was not issued by this server', {
    field: 'ack',
  });
  const bytes = fromBase64Url(ack);
  const markBytes = (bytes?.length ?? 0) - EPOCH_BYTES;
  const isWhole = markBytes > 0 && markBytes % MARK_BYTES === 0;
  if (bytes === undefined || !isWhole || markBytes > ACK_CONVERSATIONS_MAX * MARK_BYTES)
    throw refused;
  const input = new ByteReader(bytes);
  const of = input.u53();
  const marks: Mark[] = [];
  while (input.remaining > 0) {
    const mark = { conversationId: encodeId('cnv', input.raw(16)), sequence: input.u53() };
    if (!Number.isSafeInteger(mark.sequence)) throw refused;
    marks.push(mark);
  }
  return of === epoch ? marks : [];
}
