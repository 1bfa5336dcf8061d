/** A device with a complete SDK client, whose clock follows the server's leaps. */
import {
  type Client,
  createClient,
  type MessageRow,
  memoryStore,
  type Row,
  type Timeline,
} from '@parley/sdk';
import { type Auth, createAuth } from '@parley/sdk/auth';
import { type EndToEnd, endToEnd } from '@parley/sdk/e2ee';
import { nodeWebSocket } from '@parley/sdk/node';
import { platformHost } from '../../../../clients/sdk/src/host.ts';
import { waitFor } from '../../../../core/testing/wait-for.ts';
import type { WorldServer } from './world-server.ts';

export class WorldDevice {
  readonly name: string;
  readonly auth: Auth;
  client!: Client;
  e2ee!: EndToEnd;
  isOnline = false;
  readonly #server: WorldServer;
  readonly #store = memoryStore();

  constructor(server: WorldServer, name: string) {
    this.#server = server;
    this.name = name;
    const nowMs = (): number => Date.now() + server.offsetMs;
    this.auth = createAuth({ url: server.url, device: { name }, nowMs });
  }

  /** Starts a new client on the device's stored data, like a page load. */
  async start(phase: 'ready' | 'locked' = 'ready'): Promise<void> {
    await this.stop();
    const server = this.#server;
    this.e2ee = endToEnd({ replaceUnusedKeys: true, packagesMax: 4 });
    this.client = createClient({
      url: server.url,
      credential: (why) => this.auth.credential(why),
      transports: [await nodeWebSocket()],
      e2ee: this.e2ee,
      store: this.#store,
      host: {
        ...platformHost(),
        nowMs: () => Date.now() + server.offsetMs,
        monotonicMs: () => performance.now() + server.offsetMs,
      },
    });
    this.isOnline = true;
    await this.client.start();
    await this.waitUntilLive();
    await this.e2ee.keyHolders('current');
    await waitFor(
      () => this.e2ee.state.get().phase === phase,
      () => `${this.name} to be ${phase}, not ${this.e2ee.state.get().phase}`,
    );
  }

  async stop(): Promise<void> {
    if (!this.isOnline) return;
    this.isOnline = false;
    await this.client.stop();
  }

  async waitUntilLive(): Promise<void> {
    await waitFor(
      () => this.client.connection.get().phase === 'live',
      () => `${this.name} to connect: ${JSON.stringify(this.client.connection.get())}`,
    );
  }

  async getId(): Promise<string> {
    return (await this.auth.current())?.deviceId ?? '';
  }

  /** Keeps the whole conversation on screen during `work`. `readRows` loads earlier rows as a user who scrolls up does. */
  async view<T>(
    id: string,
    work: (readRows: () => Promise<readonly Row[]>) => Promise<T>,
  ): Promise<T> {
    const timeline = this.client.conversation(id).timeline('latest', { keepOpen: true });
    try {
      return await work(() => loadRows(timeline));
    } finally {
      timeline.close();
    }
  }

  /** Keeps the message on screen during `work`. */
  viewMessage<T>(id: string, key: string, work: (row: MessageRow) => Promise<T>): Promise<T> {
    return this.view(id, async (readRows) => {
      const row = await waitFor(async () => {
        const found = (await readRows()).find((each) => each.key === key);
        return found?.is === 'message' && found;
      }, `${this.name} to show the message ${key}`);
      return work(row);
    });
  }
}

async function loadRows(timeline: Timeline): Promise<readonly Row[]> {
  const { rows, loading } = timeline.get();
  if (loading === undefined && rows.some(({ is }) => is === 'hole')) await timeline.more('older');
  return timeline.get().rows;
}
