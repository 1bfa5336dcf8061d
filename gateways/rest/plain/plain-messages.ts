/** Message endpoints for the plain API: sending, history, fetching new messages, and listing conversations. */
import { ByteReader, ByteWriter } from '../../../core/bytes.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeId, messageSequence, parseId } from '../../../core/ids.ts';
import { ignoreQuarantined } from '../../../core/quarantine-error.ts';
import { MARKERS_PER_REPORT_MAX } from '../../../api/validation/limits.ts';
import { badField, oneOf } from '../../../api/validation/field-errors.ts';
import type { GatewayContext } from '../../../api/methods/contract.ts';
import { toBase64Url, fromBase64Url } from '../../../api/sync/sync-token.ts';
import type { HttpHeaders } from '../../http/exchange.ts';
import { requireCaller } from '../../../api/runtime/unary-calls.ts';
import type { JsonCalls } from '../calls.ts';
import type { Fields } from '../request-input.ts';
import {
  toConversationColumns,
  getBotEvent,
  asList,
  toMessageColumns,
  asNumber,
  asObject,
  toRfc3339,
  asString,
  type Json,
  type DeliveryStatus,
} from './columns.ts';
import { pageByLastMessage } from './conversation-pages.ts';
import {
  readCountField,
  hasField,
  requireField,
  assertKnownFields,
  TARGET_FIELDS,
  findTarget,
  readTextField,
} from './fields.ts';
import { MESSAGE_TYPES, FILTERS } from './plain-rules.ts';
import { decodeHistoryToken, encodeHistoryToken, type HistoryPosition } from './history-token.ts';
import type { CallerContext } from '../../../api/methods/caller.ts';

export interface PlainResponse {
  readonly status: number;
  readonly json: Json;
  readonly headers?: HttpHeaders;
}

interface Context extends CallerContext {
  readonly key: string;
}

interface HistoryRange {
  /** 0 reads to the head. */
  readonly before: number;
  readonly limit: number;
  readonly from: HistoryPosition | undefined;
}

interface HistoryPage {
  readonly messages: readonly Json[];
  /** Undefined on the last page. */
  readonly next: HistoryPosition | undefined;
}

const HISTORY_DEFAULT = 50;
const INCOMING_DEFAULT = 100;
const LIMIT_MAX = 200;
// Limitation: only this many of the newest conversations are searched for unread or undelivered
// messages.
const CONVERSATIONS_MAX = 10_000;
/**
 * The maximum number of conversations in one `ack`, which has to fit in a URL. Any remaining conversations are returned
 * by the next call.
 */
const ACK_CONVERSATIONS_MAX = 100;
/** The maximum number of pages to scan per conversation when looking for other users' messages. The next call continues from there. */
const OWN_PAGES_MAX = 20;
/** The maximum number of concurrent receipt lookups for the caller's group messages. */
const RECEIPTS_TOGETHER = 16;

export class PlainMessages {
  readonly #calls: JsonCalls;
  readonly #context: GatewayContext;

  constructor(calls: JsonCalls, context: GatewayContext) {
    this.#calls = calls;
    this.#context = context;
  }

  async send(fields: Fields, context: Context): Promise<PlainResponse> {
    const caller = requireCaller(context);
    const sender = readTextField(fields, 'sender_id');
    if (sender !== '' && sender !== caller.userId)
      throw new ParleyError('SENDER_MISMATCH', 'sender_id is not the signed-in user', {});
    const to = findTarget(fields);
    if (to === '') throw badField('receiver_id', 'or group_id is required');
    const request = {
      to,
      clientMessageId: context.key,
      body: { message: await this.#buildMessage(fields, context) },
    };
    const { json, replayed } = await this.#calls.call('Messages.Send', request, context);
    return {
      status: 201,
      json: {
        message_id: json['messageId'],
        conversation_id: json['conversationId'],
        sequence: json['sequence'],
        status: asNumber(json['queued']) > 0 ? 'stored' : 'sent',
        created_at: toRfc3339(json['timeMs']),
      },
      ...(replayed ? { headers: { 'idempotent-replayed': 'true' } } : {}),
    };
  }

  async #buildMessage(fields: Fields, context: Context): Promise<Fields> {
    const message = parseMessage(fields);
    const mediaId = readTextField(fields, 'media_id');
    if (mediaId === '') return message;
    // Copy the file's metadata into the message, because that is what clients display.
    const { json } = await this.#calls.call('Media.Get', { mediaId }, context);
    const { name, mimeType, sizeBytes } = json;
    return { ...message, attachments: [{ mediaId, name, mimeType, sizeBytes }] };
  }

