/** Implements Messages.ListReactions and Link.Reactors, which list the users who reacted to a message along with their reactions. */
import { ByteReader, ByteWriter } from '../../core/bytes.ts';
import { encodeId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  ReactorsAnswer,
  ReactorsQuery,
} from '../../proto/gen/parley/broker/v1/privacy_link_pb.ts';
import type {
  ListReactionsRequest,
  ListReactionsResponse,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import { listReactors } from '../conversation/reactions.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import { unknownConversationError, openReadable, type ReadableConversation } from './access.ts';
import type { ReadContext, ReadResult, Reads } from './read-context.ts';
import { readMessage, clampPageSize, PAGE_MAX, ROWS_AT_ONCE } from './message-reads.ts';
import { decodePageToken, encodePageToken } from '../../core/paging/page-token.ts';

/** The page cursor is the slot number of the next member. */
const PLACE_BYTES = 4;
const BATCH_REACTIONS_MAX = 4096;

export const REACTION_READS = {
  'Messages.ListReactions': listReactions,
  'Link.Reactors': listFirstPages,
} satisfies Partial<Reads>;

async function listReactions(
  context: ReadContext,
  request: Plain<ListReactionsRequest>,
): Promise<ReadResult<ListReactionsResponse>> {
  const readable = await openReadable(context, request.conversationId);
  if (readable === undefined) throw unknownConversationError();
  return { response: await readReactorPage(context, readable, request), index: readable.index };
}

async function listFirstPages(
  context: ReadContext,
  { conversationId, sequences }: Plain<ReactorsQuery>,
): Promise<ReadResult<ReactorsAnswer>> {
  const readable = await openReadable(context, conversationId);
  if (readable === undefined) throw unknownConversationError();
  const pages: Plain<ListReactionsResponse>[] = [];
  let reactions = 0;
  let loaded: readonly CurrentRow[] = [];
  const wanted = sequences.slice(0, PAGE_MAX);
  for (const sequence of wanted) {
    if (!loaded.some((row) => row.sequence === sequence)) {
      const through = Math.max(...wanted.filter((each) => each < sequence + ROWS_AT_ONCE));
      const range = { from: sequence, through, limit: ROWS_AT_ONCE, newest: false };
      loaded = await context.reads.readRows(readable.raw, range);
    }
    const request = { sequence, emoji: '', pageSize: PAGE_MAX, pageToken: '' };
    const page = await readReactorPage(context, readable, request, loaded);
    pages.push(page);
    for (const { emojis } of page.reactors) reactions += emojis.length;
    if (reactions >= BATCH_REACTIONS_MAX) break;
  }
  return { response: { pages }, index: readable.index };
}

async function readReactorPage(
  context: ReadContext,
  readable: ReadableConversation,
  request: Omit<Plain<ListReactionsRequest>, 'conversationId'>,
  loaded: readonly CurrentRow[] = [],
): Promise<Plain<ListReactionsResponse>> {
  const { sequence, emoji, pageToken } = request;
  const question = ['reactions', context.caller.user, readable.raw, sequence, emoji] as const;
  const from =
    pageToken === '' ? 0 : new ByteReader(decodePageToken(pageToken, question, PLACE_BYTES)).u32();
  const current = await readMessage(context.reads, readable, sequence, loaded);
  const limit = clampPageSize(request.pageSize);
  const { rest } = decodeOverlay(current.overlay);
  const found = listReactors(rest, { from, limit: limit + 1, emoji });
  const next = found[limit];
  // Fetch the view again, because the await above invalidated it.
  const view = await context.reads.loadConversation(readable.raw);
  if (view === undefined) throw unknownConversationError();
  return {
    reactors: found.slice(0, limit).map(({ slot, emojis }) => ({
      userId: encodeId('usr', view.getUserAt(slot)),
      emojis: [...emojis],
    })),
    nextPageToken:
      next === undefined
        ? ''
        : encodePageToken(question, new ByteWriter(PLACE_BYTES).u32(next.slot).finish()),
  };
}
