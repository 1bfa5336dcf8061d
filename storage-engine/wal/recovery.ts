/**
 * Recovers the WAL at startup. For each shard, it finds the hard state, the snapshot marker and the entries that are
 * not yet in the state store. It also finds the position at which the new process resumes writing.
 */
import type { Index, ShardId, Term } from '../../core/ids.ts';
import { invariant } from '../../core/invariant.ts';
import {
  RECORD_KIND,
  type Disk,
  type RecoveredShard,
  type WalRecord,
  type WalRecovery,
  type WalSegment,
} from '../contract.ts';
import type { DataKeys } from '../key-ring.ts';
import { FRAME_KIND } from './encrypted-frame.ts';
import { readRecords } from './frame.ts';
import { WAL_DIRECTORY, segmentPath } from './segment.ts';
import { ShardTracker } from './shard-tracker.ts';
import { WalReader, corruptFile, type VerifiedSegment, type WalEnd } from './wal-reader.ts';

interface RecoveryOptions {
  readonly disk: Disk;
  readonly keys: DataKeys;
  /**
   * The index up to which each shard's state is durable, for all shards known to the state store. Segments that do not
   * contain any later entries are skipped, and a WAL that does not cover these indexes is rejected. If omitted, the
   * whole WAL is read and these checks are skipped.
   */
  readonly applied?: ReadonlyMap<number, number>;
  /** Shards whose state came from another store, so there may be a gap between the state and the log. */
  readonly replaced?: ReadonlySet<number>;
}

/**
 * Reads the WAL. Throws CORRUPT_ENTRY if synced data is damaged or missing, or if there is a gap between the WAL and
 * the state. The returned data is durable, because the last frame is rewritten and synced again.
 */
export function recoverWal(options: RecoveryOptions): WalRecovery {
  const reader = new WalReader(options.disk, options.keys);
  const segments = reader.open();
  const carryOvers = segments.map((segment) => reader.readCarryOver(segment));
  const from = findFirstSegment(carryOvers, options.applied);
  checkLogStart(segments, carryOvers, options);
  const remains = new ShardLogBuilder(options.applied);
  let lastFrameOffset = 0;
  let end: WalEnd = { endOffset: 0, frames: 0, isClosed: true, tornBytes: 0 };
  for (const [i, segment] of segments.entries()) {
    if (i < from) continue;
    remains.beginSegment(carryOvers[i] ?? []);
    end = reader.readSegment(segment, (frame) => {
      lastFrameOffset = frame.at;
      if (frame.kind !== FRAME_KIND.data || frame.number === 0) return;
      for (const record of readRecords(frame.body)) remains.applyRecord(record);
    });
  }
  checkLogEnd(segments, remains, options);
  reader.syncLastSegment(lastFrameOffset, end.endOffset);
  const lasts = [...carryOvers.slice(1).map(getLastIndexes), remains.tracker.getLastIndexes()];
  return {
    shards: remains.finish(),
    verdict: getVerdict(segments, end),
    tornBytes: end.tornBytes,
    keyNumbers: new Set(segments.map((segment) => segment.keyNumber)),
    tail: {
      segment: segments.at(-1)?.id ?? 0,
      endOffset: end.endOffset,
      frames: end.frames,
      segments: segments.map((segment, i) => toWalSegment(segment, end, lasts[i])),
      carried: remains.tracker.getCarryOver(),
    },
  };
}

/** Builds each shard's remaining log from records in log order. */
class ShardLogBuilder {
  readonly tracker = new ShardTracker();
  readonly #applied: ReadonlyMap<number, number> | undefined;
  readonly #logs = new Map<number, WalRecord[]>();
  #hasBegun = false;

  constructor(applied: ReadonlyMap<number, number> | undefined) {
    this.#applied = applied;
  }

