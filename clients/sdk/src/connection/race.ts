/**
 * Chooses the transport for a connection. The transport that last worked for the URL is tried first. If it fails or
 * does not open in time, the next transport starts in parallel, and the first one to receive a response from the server
 * wins.
 */
import type { HostPort } from '../host.ts';
import type { ResilientStore } from '../storage/resilient-store.ts';
import type { StoredPair } from '../storage/store-port.ts';
import { Attempt } from './attempt.ts';
import type { Transport, TransportEvents, TransportName } from './transport.ts';

/** The initial delay before trying WebSocket again after falling back to another transport. The delay doubles with each retry. */
const AGAIN_MS = 60_000;
const AGAIN_MS_MAX = 3_600_000;

interface RaceOptions {
  /** The transports to try, in order of preference. */
  readonly transports: readonly Transport[];
  readonly host: HostPort;
  readonly store: Pick<ResilientStore, 'writeCache'>;
}

export class Race {
  readonly #options: RaceOptions;
  /** Maps each URL to the name of the transport that last worked for it. */
  readonly #preferred = new Map<unknown, unknown>();
  #upgradeDelayMs = AGAIN_MS;

  constructor(options: RaceOptions) {
    this.#options = options;
  }

  /** Loads the data stored by a previous run. */
  restore(pairs: readonly StoredPair[]): void {
    for (const { key, value } of pairs) this.#preferred.set(key[1], value);
  }

  open(url: string, events: TransportEvents): Attempt {
    const { transports, host } = this.#options;
    const last = this.#preferred.get(url);
    const first = transports.filter(({ name }) => name === last);
    const attempt: Attempt = new Attempt({
      url,
      host,
      events,
      transports: [...first, ...transports.filter(({ name }) => name !== last)],
      onWin: ({ name }) => this.#onWin({ url, name }, attempt),
    });
    return attempt;
  }

  #onWin({ url, name }: { readonly url: string; readonly name: TransportName }, on: Attempt): void {
    const { transports } = this.#options;
    if (name !== (this.#preferred.get(url) ?? transports[0]?.name)) this.#remember(url, name);
    const webSocket = transports.find((each) => each.name === 'websocket');
    if (name === 'websocket') this.#upgradeDelayMs = AGAIN_MS;
    else if (webSocket !== undefined) this.#scheduleUpgrade(webSocket, url, on);
  }

  #remember(url: string, name: TransportName): void {
    this.#preferred.set(url, name);
    const put = { table: 'meta' as const, key: ['transport', url], value: name };
    // If this write fails, the client simply tries the preferred transport first the next time it starts.
    this.#options.store.writeCache([put]).catch(() => undefined);
  }

  /**
   * Switches a live connection back to WebSocket as soon as a socket can be opened, so that a brief failure does not
   * leave the client on a fallback transport forever.
   */
  #scheduleUpgrade(webSocket: Transport, url: string, on: Attempt): void {
    const waitMs = this.#upgradeDelayMs;
    this.#upgradeDelayMs = Math.min(2 * waitMs, AGAIN_MS_MAX);
    on.schedule(waitMs, () => {
      const probe = webSocket.open(url, {
        opened: () => {
          probe.close(1000, '');
          if (on.isOver) return;
          this.#remember(url, 'websocket');
          on.reconnect();
        },
        frames: () => undefined,
        closed: () => {
          if (!on.isOver) this.#scheduleUpgrade(webSocket, url, on);
        },
      });
    });
  }
}
