/**
 * Sends messages to users with push devices, and checks what the devices receive. Each message goes to a new group, so
 * no later message can replace a lost notification or repair a wrong unread count.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { call, createUsers, type Account, type ApiResponse } from '../../harness/users/accounts.ts';
import { getSlot, parseId } from '../../../core/ids.ts';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { FakeWebPush, type AcceptedPush } from '../../../services/push/testing/fake-web-push.ts';

/** With eight shards, each of three workers holds some. */
const SHARDS = 8;
export const PUSH_TRAFFIC_ENV: Readonly<Record<string, string>> = {
  PARLEY_PUSH_PRIVATE: 'on',
  PARLEY_RATE_LIMITS: 'off',
  PARLEY_SHARDS: String(SHARDS),
  PARLEY_ELECTION_TIMEOUT_MS: '1000',
  PARLEY_FLUSH_INTERVAL_MS: '15000',
};

const READERS = 6;
const READERS_PER_GROUP = 3;
const BURST = 8;
const WAIT = { timeoutMs: 90_000 };

export interface Reader extends Account {
  readonly endpoint: string;
}

/** One message for one recipient. */
export interface Incoming {
  readonly reader: Reader;
  readonly conversationId: string;
  readonly sequence: number;
  isRead: boolean;
}

export class PushTraffic {
  readonly service: FakeWebPush = new FakeWebPush();
  readonly incoming: Incoming[] = [];
  /** The URL may change between requests. */
  readonly #server: { readonly url: string };
  readonly #readers: Reader[] = [];
  #sender: Account | undefined;
  #running: Promise<void> = Promise.resolve();
  #intervalMs = 0;
  #isStopped = false;

  constructor(server: { readonly url: string }) {
    this.#server = server;
  }

