/** Reads messages, and splits history, threads and unread counts into pages. */
import { decodePageToken, encodePageToken } from '../../../core/paging/page-token.ts';
import { ByteReader, ByteWriter, compareBytes } from '../../../core/bytes.ts';
import { encodeId, ID_BYTES } from '../../../core/ids.ts';
import { toParleyError } from '../../../core/errors.ts';
import { badField } from '../../../api/validation/field-errors.ts';
import { PAGE_MAX } from '../../../api/validation/limits.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { UnreadConversation } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type * as pb from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type { Message } from '../../../proto/gen/parley/v1/types_pb.ts';
import type { ConversationStore } from './conversation-store.ts';

type Scope = Parameters<typeof encodePageToken>[0];
type Unread = Plain<UnreadConversation>;
type UnreadPosition = Pick<Unread, 'updateTimeMs' | 'conversation'>;

const HISTORY_PAGE_DEFAULT = 50;
const UNREAD_PAGE_MAX = 1000;
const SEQUENCE_BYTES = 6;
const UNREAD_POSITION_BYTES = 8 + ID_BYTES;

export async function readHistoryPage(
  store: ConversationStore,
  conversation: Uint8Array,
  request: Omit<Plain<pb.ListMessagesRequest>, 'conversation'>,
): Promise<Omit<Plain<pb.ListMessagesResponse>, 'users'>> {
  const direction = request.after === undefined ? 'before' : 'after';
  const scope = ['history', conversation, direction];
  const start = decodeSequence(request.pageToken, scope) ?? request[direction];
  const limit = parseLimit(request.limit);
  const query = { conversationId: encodeId('cnv', conversation), [direction]: start, limit };
  const { messages, first, head, cut } = await store.query('Messages.List', conversation, query);
  const end = direction === 'after' ? head : first;
  const reached = messages.at(direction === 'after' ? -1 : 0)?.sequence ?? end;
  if (reached === end || (!cut && messages.length < limit))
    return { messages, head, nextPageToken: '' };
  return { messages, head, nextPageToken: encodeSequence(reached, scope) };
}

export async function readThreadPage(
  store: ConversationStore,
  conversation: Uint8Array,
  request: Plain<pb.GetThreadRequest>,
): Promise<Omit<Plain<pb.GetThreadResponse>, 'users'>> {
  const scope = ['thread', conversation, String(request.root)];
  const { root, replies, hasNewer } = await store.query('Threads.Get', conversation, {
    conversationId: encodeId('cnv', conversation),
    root: request.root,
    after: decodeSequence(request.pageToken, scope) ?? request.root,
    limit: parseLimit(request.limit),
  });
  const last = replies.at(-1);
  return {
    root,
    replies,
    nextPageToken: hasNewer && last ? encodeSequence(last.sequence, scope) : '',
  };
}

export async function findMessage(
  store: ConversationStore,
  conversation: Uint8Array,
  sequence: number,
): Promise<Plain<Message> | undefined> {
  try {
    const request = { conversationId: encodeId('cnv', conversation), sequence };
    return (await store.query('Messages.List', conversation, request)).messages[0];
  } catch (thrown) {
    if (toParleyError(thrown).reason === 'MESSAGE_UNKNOWN') return undefined;
    throw thrown;
  }
}

function parseLimit(limit: number): number {
  if (limit < 0 || limit > PAGE_MAX) throw badField('limit', `must be from 1 to ${PAGE_MAX}`);
  return limit || HISTORY_PAGE_DEFAULT;
}

function encodeSequence(sequence: number, scope: Scope): string {
  const position = Buffer.alloc(SEQUENCE_BYTES);
  position.writeUIntLE(sequence, 0, SEQUENCE_BYTES);
  return encodePageToken(scope, position);
}

function decodeSequence(pageToken: string, scope: Scope): number | undefined {
  if (pageToken === '') return undefined;
  const position = Buffer.from(decodePageToken(pageToken, scope, SEQUENCE_BYTES));
  return position.readUIntLE(0, SEQUENCE_BYTES);
}

export function selectUnreadPage(
  unread: readonly Unread[],
  user: Uint8Array,
  { pageSize, pageToken }: Plain<pb.GetUnreadCountsRequest>,
): { readonly page: readonly Unread[]; readonly nextPageToken: string } {
  const scope = ['unread', user];
  let rest = unread.toSorted(compareNewestFirst);
  if (pageToken !== '') {
    const input = new ByteReader(decodePageToken(pageToken, scope, UNREAD_POSITION_BYTES));
    const reached = { updateTimeMs: input.u53(), conversation: input.raw(ID_BYTES) };
    rest = rest.filter((entry) => compareNewestFirst(entry, reached) > 0);
  }
  const page = rest.slice(0, pageSize > 0 ? Math.min(pageSize, UNREAD_PAGE_MAX) : UNREAD_PAGE_MAX);
  const last = page.at(-1);
  if (last === undefined || page.length === rest.length) return { page, nextPageToken: '' };
  const position = new ByteWriter(UNREAD_POSITION_BYTES)
    .u53(last.updateTimeMs)
    .raw(last.conversation);
  return { page, nextPageToken: encodePageToken(scope, position.finish()) };
}

function compareNewestFirst(a: UnreadPosition, b: UnreadPosition): number {
  return b.updateTimeMs - a.updateTimeMs || compareBytes(a.conversation, b.conversation);
}
