/** Implements Link.Tail, which locates the rows that a search must read because they are not indexed yet. */
import { RowView } from '../../core/commands/row.ts';
import type { Plain } from '../../proto/codec.ts';
import type {
  TailAnswer,
  TailQuery,
  TailRows,
} from '../../proto/gen/parley/broker/v1/search_link_pb.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import { unknownConversationError } from './access.ts';
import { PAGE_BYTES_MAX, readRow } from './message-reads.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { toSearchable } from './scan-reads.ts';

/** Reactions and deletions count too. */
const CHANGES_MAX = 256;

export async function readTail(
  context: ReadContext,
  { conversation, through, changesThrough, rowsMax, mayPreview }: Plain<TailQuery>,
): Promise<ReadResult<TailAnswer>> {
  const { reads } = context;
  const index = await reads.readIndex(reads.getShard(conversation));
  const view = await reads.loadConversation(conversation);
  if (view === undefined) throw unknownConversationError();
  const readable = toSearchable(context, { raw: conversation, view, index }, mayPreview);
  const { raw, head } = readable;
  const last = view.keys === undefined ? head : Math.min(head, view.encryptedFrom);
  if (last < readable.first || Math.min(through, changesThrough) >= head)
    return { response: {}, index };
  const firstUnindexed = Math.max(through + 1, readable.first);
  const first = Math.max(firstUnindexed, last - rowsMax + 1);
  const earlier = { above: changesThrough, through: Math.min(first - 1, last) };
  const [changed, oldest, newest] = await Promise.all([
    first > readable.first
      ? reads.changed(raw, { ...earlier, limit: CHANGES_MAX, bytesMax: PAGE_BYTES_MAX })
      : { rows: [], isWhole: true },
    ...(first > last ? [] : [first, last]).map((sequence) => readRow(reads, raw, sequence)),
  ]);
  const ranges = changed.rows
    .filter((row) => row.sequence >= readable.first && isEdited(row))
    .map((row) => toRange(row, row));
  if (oldest !== undefined && newest !== undefined) ranges.push(toRange(oldest, newest));
  return { response: { ranges, incomplete: first > firstUnindexed || !changed.isWhole }, index };
}

function isEdited({ overlay }: CurrentRow): boolean {
  if (overlay.length === 0) return false;
  const { editTimeMs, deleted } = decodeOverlay(overlay);
  return editTimeMs > 0 && !deleted;
}

/** Timestamps can decrease after a clock correction. */
function toRange(first: CurrentRow, last: CurrentRow): Plain<TailRows> {
  const times = [first, last].map(({ row }) => new RowView(row).timeMs);
  return {
    first: first.sequence,
    last: last.sequence,
    firstTimeMs: Math.min(...times),
    lastTimeMs: Math.max(...times),
  };
}
