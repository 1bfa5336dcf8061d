/**
 * The data that one flush writes for one shard: all changes between two applied indexes. The changes are captured in a
 * single event loop iteration, so the rows, state, journal and applied index are consistent.
 */
import { u53At, toDataView, writeU53 } from '../../../core/bytes.ts';
import { invariant } from '../../../core/invariant.ts';
import { ROW_AT } from '../../../core/commands/row.ts';
import {
  BLOCK_ROWS_MAX,
  packBlocks,
  createReusingAllocator,
} from '../../../storage-engine/block.ts';
import type { StateBatch, StateStore } from '../../../storage-engine/contract.ts';
import {
  accountKey,
  blockKey,
  getBucket,
  changeKey,
  headerKey,
  journalKey,
  memberPageKey,
  senderRecordKey,
  shardKey,
} from '../../../storage-engine/keys.ts';
import { encodeSparse } from '../../../storage-engine/sparse.ts';
import type { DirtyDirectoryPage } from '../../account/contract.ts';
import type { DirtyUnit } from '../../conversation/contract.ts';
import { ACCOUNT_PART } from '../commands/residency.ts';
import { putAccess, type StoredAccess } from '../journal/access-journal.ts';
import type { JournalCut } from '../journal/journal-builder.ts';
import type { TailCut } from '../rows/hot-tail.ts';
import {
  decodeStoredOverlay,
  encodeStoredOverlay,
  storedOverlayKey,
  type PendingOverlay,
} from '../rows/overlays.ts';
import { isQuarantineEntry, putExpiryChanges, type ExpiryChange } from '../trims/expiry-index.ts';
import {
  eraseEvictedThreads,
  putEvictedThreads,
  type EvictedThread,
} from '../rows/evicted-threads.ts';
import { eraseOverlays, type TrimmedRows } from '../trims/trimmed-overlays.ts';
import { eraseStored, type Erasure } from './erasures.ts';
import { putHeld, type HeldRow } from './held-rows.ts';
import { SHARD_PART, encodeApplied, encodeCouriers, type AppliedMeta } from './shard-meta.ts';
import type { TimeSlicer } from './time-slicer.ts';

export interface FlushCut {
  readonly shard: number;
  readonly applied: AppliedMeta;
  readonly couriers: Float64Array;
  readonly rows: readonly TailCut[];
  readonly units: readonly DirtyUnit[];
  readonly pages: readonly DirtyDirectoryPage[];
  readonly overlays: readonly PendingOverlay[];
  readonly evictedThreads: readonly EvictedThread[];
  readonly erasures: readonly Erasure[];
  readonly held: readonly HeldRow[];
  readonly due: readonly ExpiryChange[];
  readonly trimmed: readonly TrimmedRows[];
  readonly journal: JournalCut | undefined;
  readonly access: readonly StoredAccess[];
}

const LOOKUP_BATCH_SIZE = 256;
const ROWS_PER_STEP: number = 2 * BLOCK_ROWS_MAX;
/** All blocks can share one buffer, because the batch encrypts its input before `put` returns. */
const blockBuffer = createReusingAllocator();

/**
 * Whether this flush erases data that is still present in older store files: message bodies, or keys that contain an
 * erased user's ID.
 */
export function hasErasures({ erasures, pages, due }: FlushCut): boolean {
  return (
    erasures.length > 0 ||
    pages.some(({ value }) => value.length === 0) ||
    due.some(({ message, isDue }) => !isDue && isQuarantineEntry(message))
  );
}