  /**
   * Processes the records that a segment carries over from earlier segments. They only provide new information in the
   * first segment that we read, and later segments merely repeat them. The exception is a shard whose state was
   * replaced between two process runs, because its log continues after a new snapshot.
   */
  beginSegment(carryOver: readonly WalRecord[]): void {
    const replaced = new Set<number>();
    for (const record of carryOver) {
      const { shard, index, kind } = record;
      if (this.#hasBegun && kind === RECORD_KIND.carried && !replaced.has(shard)) {
        const isSame = this.tracker.getLastIndex(shard) === index;
        invariant(isSame, 'wal.carried-matches', { shard, index });
        continue;
      }
      const isNewSnapshot =
        kind === RECORD_KIND.snapshot && this.tracker.getSnapshotIndex(shard) !== index;
      if (this.#hasBegun && isNewSnapshot) {
        replaced.add(shard);
        this.#logs.delete(shard);
      }
      if (!this.#hasBegun || replaced.has(shard)) this.tracker.applyRecord(record);
    }
    this.#hasBegun = true;
  }

  applyRecord(record: WalRecord): void {
    const { shard, index, kind } = record;
    this.tracker.applyRecord(record);
    const log = this.#getLog(shard);
    if (kind === RECORD_KIND.entry || kind === RECORD_KIND.config) {
      if (index > (this.#applied?.get(shard) ?? 0)) log.push(record);
    } else if (kind === RECORD_KIND.truncate) {
      while ((log.at(-1)?.index ?? 0) > index) log.pop();
    } else if (kind === RECORD_KIND.snapshot) {
      const kept = log.findIndex((entry) => entry.index > index);
      log.splice(0, kept < 0 ? log.length : kept);
    }
  }

  finish(): ReadonlyMap<ShardId, RecoveredShard> {
    const shards = new Map<ShardId, RecoveredShard>();
    for (const carryOver of this.tracker.getCarryOver()) {
      const shard = carryOver.shard as ShardId;
      shards.set(shard, {
        shard,
        hardState: toMarkerRecord(RECORD_KIND.hardState, shard, carryOver.hardState),
        snapshot: toMarkerRecord(RECORD_KIND.snapshot, shard, carryOver.snapshot),
        log: this.#logs.get(carryOver.shard) ?? [],
        lastTerm: carryOver.lastTerm as Term,
        lastIndex: carryOver.lastIndex as Index,
      });
    }
    return shards;
  }

  #getLog(shard: number): WalRecord[] {
    let log = this.#logs.get(shard);
    if (log === undefined) {
      log = [];
      this.#logs.set(shard, log);
    }
    return log;
  }
}

/**
 * Returns the first segment that needs to be read, which is the latest one for which all earlier segments are already
 * reflected in the state.
 */
function findFirstSegment(
  carryOvers: readonly (readonly WalRecord[])[],
  applied: ReadonlyMap<number, number> | undefined,
): number {
  if (applied === undefined) return 0;
  for (let i = carryOvers.length - 1; i > 0; i--) {
    const lasts = getLastIndexes(carryOvers[i] ?? []);
    if (lasts.every(([shard, index]) => (applied.get(shard) ?? 0) >= index)) return i;
  }
  return 0;
}

/**
 * Checks that the state covers everything before the first segment. It should, because older segments are only removed
 * once their contents are durable in the state store.
 */
function checkLogStart(
  segments: readonly VerifiedSegment[],
  carryOvers: readonly (readonly WalRecord[])[],
  { applied, replaced }: RecoveryOptions,
): void {
  const first = segments[0];
  if (first === undefined || applied === undefined) return;
  for (const [shard, index] of getLastIndexes(carryOvers[0] ?? [])) {
    const have = applied.get(shard) ?? 0;
    if (have < index && replaced?.has(shard) !== true)
      throw corruptFile(
        segmentPath(first.id),
        0,
        `the log of shard ${shard} continues from index ${index}, but its state ends at ${have}: the state store lost synced writes`,
      );
  }
}

/**
 * Checks that the WAL extends at least as far as the state. It should, because everything in the state was written to
 * the WAL first, and the last segment is never removed.
 */
function checkLogEnd(
  segments: readonly VerifiedSegment[],
  remains: ShardLogBuilder,
  { applied, replaced }: RecoveryOptions,
): void {
  for (const [shard, have] of applied ?? []) {
    const last = remains.tracker.getLastIndex(shard);
    if (last >= have || replaced?.has(shard) === true) continue;
    const file = segmentPath(segments.at(-1)?.id ?? 1);
    throw corruptFile(
      file,
      0,
      `the state of shard ${shard} reaches index ${have}, but the log ends at ${last} in ${WAL_DIRECTORY}/: segments are missing or truncated`,
    );
  }
}

function getVerdict(segments: readonly VerifiedSegment[], end: WalEnd): WalRecovery['verdict'] {
  if (segments.length === 0) return 'new';
  return end.isClosed ? 'clean' : 'cut';
}

function getLastIndexes(
  carryOver: readonly WalRecord[],
): (readonly [shard: number, index: number])[] {
  const lasts: (readonly [shard: number, index: number])[] = [];
  for (const record of carryOver)
    if (record.kind === RECORD_KIND.carried) lasts.push([record.shard, record.index]);
  return lasts;
}

function toWalSegment(
  segment: VerifiedSegment,
  end: WalEnd,
  last: readonly (readonly [shard: number, index: number])[] | undefined,
): WalSegment {
  const { id, createdMs } = segment;
  return { id, createdMs, bytes: (segment.settledEnd ?? end).endOffset, last: last ?? [] };
}

function toMarkerRecord(
  kind: WalRecord['kind'],
  shard: ShardId,
  mark: { readonly term: number; readonly index: number; readonly payload: Uint8Array } | undefined,
): WalRecord | undefined {
  if (mark === undefined) return undefined;
  return {
    kind,
    shard,
    term: mark.term as Term,
    index: mark.index as Index,
    payload: mark.payload,
  };
}
