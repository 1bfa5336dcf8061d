/**
 * Polls the store for low disk space and for shards without a leader, so that /readyz can report them without waiting
 * for the store's thread.
 */
import type { ShardReport } from '../../broker/runtime/peers/store-report.ts';
import type { Timer, Timers } from '../../core/clock.ts';
import { CUT_OFF } from '../../cluster/links/cut-off.ts';

export type WatchedShard = Pick<ShardReport, 'shard' | 'leader' | 'isAbsent' | 'engineState'>;

interface StoreWatchOptions {
  readonly isClustered: boolean;
  readonly timers: Timers;
  /** Other periodic calls to the store, which share this timer to spare an idle node the wakeups. */
  readonly onPoll?: () => Promise<void>;
  readonly store: {
    isDiskLow(): Promise<boolean>;
    report(scope: 'held'): Promise<{ readonly shards: readonly WatchedShard[] }>;
  };
  /** Returns undefined if no gateway runs on this node. */
  readonly gateway: () =>
    | { setStoreWarnings(warnings: readonly string[]): Promise<void> }
    | undefined;
}

const POLL_MS = 1000;
/** This many consecutive polls span three seconds, which is longer than an election takes. */
const LEADERLESS_POLLS = 4;

export class StoreWatch {
  readonly #options: StoreWatchOptions;
  #timer: Timer | undefined;
  #isPolling = false;
  #isDiskLow = false;
  /** For each watched shard, the number of consecutive polls that found no leader. */
  #leaderlessPolls = new Map<number, number>();
  #sentWarnings = '';

  constructor(options: StoreWatchOptions) {
    this.#options = options;
  }

  /**
   * A broker stays ready while any of its shards has a quorum. With more nodes than replicas, a few leaderless shards
   * would otherwise make most of the surviving nodes unready.
   */
  get notReady(): readonly string[] {
    const leaderless = this.#countLeaderless();
    return leaderless > 0 && leaderless === this.#leaderlessPolls.size ? [CUT_OFF] : [];
  }

  get warnings(): readonly string[] {
    const warnings: string[] = [];
    // In a cluster, the node hands over its shards to nodes that have space.
    const sends = this.#options.isClustered ? 'sends to shards that this node leads' : 'sends';
    if (this.#isDiskLow) warnings.push(`the disk is nearly full: ${sends} are rejected`);
    const leaderless = this.#countLeaderless();
    if (leaderless > 0)
      warnings.push(
        `no leader for ${leaderless} of this node's ${this.#leaderlessPolls.size} shards: run "parley doctor"`,
      );
    return warnings;
  }

  /** Resolves after the first poll. */
  async start(): Promise<void> {
    this.#timer ??= this.#options.timers.every(POLL_MS, () => void this.#poll());
    await this.#poll();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const { store, isClustered } = this.#options;
    try {
      [this.#isDiskLow] = await Promise.all([store.isDiskLow(), this.#options.onPoll?.()]);
      if (isClustered) this.#recordLeaders((await store.report('held')).shards);
      const { warnings } = this;
      const gateway = this.#options.gateway();
      if (gateway === undefined || warnings.join() === this.#sentWarnings) return;
      await gateway.setStoreWarnings(warnings);
      this.#sentWarnings = warnings.join();
    } catch {
      // A call fails only while the store is starting or the node is stopping.
    } finally {
      this.#isPolling = false;
    }
  }

  #recordLeaders(shards: readonly WatchedShard[]): void {
    // A store is not notified when the leader of another node's shard steps down, so its own shards are more reliable.
    const held = shards.filter(({ isAbsent }) => !isAbsent);
    // Startup has already waited for elections, so the first poll allows no further time.
    const initial = this.#leaderlessPolls.size === 0 ? LEADERLESS_POLLS : 0;
    const polls = new Map<number, number>();
    for (const { shard, leader, engineState } of held.length > 0 ? held : shards) {
      // An engine outage affects all nodes alike, and has its own warning on the gateways.
      const isLeaderless = leader === 0 && engineState !== 'away';
      polls.set(shard, isLeaderless ? (this.#leaderlessPolls.get(shard) ?? initial) + 1 : 0);
    }
    this.#leaderlessPolls = polls;
  }

  #countLeaderless(): number {
    return [...this.#leaderlessPolls.values()].filter((polls) => polls >= LEADERLESS_POLLS).length;
  }
}
