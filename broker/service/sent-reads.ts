/** Implements Link.Sent, which finds one user's messages without rendering those of the other members. */
import { sameBytes } from '../../core/bytes.ts';
import { RowView } from '../../core/commands/row.ts';
import { encodeId } from '../../core/ids.ts';
import { getCodec, type Plain } from '../../proto/codec.ts';
import {
  SentAnswerSchema,
  type SentAnswer,
  type SentQuery,
} from '../../proto/gen/parley/broker/v1/privacy_link_pb.ts';
import { decodeOverlay } from '../conversation/overlay.ts';
import type { CurrentRow } from '../runtime/contract.ts';
import { openReadable, unknownConversationError } from './access.ts';
import { isVisible, PAGE_BYTES_MAX, PAGE_MAX, readRowsAfter } from './message-reads.ts';
import { encodeMessages } from './message-writer.ts';
import { requireServerCaller } from './mirror-reads.ts';
import type { ReadContext, ReadResult } from './read-context.ts';
import { isErased } from './render.ts';

/** Keeps each query short, because the store's thread also commits messages. */
const SCANNED_ROWS_MAX = 2048;
const MESSAGES_FIELD = 1;

export async function readSent(
  context: ReadContext,
  { conversation, sender, after, deletedSinceMs = Infinity }: Plain<SentQuery>,
): Promise<ReadResult<SentAnswer>> {
  requireServerCaller(context);
  const at = await openReadable(context, encodeId('cnv', conversation));
  if (at === undefined) throw unknownConversationError();
  const head = Math.min(at.head, Math.max(after, at.first - 1) + SCANNED_ROWS_MAX);
  const { rows, isCut } = await readRowsAfter(context.reads, { ...at, head }, after + 1, {
    limit: PAGE_MAX,
    bytesMax: PAGE_BYTES_MAX,
    isWanted: (row) => sameBytes(new RowView(row.row).sender, sender) && isVisible(at, row),
  });
  const through = isCut || rows.length === PAGE_MAX ? (rows.at(-1)?.sequence ?? head) : head;
  const rest = getCodec(SentAnswerSchema).encode({
    nextAfter: through < at.head ? through : 0,
    deletedCount: rows.filter((row) => isDeletedSince(row, deletedSinceMs)).length,
  });
  const kept = rows.filter((row) => !isErased(row));
  return { response: () => encodeMessages(MESSAGES_FIELD, at, kept, rest), index: at.index };
}

function isDeletedSince({ overlay }: CurrentRow, sinceMs: number): boolean {
  const { deleted, changeTimeMs } = decodeOverlay(overlay);
  return deleted && changeTimeMs >= sinceMs;
}