/** Adds the captured changes to the batch, periodically yielding to the event loop. */
export async function writeCut(
  cut: FlushCut,
  batch: StateBatch,
  state: StateStore,
  slices: TimeSlicer,
): Promise<void> {
  for (const { conversation, from, rows } of cut.rows) {
    // A single busy group can have thousands of rows.
    for (let i = 0; i < rows.length; i += ROWS_PER_STEP) {
      const step = rows.length <= ROWS_PER_STEP ? rows : rows.slice(i, i + ROWS_PER_STEP);
      putRows(batch, conversation, from + i, step);
      if (slices.isOver) await slices.yieldToLoop();
    }
  }
  for (const unit of cut.units) {
    if (unit.value.length === 0) batch.del(encodeUnitKey(unit));
    else batch.put(encodeUnitKey(unit), encodeSparse(unit.value));
    if (slices.isOver) await slices.yieldToLoop();
  }
  for (const { user, page, value } of cut.pages) {
    const key = accountKey(user, ACCOUNT_PART, page);
    if (value.length === 0) batch.del(key);
    else batch.put(key, encodeSparse(value));
    if (slices.isOver) await slices.yieldToLoop();
  }
  if (cut.overlays.length > 0) await putOverlays(cut.overlays, batch, state);
  if (cut.evictedThreads.length > 0)
    await putEvictedThreads(cut.evictedThreads, batch, state, slices);
  for (const held of cut.held) putHeld(held, batch);
  if (cut.erasures.length > 0) await eraseStored(state, batch, cut.erasures);
  putExpiryChanges(cut.due, batch);
  if (cut.trimmed.length > 0) await eraseOverlays(state, batch, cut.trimmed);
  for (const trimmed of cut.trimmed) await eraseEvictedThreads(state, batch, trimmed);
  if (slices.isOver) await slices.yieldToLoop();
  const { shard, journal } = cut;
  if (journal !== undefined) batch.put(journalKey(shard, journal.firstIndex), journal.value);
  putAccess(batch, shard, cut.access);
  batch.put(shardKey(shard, SHARD_PART.couriers), encodeCouriers(cut.couriers));
  batch.put(shardKey(shard, SHARD_PART.applied), encodeApplied(cut.applied));
}

/** Writes the rows as one block, or as several if they overflow a block or cross a bucket boundary. */
function putRows(
  batch: StateBatch,
  conversation: Uint8Array,
  first: number,
  rows: readonly Uint8Array[],
): void {
  let begin = 0;
  while (begin < rows.length) {
    const bucket = getRowBucket(rows[begin]);
    let end = begin + 1;
    while (end < rows.length && getRowBucket(rows[end]) === bucket) end++;
    const part = end - begin === rows.length ? rows : rows.slice(begin, end);
    for (const block of packBlocks(first + begin, part, blockBuffer))
      batch.put(blockKey(bucket, conversation, block.first), block.value);
    begin = end;
  }
}

function getRowBucket(row: Uint8Array | undefined): number {
  invariant(row !== undefined, 'flush.row-there');
  return getBucket(u53At(row, ROW_AT.timeMs));
}

function encodeUnitKey(unit: DirtyUnit): Uint8Array {
  if (unit.kind === 0) return headerKey(unit.conversation);
  if (unit.kind === 1) return memberPageKey(unit.conversation, unit.page);
  return senderRecordKey(unit.conversation, unit.user);
}

/** The change index has only one key per changed row, so the key for the row's previous change is deleted. */
async function putOverlays(
  overlays: readonly PendingOverlay[],
  batch: StateBatch,
  state: StateStore,
): Promise<void> {
  for (let from = 0; from < overlays.length; from += LOOKUP_BATCH_SIZE) {
    const part = overlays.slice(from, from + LOOKUP_BATCH_SIZE);
    const keys = part.map(({ conversation, target }) => storedOverlayKey(conversation, target));
    const before = await state.getMany(keys);
    for (const [i, overlay] of part.entries()) {
      const { conversation, target, changeSequence } = overlay;
      const older = before[i];
      if (older !== undefined)
        batch.del(changeKey(conversation, decodeStoredOverlay(older).changeSequence));
      const value = new Uint8Array(8);
      writeU53(toDataView(value), 0, target);
      batch.put(changeKey(conversation, changeSequence), value);
      batch.put(storedOverlayKey(conversation, target), encodeStoredOverlay(overlay));
    }
  }
}
