/** Simulates the tabs of one browser profile, which share one store, one set of locks and one server. */
import { createClient } from '../src/client.ts';
import type { Client } from '../src/client-interface.ts';
import type { Lease, LockPort } from '../src/tabs/locks.ts';
import { memoryStore } from '../src/storage/memory.ts';
import type { StorePort } from '../src/storage/store-port.ts';
import { FakeHost } from './fake-host.ts';
import { ANA, BO, CY, textContent, ClientFixture } from './client-fixture.ts';

/** Mimics the Web Locks API: a tab that steals the lock jumps ahead of all waiting tabs. */
class ProfileLocks implements LockPort {
  #lose: (() => void) | undefined;
  readonly #line: (() => void)[] = [];

  async take(): Promise<Lease> {
    this.#lose?.();
    return this.#grant();
  }

  wait(_name: string, signal: AbortSignal): Promise<Lease> {
    return new Promise((resolve, reject) => {
      const next = (): void => resolve(this.#grant());
      this.#line.push(next);
      signal.addEventListener('abort', () => {
        if (!this.#line.includes(next)) return;
        this.#line.splice(this.#line.indexOf(next), 1);
        reject(new Error('aborted'));
      });
      if (this.#lose === undefined) this.#line.shift()?.();
    });
  }

  #grant(): Lease {
    let lose = (): void => undefined;
    const lost = new Promise<void>((resolve) => {
      lose = resolve;
    });
    this.#lose = lose;
    return {
      lost,
      release: () => {
        if (this.#lose !== lose) return;
        this.#lose = undefined;
        this.#line.shift()?.();
      },
    };
  }
}

export class TabsFixture {
  readonly fixture: ClientFixture = new ClientFixture();
  readonly store: StorePort = memoryStore();
  readonly locks: LockPort = new ProfileLocks();
  readonly hosts: FakeHost[] = [];

  createTab(o: { readonly withLocks?: boolean; readonly store?: StorePort } = {}): Client {
    const host = new FakeHost(this.hosts.length + 50);
    this.hosts.push(host);
    return createClient({
      url: 'http://fake',
      credential: async () => ({ token: 't', userId: ANA, deviceId: 'dev_ana' }),
      store: o.store ?? this.store,
      transports: [this.fixture.server.createTransport(ANA, 'dev_ana')],
      host,
      ...(o.withLocks === false ? {} : { locks: this.locks }),
    });
  }

  async open(o: Parameters<TabsFixture['createTab']>[0] = {}): Promise<Client> {
    const client = this.createTab(o);
    await client.start();
    await this.advance(300);
    return client;
  }

  /** Simulates an earlier tab that left behind stored data and two conversations. */
  async seedFromClosedTab(): Promise<void> {
    const tab = await this.open();
    tab.direct(BO).send(textContent('before'));
    tab.direct(CY).send(textContent('before'));
    await this.advance(2_000);
    await tab.stop();
  }

  /** Returns the text of each message that the server has received, in order. */
  getSentTexts(): (string | undefined)[] {
    return this.fixture.server.direct(ANA, BO).texts;
  }

  async advance(ms: number): Promise<void> {
    for (let done = 0; done < ms; done += 50) for (const host of this.hosts) await host.advance(50);
  }
}
