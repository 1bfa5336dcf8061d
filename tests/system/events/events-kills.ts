/**
 * Kills a server repeatedly while users send messages and services consume events. Every acknowledged message must
 * produce an event, and all consumers must see the same history: a REST reader, a gRPC stream, a webhook, a reader that
 * starts late, and any consumer that a test adds. Set `KILLS=100` for more kills than in a regular test run.
 */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { createClient } from '@connectrpc/connect';
import { createGrpcTransport } from '@connectrpc/connect-node';
import { deliberatePause } from '../../../core/testing/deliberate-pause.ts';
import { IS_SOAK, scaleLoop } from '../../../core/testing/soak.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { TopicsService } from '../../../proto/gen/parley/events/v1/events_pb.ts';
import {
  addWebhook,
  createServiceToken,
  TopicReader,
  type Event,
} from '../../harness/users/topic-reader.ts';
import { RestUser } from '../../harness/users/rest-user.ts';
import type { ServerUnderTest } from '../../harness/server-under-test.ts';

export type ReceivedEvent = Pick<Event, 'eventId' | 'type' | 'key' | 'data'>;

/** An additional service that receives the events. */
export interface ExtraConsumer {
  readonly name: string;
  /** Whether the service has received an event since the server last started. */
  isConsuming(): Promise<boolean>;
  /** Runs while the server is down, and may kill other processes. */
  whileDown(kill: number): Promise<void>;
  listEvents(): Promise<readonly ReceivedEvent[]>;
}

export const KILLS: number = Number(process.env['KILLS'] ?? (IS_SOAK ? scaleLoop(15) : 2));
export const KILL_TEST_SETTINGS: Readonly<Record<string, string>> = {
  PARLEY_REQUEST_RATE: '1000000',
  PARLEY_WEBHOOK_PRIVATE: 'on',
  // The senders do not renew their tokens, and a run with many kills lasts longer than the default token lifetime.
  PARLEY_ACCESS_TOKEN_TTL_MS: '86400000',
};
/** Generous enough for a shared machine. */
const WAIT_MS = 180_000;
export const KILLS_MS_MAX: number = (KILLS + 1) * WAIT_MS;

const PAIRS = 8;
/**
 * Throttles sends so that the consumers keep up. That way, each kill interrupts the delivery of new events instead of
 * the same old ones.
 */
const BETWEEN_SENDS_MS = 50;
const AGAIN_MS = 200;
const TOPIC = 'message-events';