  /** Returns one conversation's messages, or all unread messages if no conversation is given. */
  async listHistory(fields: Fields, context: Context): Promise<PlainResponse> {
    if (hasField(fields, 'message_id')) return this.#getMessage(fields, context);
    const filter = oneOf(readTextField(fields, 'filter'), FILTERS, 'filter');
    const limit = parseLimit(fields, HISTORY_DEFAULT);
    const before = readCountField(fields, 'before');
    const place = findTarget(fields);
    const scope = ['plain history', requireCaller(context).userId, place, filter];
    const range = {
      before,
      limit,
      from: decodeHistoryToken(scope, readTextField(fields, 'page_token')),
    };
    const respond = ({ messages, next }: HistoryPage, unread: number): PlainResponse => ({
      status: 200,
      json: { messages, unread_count: unread, next_page_token: encodeHistoryToken(scope, next) },
    });
    if (place === '') {
      const page = await this.#listAllUnread(range, context);
      return respond(page, page.unread);
    }
    const conversation = await this.#getConversation(place, context);
    const page = await (filter === 'unread'
      ? this.#listUnread(conversation, range, context)
      : this.#listOlder(conversation, range, context));
    const messages = await this.#toRows(page.messages, conversation, context);
    return respond({ ...page, messages }, getUnreadCount(conversation));
  }

  async #listOlder(
    conversation: Json,
    range: HistoryRange,
    context: Context,
  ): Promise<HistoryPage> {
    const { limit } = range;
    const before = range.from?.sequence ?? range.before;
    const found = await this.#listMessages(
      conversation,
      before === 0 ? { limit } : { before, limit },
      context,
    );
    const sequence = asNumber(found[0]?.['sequence']);
    const hasMore = found.length === limit && sequence > 1;
    return {
      messages: found.filter(isVisibleMessage),
      next: hasMore ? toPosition(conversation, sequence) : undefined,
    };
  }

  /** Returns the message with this ID. The ID contains the sequence number, but the conversation must be specified separately. */
  async #getMessage(fields: Fields, context: Context): Promise<PlainResponse> {
    assertKnownFields(fields, [...TARGET_FIELDS, 'message_id']);
    const place = findTarget(fields);
    if (place === '') throw badField('conversation_id', 'is required');
    const messageId = requireField(fields, 'message_id');
    const sequence = messageSequence(parseId('msg', messageId, 'message_id'));
    const conversation = await this.#getConversation(place, context);
    const { conversationId } = conversation;
    const request = { conversationId, sequence };
    const { json } = await this.#calls.call('Messages.List', request, context);
    const found = asList(json['messages']).filter(
      (message) => message['messageId'] === messageId && isVisibleMessage(message),
    );
    if (found.length === 0) throw new ParleyError('MESSAGE_UNKNOWN', 'message not found');
    const messages = await this.#toRows(found, conversation, context);
    return {
      status: 200,
      json: { messages, unread_count: getUnreadCount(conversation), next_page_token: null },
    };
  }

  /**
   * Returns the messages that have not been delivered to this user yet. They count as delivered once the client sends
   * `ack` back.
   */
  async listIncoming(fields: Fields, context: Context): Promise<PlainResponse> {
    const ack = readTextField(fields, 'ack');
    const epoch = this.#context.epoch();
    if (ack !== '') await this.#markDelivered(decodeAck(ack, epoch), context);
    const limit = parseLimit(fields, INCOMING_DEFAULT);
    const messages: Json[] = [];
    const through: Marker[] = [];
    const passed: Marker[] = [];
    for await (const conversation of this.#iterateConversations(context)) {
      const left = limit - messages.length;
      if (left <= 0 || through.length >= ACK_CONVERSATIONS_MAX) break;
      const after = asNumber(asObject(conversation['me'])['deliveredThrough']);
      if (asNumber(conversation['head']) <= after) continue;
      const found = await this.#listFromOthers(conversation, { after, limit: left }, context).catch(
        ignoreQuarantined,
      );
      if (found === undefined) continue;
      messages.push(...(await this.#toRows(found.messages, conversation, context)));
      const mark = {
        conversationId: asString(conversation['conversationId']),
        sequence: found.through,
      };
      (found.messages.length > 0 ? through : passed).push(mark);
    }
    // These conversations did not have any messages to deliver. Advance their markers now so that later calls do not
    // read them again.
    await this.#markDelivered(passed, context);
    return { status: 200, json: { messages, ack: encodeAck(through, epoch) } };
  }

  async conversations(fields: Fields, context: Context): Promise<PlainResponse> {
    const caller = requireCaller(context);
    const request = {
      pageSize: readCountField(fields, 'limit'),
      pageToken: readTextField(fields, 'page_token'),
    };
    const { conversations, nextPageToken } = await pageByLastMessage(
      request,
      async (page) => (await this.#calls.call('Sync.ListConversations', { ...page }, context)).json,
    );
    return {
      status: 200,
      json: {
        conversations: conversations.map((one) => toConversationColumns(one, caller.userId)),
        next_page_token: nextPageToken || null,
      },
    };
  }

  async #listAllUnread(
    { limit, from }: HistoryRange,
    context: Context,
  ): Promise<HistoryPage & { readonly unread: number }> {
    const messages: Json[] = [];
    let unread = 0;
    let next: HistoryPosition | undefined;
    let hasStarted = from === undefined;
    for await (const conversation of this.#iterateConversations(context)) {
      const isStart = conversation['conversationId'] === from?.conversationId;
      hasStarted ||= isStart;
      const count = getUnreadCount(conversation);
      unread += count;
      if (count === 0 || !hasStarted || next !== undefined) continue;
      const range = { before: 0, limit: limit - messages.length, from: isStart ? from : undefined };
      const found = await this.#listUnread(conversation, range, context).catch(ignoreQuarantined);
      if (found === undefined) continue;
      messages.push(...(await this.#toRows(found.messages, conversation, context)));
      next = found.next;
    }
    if (!hasStarted)
      throw new ParleyError(
        'BAD_PAGE_TOKEN',
        'your conversations have changed: start again without page_token',
        { field: 'page_token' },
      );
    return { messages, next, unread };
  }

  async #getConversation(conversationId: string, context: Context): Promise<Json> {
    return (await this.#calls.call('Conversations.Get', { conversationId }, context)).json;
  }

  /** Returns other users' messages after the user's read marker, oldest first. */
  async #listUnread(
    conversation: Json,
    range: HistoryRange,
    context: Context,
  ): Promise<HistoryPage> {
    const head = asNumber(conversation['head']);
    const end = range.before === 0 ? head : Math.min(head, range.before - 1);
    const unread: Json[] = [];
    let after = Math.max(
      asNumber(asObject(conversation['me'])['readThrough']),
      range.from?.sequence ?? 0,
    );
    // A user's own messages do not move the read marker, so we may have to skip several pages of them.
    for (let page = 0; page < OWN_PAGES_MAX && after < end; page++) {
      if (unread.length >= range.limit) break;
      const limit = page === 0 ? range.limit : LIMIT_MAX;
      const found = await this.#scanAfter(conversation, { after, limit }, context);
      unread.push(...found.messages.filter(({ sequence }) => asNumber(sequence) <= end));
      after = found.through;
    }
    const messages = unread.slice(0, range.limit);
    if (messages.length < unread.length) after = asNumber(messages.at(-1)?.['sequence']);
    return { messages, next: after < end ? toPosition(conversation, after) : undefined };
  }

  /** Like `#scanAfter`, but skips pages that have no messages from other users. */
  async #listFromOthers(
    conversation: Json,
    range: { readonly after: number; readonly limit: number },
    context: Context,
  ): Promise<{ readonly messages: readonly Json[]; readonly through: number }> {
    let found = await this.#scanAfter(conversation, range, context);
    for (let page = 1; page < OWN_PAGES_MAX; page++) {
      if (found.messages.length > 0 || found.through >= asNumber(conversation['head'])) break;
      const next = { after: found.through, limit: LIMIT_MAX };
      found = await this.#scanAfter(conversation, next, context);
    }
    if (found.messages.length <= range.limit) return found;
    const messages = found.messages.slice(0, range.limit);
    return { messages, through: asNumber(messages.at(-1)?.['sequence']) };
  }

  /** Returns other users' messages after the given sequence number, oldest first, along with the last sequence number scanned. */
  async #scanAfter(
    conversation: Json,
    range: { readonly after: number; readonly limit: number },
    context: Context,
  ): Promise<{ readonly messages: readonly Json[]; readonly through: number }> {
    const { after, limit } = range;
    const found = await this.#listMessages(conversation, { after, limit }, context);
    return {
      messages: found.filter(
        (message) => isFromOtherUser(message, context) && isVisibleMessage(message),
      ),
      // The user's own messages and control rows are not delivered, but count as scanned.
      through: asNumber(found.length < limit ? conversation['head'] : found.at(-1)?.['sequence']),
    };
  }

  async #listMessages(
    conversation: Json,
    range: { readonly after?: number; readonly before?: number; readonly limit: number },
    context: Context,
  ): Promise<readonly Json[]> {
    const { conversationId } = conversation;
    // A direct conversation that has never been used does not have any messages.
    if (asNumber(conversation['head']) === 0) return [];
    let messages: readonly Json[] = [];
    // Callers take a short result for the end, so read the rest of a page that the size limit cut.
    for (let isCut = true; isCut && messages.length < range.limit;) {
      const limit = range.limit - messages.length;
      const isUpwards = range.after !== undefined;
      const edge = asNumber(messages.at(isUpwards ? -1 : 0)?.['sequence']);
      const next = isUpwards ? { after: edge, limit } : { before: edge, limit };
      const request = { conversationId, ...(edge === 0 ? range : next) };
      const { json } = await this.#calls.call('Messages.List', request, context);
      const found = asList(json['messages']);
      messages = isUpwards ? [...messages, ...found] : [...found, ...messages];
      isCut = json['cut'] === true && found.length > 0;
    }
    return messages;
  }

  /** Yields all conversations that have messages, newest first, fetching them page by page. */
  async *#iterateConversations(context: Context): AsyncGenerator<Json> {
    let pageToken = '';
    for (let seen = 0; seen < CONVERSATIONS_MAX; seen += LIMIT_MAX) {
      const request = { pageSize: LIMIT_MAX, pageToken };
      const { json } = await this.#calls.call('Sync.ListConversations', request, context);
      yield* asList(json['conversations']);
      pageToken = asString(json['nextPageToken']);
      if (pageToken === '') return;
    }
  }

  async #markDelivered(marks: readonly Marker[], context: Context): Promise<void> {
    const epoch = this.#context.epoch();
    for (let at = 0; at < marks.length; at += MARKERS_PER_REPORT_MAX) {
      const some = marks.slice(at, at + MARKERS_PER_REPORT_MAX);
      const delivered = some.map((mark) => ({ ...mark, epoch }));
      await this.#calls.call('Messages.Report', { delivered }, context);
    }
  }

  async #toRows(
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
            .map((message) => this.#toRow(message, conversation, context)),
        )),
      );
    return columns;
  }

  async #toRow(message: Json, conversation: Json, context: Context): Promise<Json> {
    const callerId = requireCaller(context).userId;
    if (isFromOtherUser(message, context)) {
      const me = asObject(conversation['me']);
      const sequence = asNumber(message['sequence']);
      const read = sequence <= asNumber(me['readThrough']);
      const isDelivered = read || sequence <= asNumber(me['deliveredThrough']);
      const status: DeliveryStatus = read ? 'read' : isDelivered ? 'delivered' : 'sent';
      return toMessageColumns(message, conversation, { status, read, callerId });
    }
    const status = await this.#getDeliveryStatus(message, conversation, context);
    return toMessageColumns(message, conversation, { status, read: status === 'read', callerId });
  }

  /**
   * In a direct conversation, the status is derived from the peer's markers. In a group, or if the peer has not
   * received the message yet, it is derived from the message's receipts.
   */
  async #getDeliveryStatus(
    message: Json,
    conversation: Json,
    context: Context,
  ): Promise<DeliveryStatus> {
    const sequence = asNumber(message['sequence']);
    if (sequence <= asNumber(conversation['peerReadThrough'])) return 'read';
    if (sequence <= asNumber(conversation['peerDeliveredThrough'])) return 'delivered';
    const { conversationId } = conversation;
    const request = { conversationId, sequence };
    const { json } = await this.#calls.call('Messages.ListReceipts', request, context);
    const counts = asObject(json['counts']);
    const of = asNumber(counts['of']);
    if (of > 0 && asNumber(counts['read']) >= of) return 'read';
    if (of > 0 && asNumber(counts['delivered']) >= of) return 'delivered';
    return asNumber(counts['queued']) > 0 ? 'stored' : 'sent';
  }
}

