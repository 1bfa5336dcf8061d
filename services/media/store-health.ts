/** Detects outages of the file store, and fails its calls at once while an outage lasts. */
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { toParleyError } from '../../core/errors.ts';
import { ProbedService } from '../../platform/outbound/probed-service.ts';
import type { FileStore, ProbedStore } from './ports.ts';

const PROBE_MS = 1_000;

export class StoreHealth extends ProbedService {
  /** The same store. Calls that began before the outage was known keep their own deadlines. */
  readonly files: FileStore;
  readonly #timers: Timers;
  readonly #hangWatch: Timer;

  constructor(store: ProbedStore, clock: Clock, timers: Timers) {
    super({ probe: () => store.probe(), waitMsMax: PROBE_MS, clock, timers });
    this.#timers = timers;
    // Gateway threads use a directory directly.
    this.#hangWatch = timers.every(PROBE_MS, () => {
      if (store.isHung === true) void this.check();
    });
    const { pieces } = store;
    this.files = {
      pieces: {
        list: (key) => this.#call(() => pieces.list(key)),
        put: (key, position, bytes) => this.#call(() => pieces.put(key, position, bytes)),
        read: (key, position) => this.#call(() => pieces.read(key, position)),
        remove: (key, position) => this.#call(() => pieces.remove(key, position)),
        removeOrphans: (beforeMs) => this.#call(() => pieces.removeOrphans(beforeMs)),
      },
      verifiesHashes: store.verifiesHashes.bind(store),
      limitLinkExpiry: store.limitLinkExpiry.bind(store),
      createPartLink: store.createPartLink.bind(store),
      createLink: store.createLink.bind(store),
      begin: (key) => this.#call(() => store.begin(key)),
      put: (file, part, bytes) => this.#call(() => store.put(file, part, bytes)),
      listParts: (file) => this.#call(() => store.listParts(file)),
      finish: (file, parts) => this.#call(() => store.finish(file, parts)),
      read: (file, range) => this.#read(store.read(file, range)),
      remove: (file) => this.#call(() => store.remove(file)),
      setLinksEnabled: (file, isEnabled) =>
        this.#call(() => store.setLinksEnabled(file, isEnabled)),
      has: (file) => this.#call(() => store.has(file)),
      readMarker: () => this.#call(() => store.readMarker()),
      writeMarker: (text) => this.#call(() => store.writeMarker(text)),
    };
  }

  override stop(): void {
    super.stop();
    this.#hangWatch.cancel();
  }

  async #call<T>(work: () => Promise<T>): Promise<T> {
    if (this.outage !== undefined) throw this.outage;
    const slow = this.#timers.after(PROBE_MS, () => void this.check());
    try {
      return await work();
    } catch (error) {
      if (toParleyError(error).reason === 'BACKEND_UNAVAILABLE') void this.check();
      throw error;
    } finally {
      slow.cancel();
    }
  }

  async *#read(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    const chunks = content[Symbol.asyncIterator]();
    try {
      let next = await this.#call(() => chunks.next());
      for (; next.done !== true; next = await chunks.next()) yield next.value;
    } finally {
      await chunks.return?.();
    }
  }
}