  async start(intervalMs: number): Promise<void> {
    await this.service.start();
    [this.#sender] = await createUsers(this.#server.url, 'sender', 1);
    for (let i = 0; i < READERS; i++) this.#readers.push(await this.createReader(`reader${i}`));
    this.#intervalMs = intervalMs;
    this.#running = this.#run();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    return this.#running;
  }

  async close(): Promise<void> {
    await this.stop().catch(() => undefined);
    await this.service.stop();
  }

  /** The device uses UnifiedPush, which receives every retraction. */
  async createReader(name: string): Promise<Reader> {
    const [account] = (await createUsers(this.#server.url, name, 1)) as [Account];
    const subscription = this.service.subscribe();
    const push = { provider: 'unified', token: JSON.stringify(subscription) };
    await this.#request(account, 'PATCH', `/v1/devices/${account.deviceId}`, { push });
    return { ...account, endpoint: subscription.endpoint };
  }

  /** Sends one message each to `groups` new groups at once. */
  async send(readers: readonly Reader[], groups = 1): Promise<Incoming[]> {
    const sender = this.#sender ?? assert.fail('the traffic has not started');
    const members = readers.map(({ userId }) => userId);
    const creating = Array.from({ length: groups }, () =>
      this.#request(sender, 'POST', '/v1/conversations', {
        requestId: randomUUID(),
        name: 'crew',
        members,
      }),
    );
    const sending = (await Promise.all(creating)).map(async (group) => {
      const conversationId = String(group['conversationId']);
      const message = {
        clientMessageId: randomUUID(),
        body: { message: { text: { body: 'news' } } },
      };
      const path = `/v1/conversations/${conversationId}/messages`;
      const sequence = Number((await this.#request(sender, 'POST', path, message))['sequence']);
      return readers.map((reader) => ({ reader, conversationId, sequence, isRead: false }));
    });
    const sent = (await Promise.all(sending)).flat();
    this.incoming.push(...sent);
    return sent;
  }

  async sendToEveryShard(readers: readonly Reader[]): Promise<Incoming[]> {
    const sent: Incoming[] = [];
    const getShard = ({ conversationId }: Incoming): number =>
      getSlot(parseId('cnv', conversationId, 'conversationId')) % SHARDS;
    while (new Set(sent.map(getShard)).size < SHARDS)
      sent.push(...(await this.send(readers, BURST)));
    return sent;
  }

  listPushes({ reader, conversationId, sequence }: Incoming, kind = 'message'): AcceptedPush[] {
    return this.service.taken.filter(
      ({ endpoint, payload }) =>
        payload['conversationId'] === conversationId &&
        endpoint === reader.endpoint &&
        payload['sequence'] === sequence &&
        payload['kind'] === kind,
    );
  }

  async waitForPushes(expected: readonly Incoming[], kind = 'message'): Promise<void> {
    let missing = [...expected];
    await waitFor(
      () =>
        (missing = missing.filter((one) => this.listPushes(one, kind).length === 0)).length === 0,
      () => {
        const names = missing.map((one) => `${this.incoming.indexOf(one)} ${one.conversationId}`);
        return `${missing.length} of ${expected.length} "${kind}" pushes: ${names.join(', ')}`;
      },
      WAIT,
    );
  }

  /** Waits for several more messages and their notifications. */
  async waitForProgress(): Promise<void> {
    const from = this.incoming.length;
    await waitFor(() => this.incoming.length >= from + BURST * READERS_PER_GROUP, 'sends', WAIT);
    await this.waitForPushes(this.incoming.slice(from));
  }

  /** Returns the first copy of each repeated notification, and checks that the device replaces it with the others. */
  listRepeated(): AcceptedPush[] {
    return this.incoming.flatMap((one) => {
      const copies = this.listPushes(one);
      for (const { topic } of copies) assert.equal(topic, one.conversationId, 'the collapse key');
      return copies.length > 1 ? copies.slice(0, 1) : [];
    });
  }

  /**
   * Sends a burst that all workers handle at once. Their requests can reach the push service in any order, so the
   * highest badge must be exact. The badge of the single message that follows must be exact too.
   */
  async checkBadges(): Promise<void> {
    // A notification from a shard shows that its worker has processed the earlier reads.
    await this.sendToEveryShard(this.#readers.slice(0, 1));
    await this.waitForPushes(this.incoming);
    for (const groups of [BURST, 1]) {
      const sent = await this.send(this.#readers, groups);
      await this.waitForPushes(sent);
      const badges = this.#readers.map((reader) => {
        const pushes = sent.flatMap((one) => (one.reader === reader ? this.listPushes(one) : []));
        return Math.max(...pushes.map(({ payload }) => Number(payload['badge'])));
      });
      const unread = this.#readers.map((reader) => this.#listUnread(reader).length);
      assert.deepEqual(badges, unread, `the badges after ${groups} messages at once`);
    }
  }

  async checkBadgesInPause(): Promise<void> {
    await this.stop();
    await this.checkBadges();
    this.#running = this.#run();
  }

  /** Reads every message, and waits for the retractions. */
  async readAll(): Promise<void> {
    const reading = this.#readers.map(async (reader) => {
      const unread = this.#listUnread(reader);
      for (let at = 0; at < unread.length; at += 50)
        await this.#read(reader, unread.slice(at, at + 50));
      await this.waitForPushes(unread, 'read');
    });
    await Promise.all(reading);
  }

  async #run(): Promise<void> {
    this.#isStopped = false;
    for (let turn = 0; !this.#isStopped; turn++) {
      const readers = this.#readers.filter((_, i) => (i + turn) % READERS < READERS_PER_GROUP);
      // Only notified messages are read, so every message needs a notification.
      const shown = this.incoming.findLast((one) => !one.isRead && this.listPushes(one).length > 0);
      await Promise.all([
        this.send(readers),
        shown && this.#readers.includes(shown.reader) && this.#read(shown.reader, [shown]),
        deliberatePause(this.#intervalMs, 'paces the load'),
      ]);
    }
  }

  #listUnread(reader: Reader): Incoming[] {
    return this.incoming.filter((one) => one.reader === reader && !one.isRead);
  }

  async #read(reader: Reader, messages: readonly Incoming[]): Promise<void> {
    const read = messages.map(({ conversationId, sequence }) => ({ conversationId, sequence }));
    await this.#request(reader, 'POST', '/v1/receipts', { read });
    for (const one of messages) one.isRead = true;
  }

  /** Retries, because a node may be down. */
  #request(
    account: Account,
    method: string,
    path: string,
    body: object,
  ): Promise<ApiResponse['body']> {
    let last: ApiResponse | undefined;
    return waitFor(
      async () => {
        const options = { body, token: account.accessToken };
        last = await call(this.#server.url, method, path, options).catch(() => undefined);
        return last !== undefined && last.status < 300 && last.body;
      },
      () => `${path} to succeed. The last response was ${JSON.stringify(last)}`,
      WAIT,
    );
  }
}
