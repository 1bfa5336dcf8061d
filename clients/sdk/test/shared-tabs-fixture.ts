/** Simulates the tabs of a browser profile that opts in to `tabs`. Each tab can freeze or crash at any point. */
import { createClient } from '../src/client.ts';
import type { Client, ClientOptions } from '../src/client-interface.ts';
import type { Transport } from '../src/connection/transport.ts';
import { memoryStore } from '../src/storage/memory.ts';
import type { StorePort } from '../src/storage/store-port.ts';
import type { ChannelConstructor, ChannelLike } from '../src/tabs/channel-locks.ts';
import type { Lease, LockPort } from '../src/tabs/locks.ts';
import { sharedTabs } from '../src/tabs/shared-tabs.ts';
// Loading a module takes real time, which must not pass while a test advances the fake clock.
import '../src/tabs/tab-session.ts';
import { ANA, ClientFixture } from './client-fixture.ts';
import { FakeHost, settle } from './fake-host.ts';
import type { Envelope } from '../src/tabs/tab-messages.ts';

const STEP_MS = 100;

/** Delivers the platform's events to a page. They wait while the page is frozen, and are lost once it has crashed. */
class Page {
  state: 'running' | 'frozen' | 'crashed' = 'running';
  readonly onCrash: (() => void)[] = [];
  readonly #waiting: (() => void)[] = [];

  run(task: () => void): void {
    if (this.state === 'running') task();
    else if (this.state === 'frozen') this.#waiting.push(task);
  }

  pass<T>(work: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) =>
      this.run(
        () =>
          void work().then(
            (value) => this.run(() => resolve(value)),
            (error: unknown) => this.run(() => reject(error as Error)),
          ),
      ),
    );
  }

  resume(): void {
    if (this.state !== 'frozen') return;
    this.state = 'running';
    for (const task of this.#waiting.splice(0)) task();
  }
}

/** Mimics the Web Locks API for one lock. */
class Lock {
  #holder: { readonly page: Page; lose(): void } | undefined;
  #line: { readonly page: Page; grant(): void }[] = [];