function parseMessage(fields: Fields): Fields {
  const type = oneOf(readTextField(fields, 'message_type'), MESSAGE_TYPES, 'message_type');
  const content = readTextField(fields, 'content');
  const mediaId = readTextField(fields, 'media_id');
  if (type !== 'text' && mediaId === '') throw badField('media_id', 'is required');
  if (type === 'text' && mediaId !== '')
    throw badField('media_id', 'requires the message_type media or document');
  return content === '' ? {} : { text: { body: content } };
}

function isFromOtherUser(message: Json, context: Context): boolean {
  // Hidden requests that users send to a bot are stored in the bot's note-to-self conversation, and are returned as
  // messages from those users.
  return (
    message['senderUserId'] !== requireCaller(context).userId || getBotEvent(message) !== undefined
  );
}

/**
 * Excludes deleted messages and rows that only record group changes or key changes, because they would look like empty
 * messages.
 */
function isVisibleMessage(message: Json): boolean {
  if (message['deleted'] === true) return false;
  const content = asObject(message['content']);
  if ('sealed' in content) return asObject(content['sealed'])['countable'] === true;
  return !['created', 'member', 'update'].some((kind) => kind in content);
}

function toPosition(conversation: Json, sequence: number): HistoryPosition {
  return { conversationId: asString(conversation['conversationId']), sequence };
}