export class KillsUnderLoad {
  readonly #server: ServerUnderTest;
  readonly #other: ExtraConsumer | undefined;
  readonly #seen = {
    REST: [] as ReceivedEvent[],
    gRPC: [] as ReceivedEvent[],
    webhook: [] as ReceivedEvent[],
  };
  /** Message IDs by conversation. */
  readonly #acknowledged = new Map<string, string[]>();
  readonly #end = new AbortController();
  #token = '';
  #isWriting = true;

  /** The server must be running with KILL_TEST_SETTINGS. */
  constructor(server: ServerUnderTest, other?: ExtraConsumer) {
    this.#server = server;
    this.#other = other;
  }

  /** Rejects unless all consumers saw the same history. Returns the number of acknowledged messages. */
  async run(): Promise<number> {
    const { url } = this.#server;
    this.#token = await createServiceToken(this.#server, 'events:read');
    const users = await Promise.all(
      Array.from({ length: PAIRS * 2 }, (_, i) => new RestUser(url, `writer${i}`).signUp()),
    );
    const receiver = await this.#receive();
    const following = [this.#read('archive', this.#seen.REST), this.#stream()];
    try {
      const writing = users.slice(0, PAIRS).map((one, i) => this.#write(one, users[i + PAIRS]));
      for (let kill = 0; kill < KILLS; kill++) await this.#kill(kill);
      await this.#atWork();
      this.#isWriting = false;
      await Promise.all(writing);
      const late: ReceivedEvent[] = [];
      following.push(this.#read('late', late));
      await this.#checkHistories(late);
      return [...this.#acknowledged.values()].flat().length;
    } finally {
      this.#isWriting = false;
      this.#end.abort();
      receiver.close();
      receiver.closeAllConnections();
      await Promise.all(following);
    }
  }

  async #kill(kill: number): Promise<void> {
    await this.#atWork();
    await deliberatePause(Math.random() * 300, 'the moment of the kill');
    await (kill % 2 === 0 ? this.#server.kill() : this.#server.killAll());
    await this.#other?.whileDown(kill);
    await this.#server.start({}, WAIT_MS);
  }

  /** Waits until every consumer is active, so that a kill interrupts all of them. */
  async #atWork(): Promise<void> {
    const before = Object.entries(this.#seen).map(
      ([name, received]) => [name, received, received.length] as const,
    );
    for (const [name, received, count] of before)
      await waitFor(() => received.length > count, `events for ${name}`, { timeoutMs: WAIT_MS });
    const other = this.#other;
    if (other !== undefined)
      await waitFor(() => other.isConsuming(), `events for ${other.name}`, { timeoutMs: WAIT_MS });
  }

  async #checkHistories(late: readonly ReceivedEvent[]): Promise<void> {
    const followers = Object.entries({ 'a late reader': late, ...this.#seen }).map(
      ([name, received]): Pick<ExtraConsumer, 'name' | 'listEvents'> => ({
        name,
        listEvents: async () => received,
      }),
    );
    let first: ReadonlyMap<string, readonly ReceivedEvent[]> | undefined;
    for (const follower of [...followers, ...(this.#other === undefined ? [] : [this.#other])]) {
      let history = new Map<string, readonly ReceivedEvent[]>();
      // Wait for each conversation's last message. Any earlier message that is still missing was lost or reordered.
      const hasAll = async (): Promise<boolean> => {
        history = this.#historyIn(await follower.listEvents());
        return [...this.#acknowledged].every(([key, ids]) =>
          history.get(key)?.some(({ data }) => data['messageId'] === ids.at(-1)),
        );
      };
      await waitFor(hasAll, `the last events for ${follower.name}`, { timeoutMs: WAIT_MS });
      for (const [key, ids] of this.#acknowledged) {
        const received = history.get(key)?.map(({ data }) => data['messageId']);
        assert.deepEqual(received, ids, `${follower.name}: each message in order, under one id`);
      }
      first ??= history;
      assert.deepEqual(history, first, `${follower.name} has seen what a late reader sees`);
    }
    assert.equal(this.#acknowledged.size, PAIRS);
  }

  /** Groups events by conversation. For a duplicate event, only the first occurrence counts. */
  #historyIn(events: readonly ReceivedEvent[]): Map<string, readonly ReceivedEvent[]> {
    const history = new Map(
      [...this.#acknowledged.keys()].map((key) => [key, [] as ReceivedEvent[]]),
    );
    const known = new Set<string>();
    for (const { eventId, type, key, data } of events) {
      if (type !== 'message_sent' || known.has(eventId)) continue;
      known.add(eventId);
      history.get(key)?.push({ eventId, type, key, data: { ...data } });
    }
    return history;
  }

  async #write(writer: RestUser, reader: RestUser | undefined): Promise<void> {
    while (this.#isWriting) {
      const id = randomUUID();
      const sent = await this.#answered(() => writer.sendText(`direct:${reader?.userId}`, id, id));
      if (sent === undefined) return;
      const key = String(sent['conversationId']);
      const ids = this.#acknowledged.get(key) ?? [];
      this.#acknowledged.set(key, ids);
      ids.push(String(sent['messageId']));
      await deliberatePause(BETWEEN_SENDS_MS, 'paces the load');
    }
  }

  /** Commits after each page. */
  async #read(group: string, received: ReceivedEvent[]): Promise<void> {
    const reader = new TopicReader(this.#server.url, this.#token, group);
    for (;;) {
      const query = { waitMs: '1000', from: 'earliest' };
      const page = await this.#answered(() => reader.read(TOPIC, query));
      if (page === undefined) return;
      received.push(...(page.events ?? []));
      await this.#answered(async () => ({ status: await reader.commit(TOPIC, page.position) }));
    }
  }

  /** Streams as shown in docs/build/grpc-services.md, and reconnects after each disconnect. */
  async #stream(): Promise<void> {
    const topics = createClient(TopicsService, createGrpcTransport({ baseUrl: this.#server.url }));
    const call = { headers: { authorization: `Bearer ${this.#token}` }, signal: this.#end.signal };
    const query = { topic: TOPIC, group: 'stream' };
    await this.#answered(async () => {
      for await (const page of topics.subscribe({ ...query, from: 'earliest' }, call)) {
        this.#seen.gRPC.push(...page.events);
        await topics.commit({ ...query, position: page.position }, call);
      }
      return undefined;
    });
  }

  async #receive(): Promise<Server> {
    const receiver = createServer((request, response) => {
      json(request).then(
        (event) => {
          this.#seen.webhook.push(event as ReceivedEvent);
          response.end();
        },
        // The sender was killed mid-request.
        () => response.destroy(),
      );
    });
    // If the receiver closed a connection during a request, later events could overtake that request.
    receiver.keepAliveTimeout = 0;
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    const { port } = receiver.address() as AddressInfo;
    await addWebhook(this.#server, `http://127.0.0.1:${port}`, TOPIC);
    return receiver;
  }

  /** Retries until there is a response, because the server may be down. Returns undefined if the run is over. */
  async #answered<T extends object>(request: () => Promise<T | undefined>): Promise<T | undefined> {
    while (!this.#end.signal.aborted) {
      const answer = await request().catch(() => undefined);
      if (answer !== undefined && !('reason' in answer)) return answer;
      await deliberatePause(AGAIN_MS, 'the retry interval of the simulated client');
    }
    return undefined;
  }
}
