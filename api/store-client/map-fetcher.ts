/** In a large cluster, stores announce only the version of their map. A gateway fetches one copy from any of them. */
import type { Clock, Timer, Timers } from '../../core/clock.ts';

interface MapFetcherOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly getVersion: () => number;
  readonly request: (store: number) => void;
}

/** The store that commits a map announces it first. Without this wait, it would serve every gateway. */
const COLLECT_MS = 50;
const RETRY_MS = 1000;

export class MapFetcher {
  readonly #options: MapFetcherOptions;
  /** The version at each store that has not been sent a request for it. A store announces it again on a new Link. */
  readonly #offers = new Map<number, number>();
  #timer: Timer | undefined;

  constructor(options: MapFetcherOptions) {
    this.#options = options;
  }

  onVersion(store: number, version: number): void {
    if (version <= this.#options.getVersion()) return;
    this.#offers.set(store, version);
    if (this.#timer !== undefined) return;
    this.#timer = this.#options.timers.after(COLLECT_MS, () => this.#fetch());
  }

  onDisconnect(store: number): void {
    this.#offers.delete(store);
  }

  #fetch(): void {
    const { clock, timers, getVersion, request } = this.#options;
    this.#timer = undefined;
    const newest = Math.max(getVersion() + 1, ...this.#offers.values());
    const stores = [...this.#offers.keys()].filter((one) => this.#offers.get(one) === newest);
    // The clock spreads the gateways over the stores.
    const store = stores[Math.floor(clock.monotonicMs() * 1000) % stores.length];
    if (store === undefined) return;
    this.#offers.delete(store);
    request(store);
    this.#timer = timers.after(RETRY_MS, () => this.#fetch());
  }
}
