/**
 * The `events` scenario: pairs of users exchange messages for a while, then a service streams all the events from the
 * topic, once while the search index is catching up and once with no other load. The service then tails the topic while
 * the users keep sending.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { round } from './fleet.ts';
import type { Report } from './options.ts';
import { waitForIndex } from './search.ts';
import type { ServerUnderLoad } from './server-process.ts';

const TOPIC = 'message-events';
/** The topic is considered fully read once no event has arrived for this long. */
const QUIET_MS = 3_000;
/** The prefix of each stream message: one flags byte and a four-byte length. */
const ENVELOPE_BYTES = 5;

/** The parts of the response that we count. JSON parsing is native code, which keeps the reader's overhead low. */
interface Page {
  readonly events?: readonly {
    readonly type: string;
    readonly key: string;
    readonly data: Readonly<Record<string, string>>;
  }[];
}

/** Counts the events that one topic consumer receives. */
class TopicConsumer {
  events = 0;
  twice = 0;
  firstMs = 0;
  lastMs = 0;
  /** The sequence numbers received so far, by conversation. */
  readonly #received = new Map<string, Set<string>>();
  readonly #stop = new AbortController();
  #failure: unknown;
  #following: Promise<void> = Promise.resolve();

  /** Reads the backlog and keeps tailing the topic. Returns the rate in events per second. */
  async catchUp(url: string, token: string): Promise<number> {
    this.lastMs = performance.now();
    this.#following = this.#follow(url, token).catch((thrown: unknown) => {
      this.#failure = thrown;
    });
    await this.waitUntilIdle(0);
    return Math.round((this.events * 1000) / Math.max(1, this.lastMs - this.firstMs));
  }

  async #follow(url: string, token: string): Promise<void> {
    const request = Buffer.from(
      JSON.stringify({ topic: TOPIC, group: `bench-${Date.now()}`, from: 'earliest' }),
    );
    const response = await fetch(`${url}/parley.events.v1.TopicsService/Subscribe`, {
      method: 'POST',
      headers: {
        'content-type': 'application/connect+json',
        'connect-protocol-version': '1',
        authorization: `Bearer ${token}`,
      },
      body: encodeEnvelope(request),
      signal: this.#stop.signal,
    });
    if (response.body === null || !response.ok)
      throw new TypeError(`cannot open the event stream: ${response.status}`);
    let chunks: Uint8Array[] = [];
    let size = 0;
    let wanted = ENVELOPE_BYTES;
    for await (const chunk of response.body as AsyncIterable<Uint8Array>) {
      chunks.push(chunk);
      size += chunk.length;
      if (size < wanted) continue;
      let rest = Buffer.concat(chunks);
      for (;;) {
        wanted = ENVELOPE_BYTES + (rest.length < ENVELOPE_BYTES ? 0 : rest.readUInt32BE(1));
        if (rest.length < wanted) break;
        const text = rest.toString('utf8', ENVELOPE_BYTES, wanted);
        if (rest[0] !== 0) throw new TypeError(`the stream ended: ${text}`);
        this.#countPage(JSON.parse(text) as Page);
        rest = rest.subarray(wanted);
      }
      chunks = [rest];
      size = rest.length;
    }
  }

  /** Waits until events stop arriving. Rejects unless the event count has grown past `before`. */
  async waitUntilIdle(before: number): Promise<void> {
    do await sleep(100);
    while (performance.now() - this.lastMs < QUIET_MS);
    if (this.events === before || this.#failure !== undefined)
      throw new TypeError('the events did not arrive', { cause: this.#failure });
  }

  stop(): Promise<void> {
    this.#stop.abort();
    return this.#following;
  }

  /** The number of messages that were lost, based on gaps in the received sequence numbers. */
  get lost(): number {
    let lost = 0;
    for (const sequences of this.#received.values())
      lost += Math.max(...[...sequences].map(Number)) - sequences.size;
    return lost;
  }

  #countPage(page: Page): void {
    for (const { type, key, data } of page.events ?? []) {
      if (type !== 'message_sent') continue;
      this.lastMs = performance.now();
      if (this.events++ === 0) this.firstMs = this.lastMs;
      const known = this.#received.get(key) ?? new Set<string>();
      this.#received.set(key, known);
      const sequence = data['sequence'] ?? '';
      if (known.has(sequence)) this.twice++;
      known.add(sequence);
    }
  }
}

function encodeEnvelope(message: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(ENVELOPE_BYTES + message.length);
  new DataView(bytes.buffer).setUint32(1, message.length);
  bytes.set(message, ENVELOPE_BYTES);
  return bytes;
}

/** `write` runs a write load for the measurement period and returns the sends per second. */
export async function measureEvents(
  server: ServerUnderLoad,
  write: () => Promise<{ readonly sendsPerSecond: number }>,
): Promise<Report> {
  const token = await server.createServiceToken('events:read');
  await write();
  const storedMs = performance.now();
  const early = new TopicConsumer();
  const besideIndexingPerSecond = await early.catchUp(server.url, token);
  await early.stop();
  await waitForIndex(server, storedMs);
  const follower = new TopicConsumer();
  const eventsPerSecond = await follower.catchUp(server.url, token);
  const stored = follower.events;
  const { sendsPerSecond } = await write();
  const writtenMs = performance.now();
  await follower.waitUntilIdle(stored);
  await follower.stop();
  const { events: all, lost, twice, lastMs } = follower;
  return {
    ...{ eventsPerSecond, besideIndexingPerSecond, stored, sendsPerSecond },
    ...{ behindSeconds: round(Math.max(0, lastMs - writtenMs) / 1000), events: all, lost, twice },
  };
}
