/**
 * Tracks where each shard's log ends and what state must be carried over into a new segment. Both the writer and
 * recovery use this class, so they follow the same rules and cannot diverge.
 */
import { EMPTY, toDataView } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import { RECORD_KIND, type WalCarryover, type WalRecord } from '../contract.ts';
import {
  FRAME_HEADER_BYTES,
  FrameWriter,
  RECORD_HEADER_BYTES,
  getFrameBody,
  alignTo8,
  readRecord,
} from './frame.ts';

interface MarkerRecord {
  readonly term: number;
  readonly index: number;
  readonly payload: Uint8Array;
}

interface TrackedShard {
  lastTerm: number;
  lastIndex: number;
  hardState: MarkerRecord | undefined;
  snapshot: MarkerRecord | undefined;
}

const U32 = 2 ** 32;

export class ShardTracker {
  readonly #shards = new Map<number, TrackedShard>();

  constructor(carryOver: readonly WalCarryover[] = []) {
    for (const { shard, lastTerm, lastIndex, hardState, snapshot } of carryOver)
      this.#shards.set(shard, { lastTerm, lastIndex, hardState, snapshot });
  }

  /**
   * Processes all records of a frame body (8-byte aligned). Nearly all records are entries, which are processed without
   * allocating objects.
   */
  applyFrame(body: Uint8Array): void {
    const u32 = new Uint32Array(body.buffer, body.byteOffset, body.length >>> 2);
    invariant(u32[0] === body.length, 'wal.frame-length-matches', { have: body.length });
    let at = FRAME_HEADER_BYTES;
    for (let left = u32[1] ?? 0; left > 0; left--) {
      const i = at >>> 2;
      const length = u32[i] ?? 0;
      const word = u32[i + 1] ?? 0;
      const end = at + RECORD_HEADER_BYTES + alignTo8(length);
      invariant(end <= body.length, 'wal.record-inside-frame', () => ({ at, length }));
      const kind = (word >>> 8) & 255;
      if (kind === RECORD_KIND.entry || kind === RECORD_KIND.config) {
        const index = (u32[i + 2] ?? 0) + (u32[i + 3] ?? 0) * U32;
        this.#applyEntry(word >>> 16, (u32[i + 4] ?? 0) + (u32[i + 5] ?? 0) * U32, index);
      } else {
        this.applyRecord(readRecord(body, toDataView(body), at, length));
      }
      at = end;
    }
    invariant(at === body.length, 'wal.records-fill-frame', () => ({ at, have: body.length }));
  }

  /**
   * Processes the next record in log order. An entry must directly follow the shard's last entry, because the log
   * cannot have gaps, and entries can only be overwritten after a `truncate`.
   */
  applyRecord(record: WalRecord): void {
    const shard = this.#getShard(record.shard);
    switch (record.kind) {
      case RECORD_KIND.entry:
      case RECORD_KIND.config:
        this.#applyEntry(record.shard, record.term, record.index);
        return;
      case RECORD_KIND.hardState:
        shard.hardState = copyMarker(record);
        return;
      case RECORD_KIND.truncate:
        invariant(record.index <= shard.lastIndex, 'wal.truncate-inside', () => ({
          shard: record.shard,
          index: record.index,
          last: shard.lastIndex,
        }));
        shard.lastIndex = record.index;
        shard.lastTerm = record.term;
        return;
      case RECORD_KIND.snapshot:
        shard.snapshot = copyMarker(record);
        if (record.index > shard.lastIndex) {
          shard.lastIndex = record.index;
          shard.lastTerm = record.term;
        }
        return;
      case RECORD_KIND.carried:
        shard.lastIndex = record.index;
        shard.lastTerm = record.term;
        return;
    }
  }

  getLastIndex(shard: number): number {
    return this.#shards.get(shard)?.lastIndex ?? 0;
  }

  /** Returns 0 if the shard's log has never been reset to start from a snapshot. */
  getSnapshotIndex(shard: number): number {
    return this.#shards.get(shard)?.snapshot?.index ?? 0;
  }

  /** Returns [shard, last index] for all shards. */
  getLastIndexes(): (readonly [shard: number, index: number])[] {
    return [...this.#shards].map(([shard, { lastIndex }]) => [shard, lastIndex] as const);
  }

  getCarryOver(): WalCarryover[] {
    return [...this.#shards]
      .map(([shard, tracked]) => ({ shard, ...tracked }))
      .sort((a, b) => a.shard - b.shard);
  }

  #applyEntry(number: number, term: number, index: number): void {
    const shard = this.#getShard(number);
    const last = shard.lastIndex;
    invariant(index === last + 1, 'wal.index-dense', () => ({ shard: number, index, last }));
    invariant(term >= shard.lastTerm, 'wal.term-never-falls', () => ({ shard: number, term }));
    shard.lastIndex = index;
    shard.lastTerm = term;
  }

  #getShard(shard: number): TrackedShard {
    let tracked = this.#shards.get(shard);
    if (tracked === undefined) {
      tracked = { lastTerm: 0, lastIndex: 0, hardState: undefined, snapshot: undefined };
      this.#shards.set(shard, tracked);
    }
    return tracked;
  }
}

/** Returns the body of a segment's first frame, or undefined if there are no shards yet. */
export function encodeCarryOver(carryOver: readonly WalCarryover[]): Uint8Array | undefined {
  if (carryOver.length === 0) return undefined;
  const writer = new FrameWriter();
  for (const { shard, lastTerm, lastIndex, hardState, snapshot } of carryOver) {
    // Write the snapshot record first, so that the `carried` record overrides it and sets the actual end of the log.
    if (snapshot !== undefined) writer.add(RECORD_KIND.snapshot, shard, snapshot, snapshot.payload);
    writer.add(RECORD_KIND.carried, shard, { term: lastTerm, index: lastIndex }, EMPTY);
    if (hardState !== undefined)
      writer.add(RECORD_KIND.hardState, shard, hardState, hardState.payload);
  }
  return getFrameBody(writer.take());
}

function copyMarker(record: WalRecord): MarkerRecord {
  return { term: record.term, index: record.index, payload: record.payload.slice() };
}
