/** One thread's APNs and FCM clients for the applications that have their own credentials. */
import { isDeepStrictEqual } from 'node:util';
import type { ApplicationId } from '../../core/rules/application.ts';
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import type { PushCredentials } from '../accounts/applications/contract.ts';
import type { MobileProvider, Provider } from './contract.ts';

interface ProvidersOptions {
  /** Rejects for an unknown application, which must not fall back to the server's credentials. */
  readonly getCredentials: (application: ApplicationId) => Promise<PushCredentials>;
  readonly create: (name: MobileProvider, own: PushCredentials) => Promise<Provider | undefined>;
  readonly clock: Clock;
  readonly timers: Timers;
}

interface Entry {
  checkedMs: number;
  /** Concurrent sends share a lookup. */
  lookup?: Promise<Provider | undefined>;
  credentials?: PushCredentials[MobileProvider];
  provider?: Provider | undefined;
}

const FRESH_MS = 1_000;
/** Long, because Apple treats frequent reconnects as an attack. */
const IDLE_MS = 3_600_000;
const ENTRIES_MAX = 2_000;

export class ApplicationProviders {
  readonly #options: ProvidersOptions;
  /** The least recently checked entry is first. */
  readonly #entries = new Map<string, Entry>();
  #idleTimer: Timer | undefined;
  #isStopped = false;

  constructor(options: ProvidersOptions) {
    this.#options = options;
  }

  /** Returns undefined if the application uses the server's credentials. */
  find(application: ApplicationId, name: MobileProvider): Promise<Provider | undefined> {
    if (this.#isStopped)
      return Promise.reject(new ParleyError('DRAINING', 'the server is stopping'));
    const { clock, timers } = this.#options;
    const key = `${name} ${application}`;
    const entry = this.#entries.get(key) ?? { checkedMs: 0 };
    if (entry.lookup && clock.monotonicMs() - entry.checkedMs < FRESH_MS) return entry.lookup;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    // Lookups must not overlap, or each could open a client.
    entry.checkedMs = Infinity;
    entry.lookup = this.#refresh(entry, application, name).finally(() => {
      entry.checkedMs = clock.monotonicMs();
    });
    this.#idleTimer ??= timers.every(IDLE_MS, () => this.#evict());
    this.#evict();
    return entry.lookup;
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#idleTimer?.cancel();
    await Promise.all([...this.#entries.values()].map(close));
  }

  async #refresh(
    entry: Entry,
    application: ApplicationId,
    name: MobileProvider,
  ): Promise<Provider | undefined> {
    const own = await this.#options.getCredentials(application);
    if (isDeepStrictEqual(own[name], entry.credentials)) return entry.provider;
    const previous = entry.provider;
    entry.provider = await this.#options.create(name, own);
    entry.credentials = own[name];
    // Its requests in flight fail, and are retried with the new credentials.
    await previous?.stop();
    return entry.provider;
  }

  #evict(): void {
    const idleBeforeMs = this.#options.clock.monotonicMs() - IDLE_MS;
    for (const [key, entry] of this.#entries) {
      if (this.#entries.size <= ENTRIES_MAX && entry.checkedMs > idleBeforeMs) return;
      this.#entries.delete(key);
      void close(entry);
    }
  }
}

async function close(entry: Entry): Promise<void> {
  await entry.lookup?.catch(() => undefined);
  await entry.provider?.stop();
}
