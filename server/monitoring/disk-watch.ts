/** Polls the store for low disk space, so that /readyz can report it without waiting for the store's thread. */
import type { Timer, Timers } from '../../core/clock.ts';

interface DiskWatchOptions {
  readonly config: { readonly clusterNodes: readonly string[] };
  readonly timers: Timers;
  readonly store: { isDiskLow(): Promise<boolean> };
  /** Returns undefined if no gateway runs on this node. */
  readonly gateway: () =>
    | { setDiskWarnings(warnings: readonly string[]): Promise<void> }
    | undefined;
}

const POLL_MS = 1000;

export class DiskWatch {
  readonly #options: DiskWatchOptions;
  #timer: Timer | undefined;
  #isPolling = false;
  #isLow = false;

  constructor(options: DiskWatchOptions) {
    this.#options = options;
  }

  get warnings(): readonly string[] {
    if (!this.#isLow) return [];
    // In a cluster, the node hands over its shards to nodes that have space.
    const isClustered = this.#options.config.clusterNodes.length > 0;
    const sends = isClustered ? 'sends to shards that this node leads' : 'sends';
    return [`the disk is nearly full: ${sends} are rejected`];
  }

  start(): void {
    this.#timer ??= this.#options.timers.every(POLL_MS, () => void this.#poll());
    void this.#poll();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  async #poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    try {
      const isLow = await this.#options.store.isDiskLow();
      if (isLow === this.#isLow) return;
      this.#isLow = isLow;
      await this.#options.gateway()?.setDiskWarnings(this.warnings);
    } catch {
      // A call fails only while the store restarts or the node stops.
    } finally {
      this.#isPolling = false;
    }
  }
}
