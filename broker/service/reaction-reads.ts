/** Implements Messages.ListReactions, which lists the users who reacted to a message along with their reactions. */
import { ByteReader, ByteWriter } from '../../core/bytes.ts';
import { encodeId } from '../../core/ids.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  ListReactionsRequest,
  ListReactionsResponse,
} from '../../proto/gen/parley/client/v1/messages_pb.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import { listReactors } from '../conversation/reactions.ts';
import { unknownConversationError, openReadable } from './access.ts';
import type { ReadContext, ReadResult, Reads } from './read-context.ts';
import { readMessage, clampPageSize } from './message-reads.ts';
import { decodePageToken, encodePageToken } from '../../core/paging/page-token.ts';

/** The page cursor is the slot number of the next member. */
const PLACE_BYTES = 4;

export const REACTION_READS = {
  'Messages.ListReactions': listReactions,
} satisfies Partial<Reads>;

async function listReactions(
  context: ReadContext,
  request: Plain<ListReactionsRequest>,
): Promise<ReadResult<ListReactionsResponse>> {
  const readable = await openReadable(context, request.conversationId);
  if (readable === undefined) throw unknownConversationError();
  const { sequence, emoji, pageToken } = request;
  const question = ['reactions', context.caller.user, readable.raw, sequence, emoji] as const;
  const from =
    pageToken === '' ? 0 : new ByteReader(decodePageToken(pageToken, question, PLACE_BYTES)).u32();
  const current = await readMessage(context.reads, readable, sequence);
  const limit = clampPageSize(request.pageSize);
  const { rest } = decodeOverlay(current.overlay);
  const found = listReactors(rest, { from, limit: limit + 1, emoji });
  const next = found[limit];
  // Fetch the view again, because the await above invalidated it.
  const view = await context.reads.loadConversation(readable.raw);
  if (view === undefined) throw unknownConversationError();
  return {
    response: {
      reactors: found.slice(0, limit).map(({ slot, emojis }) => ({
        userId: encodeId('usr', view.getUserAt(slot)),
        emojis: [...emojis],
      })),
      nextPageToken:
        next === undefined
          ? ''
          : encodePageToken(question, new ByteWriter(PLACE_BYTES).u32(next.slot).finish()),
    },
    index: readable.index,
  };
}
