/**
 * Erases the bodies of deleted rows, keeping each row's fixed-size fields and hash. Bodies are erased from memory
 * immediately, and from the state store on the next flush, which rewrites the blocks that contain the rows.
 */
import { IdMap } from '../../../core/collections/id-map.ts';
import { invariant } from '../../../core/invariant.ts';
import { redactRow } from '../../../core/commands/row.ts';
import { decodeBlock, encodeBlock } from '../../../storage-engine/block.ts';
import type { StateBatch, StateEntry, StateStore } from '../../../storage-engine/contract.ts';
import { blockKey, blockRange, erasedKey } from '../../../storage-engine/keys.ts';
import { putHeld } from './held-rows.ts';
import { decodeStub, encodeStub, isStub } from '../archive/segment.ts';

/** A stored row whose body must be erased. */
export interface Erasure {
  readonly conversation: Uint8Array;
  readonly sequence: number;
  /** The bucket that contains the row's block. */
  readonly bucket: number;
  /** If set, a copy of the stored row is saved before its body is erased. */
  readonly isHeld?: boolean;
}

/** A shard's deleted rows whose stored bodies have not been erased yet. These rows are redacted when they are read. */
export class Erasures {
  #pending: Erasure[] = [];
  #flushing: Erasure[] = [];
  readonly #rows = new IdMap<Set<number>>();

  add(erasure: Erasure): void {
    this.#pending.push(erasure);
    const rows = this.#rows.get(erasure.conversation);
    if (rows === undefined) this.#rows.set(erasure.conversation, new Set([erasure.sequence]));
    else rows.add(erasure.sequence);
  }

  has(conversation: Uint8Array, sequence: number): boolean {
    return this.#rows.size > 0 && this.#rows.get(conversation)?.has(sequence) === true;
  }

  /** Returns a snapshot of a conversation's pending erasures, or undefined if it has none. */
  getPending(conversation: Uint8Array): ReadonlySet<number> | undefined {
    const rows = this.#rows.size === 0 ? undefined : this.#rows.get(conversation);
    return rows && new Set(rows);
  }

  /** Returns the rows on hold whose bodies only exist in stored blocks. */
  listHeld(conversation: Uint8Array): readonly number[] {
    const isHeldMatch = (one: Erasure): boolean =>
      one.isHeld === true && isSameConversation(one, { conversation });
    return [...this.#flushing, ...this.#pending]
      .filter(isHeldMatch)
      .map(({ sequence }) => sequence);
  }

  /** Takes the pending erasures for the next flush. */
  cut(): readonly Erasure[] {
    this.#flushing = this.#pending;
    this.#pending = [];
    return this.#flushing;
  }

  onFlushed(): void {
    for (const { conversation, sequence } of this.#flushing) {
      const rows = this.#rows.get(conversation);
      rows?.delete(sequence);
      if (rows?.size === 0) this.#rows.delete(conversation);
    }
    this.#flushing = [];
  }
}

/** Rewrites the blocks that contain these rows, as part of the batch. No other writer may modify those blocks in the meantime. */
export async function eraseStored(
  state: StateStore,
  batch: StateBatch,
  erasures: readonly Erasure[],
): Promise<number> {
  const done = new Set<Erasure>();
  let blocks = 0;
  for (const erasure of erasures) {
    if (done.has(erasure)) continue;
    const { conversation, sequence, bucket } = erasure;
    const range = blockRange(bucket, conversation, 0, sequence + 1);
    const [found] = await state.range({ ...range, reverse: true, limit: 1 });
    invariant(found !== undefined, 'erase.block-stored', { sequence });
    if (isStub(found.value)) {
      const related = erasures.filter((other) => isSameConversation(other, erasure));
      for (const other of await eraseArchived(state, batch, found, related)) done.add(other);
      invariant(done.has(erasure), 'erase.row-in-segment', { sequence });
      continue;
    }
    const block = decodeBlock(found.value);
    invariant(sequence <= block.last, 'erase.row-in-block', { sequence, last: block.last });
    const rows = block.allRows();
    for (const other of erasures) {
      const i = other.sequence - block.first;
      const row = rows[i];
      if (other.bucket !== bucket || row === undefined || !isSameConversation(other, erasure))
        continue;
      if (other.isHeld === true) putHeld({ conversation, sequence: other.sequence, row }, batch);
      rows[i] = redactRow(row);
      done.add(other);
    }
    batch.put(blockKey(bucket, conversation, block.first), encodeBlock(block.first, rows));
    blocks++;
  }
  return blocks;
}

/**
 * Records erasures in a stub, so that a flush never waits for the archive. The archiver rewrites the segment later.
 * Returns the erasures that belong to this stub.
 */
async function eraseArchived(
  state: StateStore,
  batch: StateBatch,
  { key, value }: StateEntry,
  erasures: readonly Erasure[],
): Promise<readonly Erasure[]> {
  const stub = decodeStub(value);
  const { first, count } = stub;
  const own = erasures.filter(({ sequence }) => sequence >= first && sequence < first + count);
  const erased = new Set(stub.erased);
  for (const { conversation, sequence, isHeld } of own) {
    if (erased.has(sequence - first)) continue;
    erased.add(sequence - first);
    const heldKey = erasedKey(conversation, sequence);
    // If the row was erased before, the existing copy is the only one with a body.
    if (isHeld === true && (await state.get(heldKey)) === undefined) batch.put(heldKey, stub.key);
  }
  batch.put(key, encodeStub({ ...stub, erased: [...erased] }));
  return own;
}

function isSameConversation(
  a: Pick<Erasure, 'conversation'>,
  b: Pick<Erasure, 'conversation'>,
): boolean {
  for (let i = 15; i >= 0; i--) if (a.conversation[i] !== b.conversation[i]) return false;
  return true;
}