function getUnreadCount(conversation: Json): number {
  return asNumber(asObject(conversation['me'])['unreadCount']);
}

function parseLimit(fields: Fields, fallback: number): number {
  const limit = readCountField(fields, 'limit');
  return limit === 0 ? fallback : Math.min(limit, LIMIT_MAX);
}

interface Marker {
  readonly conversationId: string;
  readonly sequence: number;
}

/** An ack contains the epoch, followed by a 16-byte ID and an 8-byte sequence number for each conversation. */
const EPOCH_BYTES = 8;
const MARK_BYTES = 24;

function encodeAck(marks: readonly Marker[], epoch: number): string {
  if (marks.length === 0) return '';
  const out = new ByteWriter(EPOCH_BYTES + marks.length * MARK_BYTES);
  out.u53(epoch);
  for (const { conversationId, sequence } of marks)
    out.raw(parseId('cnv', conversationId, 'ack')).u53(sequence);
  return toBase64Url(out.finish());
}

/**
 * Returns an empty list if the ack was issued before a restore, because its sequence numbers may now refer to different
 * messages.
 */
function decodeAck(ack: string, epoch: number): readonly Marker[] {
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
  const marks: Marker[] = [];
  while (input.remaining > 0) {
    const mark = { conversationId: encodeId('cnv', input.raw(16)), sequence: input.u53() };
    if (!Number.isSafeInteger(mark.sequence)) throw refused;
    marks.push(mark);
  }
  return of === epoch ? marks : [];
}
