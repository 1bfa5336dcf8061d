/**
 * `events`: pairs of users write for a while, then a service reads all of it out of the topic as a stream: once while the
 * index of search catches up, and once alone. After that it follows while they write on.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { round } from './fleet.ts';
import type { Report } from './options.ts';
import { indexed } from './search.ts';
import type { ServerUnderLoad } from './server-process.ts';

const TOPIC = 'message-events';
/** When so long nothing has come, all is read. */
const QUIET_MS = 3_000;
/** In front of each message of a stream: a byte of flags and four of length. */
const ENVELOPE_BYTES = 5;

/** As much of an answer as is counted. JSON is parsed by the engine itself, so that the reader costs little. */
interface Page {
  readonly events?: readonly {
    readonly type: string;
    readonly key: string;
    readonly data: Readonly<Record<string, string>>;
  }[];
}

/** Counts what one reader of the topic gets. */
class Follower {
  events = 0;
  twice = 0;
  firstMs = 0;
  lastMs = 0;
  /** By conversation, the sequences that came. */
  readonly #told = new Map<string, Set<string>>();
  readonly #stop = new AbortController();
  #failure: unknown;
  #following: Promise<void> = Promise.resolve();

  /** Reads all that is there, and goes on following. Answers how many events came a second. */
  async catchUp(url: string, token: string): Promise<number> {
    this.lastMs = performance.now();
    this.#following = this.#follow(url, token).catch((thrown: unknown) => {
      this.#failure = thrown;
    });
    await this.settled(0);
    return Math.round((this.events * 1000) / Math.max(1, this.lastMs - this.firstMs));
  }

  async #follow(url: string, token: string): Promise<void> {
    const asked = Buffer.from(
      JSON.stringify({ topic: TOPIC, group: `bench-${Date.now()}`, from: 'earliest' }),
    );
    const response = await fetch(`${url}/parley.events.v1.TopicsService/Subscribe`, {
      method: 'POST',
      headers: {
        'content-type': 'application/connect+json',
        'connect-protocol-version': '1',
        authorization: `Bearer ${token}`,
      },
      body: enveloped(asked),
      signal: this.#stop.signal,
    });
    if (response.body === null || !response.ok)
      throw new TypeError(`no stream of events: ${response.status}`);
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
        this.#take(JSON.parse(text) as Page);
        rest = rest.subarray(wanted);
      }
      chunks = [rest];
      size = rest.length;
    }
  }

  /** Until nothing comes any more. Rejects unless there are more events than `before` by then. */
  async settled(before: number): Promise<void> {
    do await sleep(100);
    while (performance.now() - this.lastMs < QUIET_MS);
    if (this.events === before || this.#failure !== undefined)
      throw new TypeError('events did not come', { cause: this.#failure });
  }

  stop(): Promise<void> {
    this.#stop.abort();
    return this.#following;
  }

  /** Messages that are missing between those that came. */
  get lost(): number {
    let lost = 0;
    for (const sequences of this.#told.values())
      lost += Math.max(...[...sequences].map(Number)) - sequences.size;
    return lost;
  }

  #take(page: Page): void {
    for (const { type, key, data } of page.events ?? []) {
      if (type !== 'message_sent') continue;
      this.lastMs = performance.now();
      if (this.events++ === 0) this.firstMs = this.lastMs;
      const known = this.#told.get(key) ?? new Set<string>();
      this.#told.set(key, known);
      const sequence = data['sequence'] ?? '';
      if (known.has(sequence)) this.twice++;
      known.add(sequence);
    }
  }
}

function enveloped(message: Uint8Array): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(ENVELOPE_BYTES + message.length);
  new DataView(bytes.buffer).setUint32(1, message.length);
  bytes.set(message, ENVELOPE_BYTES);
  return bytes;
}

/** `write` has people write for the measured time, and answers how much they sent a second. */
export async function events(
  server: ServerUnderLoad,
  write: () => Promise<{ readonly sendsPerSecond: number }>,
): Promise<Report> {
  const token = await server.serviceToken('events:read');
  await write();
  const storedMs = performance.now();
  const early = new Follower();
  const besideIndexingPerSecond = await early.catchUp(server.url, token);
  await early.stop();
  await indexed(server, storedMs);
  const follower = new Follower();
  const eventsPerSecond = await follower.catchUp(server.url, token);
  const stored = follower.events;
  const { sendsPerSecond } = await write();
  const writtenMs = performance.now();
  await follower.settled(stored);
  await follower.stop();
  const { events: all, lost, twice, lastMs } = follower;
  return {
    ...{ eventsPerSecond, besideIndexingPerSecond, stored, sendsPerSecond },
    ...{ behindSeconds: round(Math.max(0, lastMs - writtenMs) / 1000), events: all, lost, twice },
  };
}
