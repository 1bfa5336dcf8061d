/**
 * Hides the messages that should have been deleted before the store started, as after a restore or a long downtime. The
 * trimmer cannot delete them before the store serves, because it needs a quorum and the current legal holds.
 */
import { isMessage, redactRow, RowView } from '../../../core/commands/row.ts';
import { decodeOverlay, encodeOverlay, withDelete } from '../../conversation/overlay.ts';
import type { CurrentRow } from '../contract.ts';

/** Shows a message as expired if its life had ended by `atMs`. `keptMs` is the retention period, or 0. */
export function hideIfOverdue(current: CurrentRow, atMs: number, keptMs: number): CurrentRow {
  const row = new RowView(current.row);
  const endMs = Math.min(row.dueMs || Infinity, row.timeMs + (keptMs || Infinity));
  if (endMs > atMs || !isMessage(row)) return current;
  const overlay = decodeOverlay(current.overlay);
  if (overlay.deleted) return current;
  // The change sequence stays, so that devices still apply the deletion that follows.
  const deleted = withDelete(overlay, overlay.changeSequence || row.sequence, endMs);
  return { ...current, row: redactRow(current.row), overlay: encodeOverlay(deleted) };
}
