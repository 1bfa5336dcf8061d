/**
 * How this node's clock stands to those of the others. Each tells the others its time every second. What
 * most of them have counts as right.
 */
import type { Clock } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/observe.ts';

export interface PeerClocksParts {
  readonly replica: ReplicaId;
  /** How many nodes there are, with this one. */
  readonly nodes: number;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Clocks that differ by more are not both right. */
export const CLOCKS_DIFFER_MS = 500;
/** A message may have waited, and then its time seems too low: the highest of so many counts. */
const HEARD_MAX = 5;
/** A node that is silent for so long has no say. */
const FRESH_MS = 10_000;
const THERE_MS = 2500;
const WARN_MS = 60_000;

interface Heard {
  atMs: number;
  /** The difference of its wall clock and the monotonic clock here. */
  readonly offsets: number[];
}

export class PeerClocks {
  readonly #parts: PeerClocksParts;
  readonly #heard = new Map<ReplicaId, Heard>();
  #warnedMs = -Infinity;
  /** Most clocks have another time than this one: it may not lead. */
  isOff = false;
  /** Most clocks have the time of this one. */
  isRight = false;

  constructor(parts: PeerClocksParts) {
    this.#parts = parts;
  }

  heard(from: ReplicaId, wallMs: number): void {
    const atMs = this.#parts.clock.monotonicMs();
    const { offsets } = this.#heard.get(from) ?? { offsets: [] };
    this.#heard.set(from, { atMs, offsets: [wallMs - atMs, ...offsets].slice(0, HEARD_MAX) });
  }

  /** Whether that node has ever told its time. */
  knows(replica: ReplicaId): boolean {
    return this.#heard.has(replica);
  }

  /** Whether most nodes, this one included, have told their time in the last seconds. */
  get hearsMost(): boolean {
    const { clock, nodes } = this.#parts;
    const nowMs = clock.monotonicMs();
    const heard = [...this.#heard.values()].filter(({ atMs }) => nowMs - atMs < THERE_MS);
    return (heard.length + 1) * 2 > nodes;
  }

  /** Judges this clock by what was heard lately. */
  look(): void {
    const { clock, nodes } = this.#parts;
    const atMs = clock.monotonicMs();
    const own = clock.nowMs() - atMs;
    const others = [...this.#heard.values()].filter((one) => atMs - one.atMs < FRESH_MS);
    const aheadMs = others.map(({ offsets }) => own - Math.max(...offsets));
    const alike = aheadMs.filter((ms) => Math.abs(ms) <= CLOCKS_DIFFER_MS).length + 1;
    this.isRight = alike * 2 > nodes;
    const medianMs = median([0, ...aheadMs]);
    this.isOff = Math.abs(medianMs) > CLOCKS_DIFFER_MS;
    if (alike <= others.length && !this.isRight) this.#warn(medianMs, atMs);
  }

  #warn(aheadMs: number, atMs: number): void {
    const { log, replica: node } = this.#parts;
    if (atMs - this.#warnedMs < WARN_MS) return;
    this.#warnedMs = atMs;
    if (this.isOff)
      log.warn('the clock of this node is wrong: others lead its shards until it is put right', {
        node,
        aheadMs: Math.round(aheadMs),
      });
    else log.warn('the clocks of the nodes differ: put them right', { node });
  }
}

/** Of an even number, the middle one that is nearer to zero: two clocks do not say which is right. */
function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const high = sorted[Math.floor(sorted.length / 2)] ?? 0;
  const low = sorted[Math.ceil(sorted.length / 2) - 1] ?? 0;
  return Math.abs(low) < Math.abs(high) ? low : high;
}
