/** A server and its clients, connected by a network that tests can disrupt. */
import { createClient } from '../src/client.ts';
import type { Client } from '../src/client-interface.ts';
import type { Timeline } from '../src/conversation-interface.ts';
import type { E2eePort } from '../src/e2ee/e2ee-interface.ts';
import type { MessageRow, Row } from '../src/message-interface.ts';
import type { ConversationId, UserId } from '../src/protocol/contract.ts';
import { encodeId } from '../src/protocol/ids.ts';
import { memoryStore } from '../src/storage/memory.ts';
import type { StorePort } from '../src/storage/store-port.ts';
import { FakeHost } from './fake-host.ts';
import { FakeServer } from './fake-server.ts';
import { bindMethods } from './store-methods.ts';

export function userId(n: number): UserId {
  return encodeId(
    'usr',
    Uint8Array.from({ length: 16 }, (_, i) => (i === 15 ? n : i === 6 ? 0x70 : 1)),
  );
}

export const ANA: UserId = userId(1);
export const BO: UserId = userId(2);
export const CY: UserId = userId(3);

export interface TestDevice {
  readonly client: Client;
  readonly host: FakeHost;
  readonly store: StorePort;
  /** Simulates a client crash. The client's code stops running, but its stored data survives. */
  crash(): void;
}

export interface TestDeviceOptions {
  readonly store?: StorePort;
  readonly deviceId?: string;
  readonly seed?: number;
  readonly host?: FakeHost;
  readonly cacheBytesMax?: number | undefined;
  readonly e2ee?: E2eePort | undefined;
}

export class ClientFixture {
  readonly server: FakeServer = new FakeServer();
  readonly #phones: { host: FakeHost; crash(): void }[] = [];

  constructor() {
    this.server.users.set(ANA, 'Ana');
    this.server.users.set(BO, 'Bo');
    this.server.users.set(CY, 'Cy');
  }

  createDevice(user: UserId, o: TestDeviceOptions = {}): TestDevice {
    const host = o.host ?? new FakeHost(o.seed ?? this.#phones.length + 1);
    const store = o.store ?? memoryStore();
    const deviceId = o.deviceId ?? `dev_${user}_${this.#phones.length}`;
    const gate = { isDead: false };
    const client = createClient({
      url: 'http://fake',
      credential: async () => ({ token: `token ${user}`, userId: user, deviceId }),
      store: createCrashableStore(store, gate),
      transports: [this.server.createTransport(user, deviceId)],
      host,
      ...(o.cacheBytesMax === undefined ? {} : { cacheBytesMax: o.cacheBytesMax }),
      ...(o.e2ee === undefined ? {} : { e2ee: o.e2ee }),
    });
    const crash = (): void => {
      gate.isDead = true;
      for (const connection of [...this.server.connections])
        if (connection.deviceId === deviceId) connection.disconnect();
    };
    const phone = { client, host, store, crash };
    this.#phones.push(phone);
    return phone;
  }

  /** Advances time for all clients. */
  async advance(ms: number): Promise<void> {
    const step = Math.min(ms, 50);
    for (let done = 0; done <= ms; done += Math.max(step, 1))
      for (const phone of this.#phones) await phone.host.advance(step);
  }

  async startDevice(user: UserId, o: TestDeviceOptions = {}): Promise<TestDevice> {
    const phone = this.createDevice(user, o);
    await phone.client.start();
    await this.advance(500);
    return phone;
  }
}

/** Wraps a store so that a crash stops its writes at a transaction boundary. */
function createCrashableStore(store: StorePort, gate: { isDead: boolean }): StorePort {
  const never = new Promise<never>(() => undefined);
  return {
    ...bindMethods(store),
    readOwn: (table, range) => (gate.isDead ? never : store.readOwn(table, range)),
    readCache: (table, range) => (gate.isDead ? never : store.readCache(table, range)),
    writeOwn: (puts, fence) => (gate.isDead ? never : store.writeOwn(puts, fence)),
    writeCache: (puts, fence) => (gate.isDead ? never : store.writeCache(puts, fence)),
  };
}

export function textContent(text: string): { text: { body: string } } {
  return { text: { body: text } };
}

export function getTexts(timeline: Timeline): string[] {
  return messages(timeline).map((row) =>
    row.deleted ? '(deleted)' : (row.content?.text?.body ?? ''),
  );
}

export function messages(timeline: Timeline): MessageRow[] {
  return timeline.get().rows.filter((row): row is MessageRow => row.is === 'message');
}

export function getKeys(rows: readonly Row[]): string[] {
  return rows.map((row) => row.key);
}

export type { ConversationId };
