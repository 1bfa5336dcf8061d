/** Counts a conversation's messages by reading its rows. The broker's own count omits imported messages and thread replies. */
import type { Clock } from '../core/clock.ts';
import { encodeId } from '../core/ids.ts';
import type { ConversationPages } from '../platform/broker-client/broker-queries.ts';

const PAGE = 200;
const ROWS_MAX = 20_000;
const MS_MAX = 2_000;

interface CountedRange {
  readonly first: number;
  readonly head: number;
  readonly epoch: number;
  /** Lowers ROWS_MAX, unless it is 0. */
  readonly countLimit: number;
}

/** Reads the rows from `first` to `head`. A long conversation gets a partial count. */
export async function countMessages(
  { pages, clock }: { readonly pages: ConversationPages; readonly clock: Clock },
  raw: Uint8Array,
  { first, head, epoch, countLimit }: CountedRange,
): Promise<{ readonly messageCount: number; readonly messageCountPartial: boolean }> {
  const conversationId = encodeId('cnv', raw);
  const untilMs = clock.monotonicMs() + MS_MAX;
  const rowsMax = countLimit > 0 ? Math.min(countLimit, ROWS_MAX) : ROWS_MAX;
  let messageCount = 0;
  let sequence = Math.max(0, first - 1);
  while (sequence < head && sequence - first < rowsMax && clock.monotonicMs() < untilMs) {
    const cursor = { epoch, sequence };
    const { rows } = await pages.rows(raw, { conversationId, cursor, limit: PAGE });
    messageCount += rows.filter(({ body }) => body?.message ?? body?.sealed?.countable).length;
    sequence = rows.at(-1)?.sequence ?? head;
  }
  return { messageCount, messageCountPartial: sequence < head };
}
