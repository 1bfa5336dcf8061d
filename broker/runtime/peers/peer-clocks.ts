/**
 * Compares this node's clock with the other nodes' clocks. Each node sends its time every second, and the
 * majority's time is considered correct. In a large cluster, only the near peers count.
 */
import type { Clock } from '../../../core/clock.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';

export interface PeerClocksOptions {
  readonly replica: ReplicaId;
  /** Lists the other nodes whose clocks count. */
  readonly listPeers: () => readonly ReplicaId[];
  readonly clock: Clock;
  readonly log: Logger;
}

/** Two clocks that differ by more than this cannot both be correct. */
export const CLOCKS_DIFFER_MS = 500;
/** Network delay makes a peer's clock appear to be behind, so take this many samples and use the highest. */
const SAMPLES_MAX = 5;
/** A node that has been silent for this long is ignored. */
const FRESH_MS = 10_000;
const THERE_MS = 2500;
const WARN_MS = 60_000;

interface ClockSamples {
  atMs: number;
  /** Recent samples of the offset between the peer's wall clock and the local monotonic clock. */
  readonly offsets: number[];
}

export class PeerClocks {
  readonly #options: PeerClocksOptions;
  readonly #samples = new Map<ReplicaId, ClockSamples>();
  #warnedMs = -Infinity;
  /** True if a majority of clocks disagree with the local clock, in which case this node must not be a leader. */
  isOff = false;
  /** True if a majority of clocks agree with this one. */
  isRight = false;

  constructor(options: PeerClocksOptions) {
    this.#options = options;
  }

  addSample(from: ReplicaId, wallMs: number): void {
    const atMs = this.#options.clock.monotonicMs();
    const last = this.#samples.get(from);
    const offsets = last !== undefined && atMs - last.atMs < FRESH_MS ? last.offsets : [];
    this.#samples.set(from, { atMs, offsets: [wallMs - atMs, ...offsets].slice(0, SAMPLES_MAX) });
  }

  /** Whether a majority of nodes, including this one, have reported their time in the last few seconds. */
  get hearsMost(): boolean {
    const peers = this.#options.listPeers();
    return (this.#listSamples(peers, THERE_MS).length + 1) * 2 > peers.length + 1;
  }

  /** Checks this clock against the recent samples. */
  check(): void {
    const { clock, listPeers } = this.#options;
    const peers = listPeers();
    const atMs = clock.monotonicMs();
    const own = clock.nowMs() - atMs;
    const others = this.#listSamples(peers, FRESH_MS);
    const aheadMs = others.map(({ offsets }) => own - Math.max(...offsets));
    const alike = aheadMs.filter((ms) => Math.abs(ms) <= CLOCKS_DIFFER_MS).length + 1;
    this.isRight = alike * 2 > peers.length + 1;
    const medianMs = median([0, ...aheadMs]);
    this.isOff = Math.abs(medianMs) > CLOCKS_DIFFER_MS;
    // A busy startup can delay a peer's first samples, so a difference is only certain with a full set.
    const isConfirmed = others.some(
      ({ offsets }, i) =>
        offsets.length === SAMPLES_MAX && Math.abs(aheadMs[i] ?? 0) > CLOCKS_DIFFER_MS,
    );
    if (!this.isRight && (this.isOff || isConfirmed)) this.#warn(medianMs, atMs);
  }

  #listSamples(peers: readonly ReplicaId[], ageMsMax: number): ClockSamples[] {
    const nowMs = this.#options.clock.monotonicMs();
    const samples = peers.flatMap((peer) => this.#samples.get(peer) ?? []);
    return samples.filter(({ atMs }) => nowMs - atMs < ageMsMax);
  }

  #warn(aheadMs: number, atMs: number): void {
    const { log, replica: node } = this.#options;
    if (atMs - this.#warnedMs < WARN_MS) return;
    this.#warnedMs = atMs;
    if (this.isOff)
      log.warn("this node's clock is wrong: other nodes lead its shards until it is corrected", {
        node,
        aheadMs: Math.round(aheadMs),
      });
    else log.warn('the node clocks differ: synchronize them', { node });
  }
}

/**
 * With an even number of values, returns whichever middle value is closer to zero, because with only two clocks there
 * is no way to tell which is correct.
 */
function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  const high = sorted[Math.floor(sorted.length / 2)] ?? 0;
  const low = sorted[Math.ceil(sorted.length / 2) - 1] ?? 0;
  return Math.abs(low) < Math.abs(high) ? low : high;
}