  open(page: Page): LockPort {
    page.onCrash.push(() => {
      this.#line = this.#line.filter((each) => each.page !== page);
      if (this.#holder?.page === page) this.#release();
    });
    return {
      take: () => page.pass(async () => this.#grant(page)),
      tryTake: () => page.pass(async () => (this.#holder ? undefined : this.#grant(page))),
      wait: (_name, signal) => page.pass(() => this.#wait(page, signal)),
    };
  }

  #wait(page: Page, signal: AbortSignal): Promise<Lease> {
    return new Promise((resolve, reject) => {
      const waiter = { page, grant: () => resolve(this.#grant(page)) };
      const abort = (): void => {
        this.#line = this.#line.filter((each) => each !== waiter);
        reject(new Error('aborted'));
      };
      if (signal.aborted) return abort();
      this.#line.push(waiter);
      signal.addEventListener('abort', abort);
      if (this.#holder === undefined) this.#release();
    });
  }

  #grant(page: Page): Lease {
    const holder = { page, lose: (): void => undefined };
    const lost = new Promise<void>((resolve) => {
      holder.lose = () => page.run(resolve);
    });
    this.#holder?.lose();
    this.#holder = holder;
    return { lost, release: () => page.run(() => this.#holder === holder && this.#release()) };
  }

  #release(): void {
    this.#holder = undefined;
    this.#line.shift()?.grant();
  }
}

export interface Tab {
  readonly client: Client;
  readonly host: FakeHost;
  readonly page: Page;
  freeze(): void;
  resume(): void;
  crash(): void;
}

interface TabOptions extends Pick<ClientOptions, 'e2ee' | 'media'> {
  /** Opens a tab without the `tabs` option. */
  readonly isAlone?: boolean;
}

export class SharedTabsFixture {
  readonly server: ClientFixture['server'] = new ClientFixture().server;
  readonly store: StorePort = memoryStore();
  readonly tabs: Tab[] = [];
  /** Changes each message between tabs before it arrives. */
  rewrite: ((message: Envelope) => void) | undefined;
  readonly #lock = new Lock();
  readonly #channels = new Map<ChannelLike, Page>();
  #elapsedMs = 0;

  create({ isAlone = false, ...options }: TabOptions = {}): Tab {
    const page = new Page();
    const host = new FakeHost(this.tabs.length + 50);
    host.jumpClock(this.#elapsedMs);
    const client = createClient({
      ...options,
      url: 'http://fake',
      credential: async () => ({ token: 't', userId: ANA, deviceId: 'dev_ana' }),
      store: this.#openStore(page),
      transports: [this.#openTransport(page)],
      host,
      locks: this.#lock.open(page),
      ...(!isAlone && { tabs: sharedTabs(this.#openChannels(page)) }),
    });
    const freeze = (): void => {
      if (page.state === 'running') page.state = 'frozen';
    };
    const crash = (): void => {
      page.state = 'crashed';
      for (const cleanup of page.onCrash.splice(0)) cleanup();
    };
    const tab = { client, host, page, freeze, crash, resume: () => page.resume() };
    this.tabs.push(tab);
    return tab;
  }

  async open(options?: TabOptions): Promise<Tab> {
    const tab = this.create(options);
    let isStarted = false;
    const starting = tab.client.start().finally(() => (isStarted = true));
    for (let steps = 0; steps < 100; steps++) {
      await this.advance(300);
      if (isStarted) return starting.then(() => tab);
    }
    throw new Error('the tab did not start');
  }

  async advance(ms: number): Promise<void> {
    await settle();
    for (let done = 0; done < ms; done += STEP_MS) {
      this.#elapsedMs += STEP_MS;
      for (const { host, page } of [...this.tabs])
        if (page.state === 'running') await host.advance(STEP_MS);
        else host.jumpClock(STEP_MS);
    }
  }

  #openStore(page: Page): StorePort {
    const { store } = this;
    return {
      open: async () => undefined,
      close: async () => undefined,
      claim: () => page.pass(() => store.claim()),
      wipe: (database) => page.pass(() => store.wipe(database)),
      readOwn: (table, range) => page.pass(() => store.readOwn(table, range)),
      readCache: (table, range) => page.pass(() => store.readCache(table, range)),
      writeOwn: (puts, fence) => page.pass(() => store.writeOwn(puts, fence)),
      writeCache: (puts, fence) => page.pass(() => store.writeCache(puts, fence)),
    };
  }

  #openTransport(page: Page): Transport {
    const transport = this.server.createTransport(ANA, 'dev_ana');
    return {
      name: 'websocket',
      open: (url, events) => {
        const connection = transport.open(url, {
          opened: () => page.run(() => events.opened()),
          frames: (frames) => page.run(() => events.frames(frames)),
          closed: (code, reason) => page.run(() => events.closed(code, reason)),
        });
        page.onCrash.push(() => connection.close(1006, ''));
        return {
          send: (frames) => page.run(() => connection.send(frames)),
          close: (code, reason) => page.run(() => connection.close(code, reason)),
        };
      },
    };
  }

  #openChannels(page: Page): ChannelConstructor {
    const channels = this.#channels;
    const rewrite = (message: unknown): void => this.rewrite?.(message as Envelope);
    return class implements ChannelLike {
      onmessage: ChannelLike['onmessage'] = null;

      constructor() {
        channels.set(this, page);
      }

      postMessage(message: unknown): void {
        if (!channels.has(this)) throw new Error('the channel is closed');
        for (const [other, receiver] of channels) {
          if (other === this) continue;
          const data = structuredClone(message);
          rewrite(data);
          const event = { data } as never;
          const deliver = (): unknown => channels.has(other) && other.onmessage?.(event);
          page.run(() => queueMicrotask(() => receiver.run(deliver)));
        }
      }

      close(): void {
        channels.delete(this);
      }
    };
  }
}
