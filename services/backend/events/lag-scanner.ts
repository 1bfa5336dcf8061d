/**
 * Measures a group's lag as the age of its oldest uncommitted event. A difference of positions would not do, because
 * most log entries are not events of the group's topic and application.
 */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../core/clock.ts';
import type { GroupPosition, ShardLoss, SourcePage, StartPosition } from './contract.ts';
import { findLoss } from './event-losses.ts';

export interface Lag {
  readonly lagMs: number;
  /** True if a shard was unavailable or the time ran out, so that the lag may be higher. */
  readonly incomplete: boolean;
}

interface Scan extends Lag {
  readonly losses: readonly ShardLoss[];
}

type ReadPage = (at: GroupPosition) => Promise<SourcePage>;

const SCAN_MS = 1_000;
const SHARDS_AT_ONCE = 8;
const CURSORS_MAX = 50_000;
/** Twice the longest flush interval. An event that is older than this when it is flushed has an imported time. */
const FLUSH_DELAY_MS_MAX = 120_000;

export class LagScanner {
  readonly #clock: Clock;
  /** For each group and shard, there are no events between the committed position `from` and `to`. */
  readonly #cursors = new BoundedMap<
    string,
    { from: GroupPosition; to: GroupPosition; scannedMs: number; hasEvents: boolean }
  >(CURSORS_MAX);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the ranges after these positions in which earlier scans found no events. */
  listEmpty(
    group: string,
    committed: readonly GroupPosition[],
  ): { from: GroupPosition; to: GroupPosition }[] {
    return committed.flatMap((from) => {
      const known = this.#cursors.get(`${group} ${from.shard}`);
      return known && isSame(known.from, from) && !isSame(known.to, from)
        ? { from, to: known.to }
        : [];
    });
  }

  async measure(group: string, committed: readonly StartPosition[], read: ReadPage): Promise<Scan> {
    const clock = this.#clock;
    const byShard = new Map(committed.map((one) => [one.shard, one]));
    const losses: ShardLoss[] = [];
    const untilMs = clock.monotonicMs() + SCAN_MS;
    const due = committed
      .map((from) => {
        const known = this.#cursors.get(`${group} ${from.shard}`);
        if (known !== undefined && isSame(known.from, from)) return known;
        return { from, to: from, scannedMs: known?.scannedMs ?? -1, hasEvents: false };
      })
      // In case the time runs out, stuck shards come first, and the others take turns.
      .toSorted((a, b) => +b.hasEvents - +a.hasEvents || a.scannedMs - b.scannedMs);
    let lagMs = 0;
    let hasFailed = false;
    while (due.length > 0 && clock.monotonicMs() < untilMs) {
      const scans = due.splice(0, SHARDS_AT_ONCE).map(async (cursor) => {
        cursor.scannedMs = clock.monotonicMs();
        this.#cursors.set(`${group} ${cursor.from.shard}`, cursor);
        const { events, next, hasMore, gap, findFlushTime } = await read(cursor.to);
        const loss = findLoss({ gap, next }, byShard.get(next.shard));
        if (loss !== undefined) losses.push(loss);
        const [oldest] = events;
        cursor.hasEvents = oldest !== undefined;
        if (oldest === undefined) {
          if (loss !== undefined) return;
          cursor.to = next;
          if (hasMore) due.push(cursor);
        } else if (oldest.timeMs > 0) {
          const flushTimeMs = findFlushTime?.(oldest.eventId) ?? 0;
          const isImported = flushTimeMs - oldest.timeMs > FLUSH_DELAY_MS_MAX;
          lagMs = Math.max(lagMs, 1, clock.nowMs() - (isImported ? flushTimeMs : oldest.timeMs));
        }
      });
      if ((await Promise.allSettled(scans)).some(({ status }) => status === 'rejected'))
        hasFailed = true;
    }
    return { lagMs, incomplete: hasFailed || due.length > 0, losses };
  }
}

function isSame(a: GroupPosition, b: GroupPosition): boolean {
  return a.epoch === b.epoch && a.position === b.position;
}
