/** A load generator process. Receives a load definition, sets it up, runs it, and reports the results. */
import { fetchTexts, type Account } from '../../tests/harness/users/accounts.ts';
import { encodeFocus } from './frames.ts';
import { Histogram } from './histogram.ts';
import { LoadClient, type LoadEvents } from './load-client.ts';
import {
  now,
  type LoadResult,
  type FromGenerator,
  type IdleLoad,
  type SendLoad,
  type ToGenerator,
} from './load.ts';
import { findStamp, readSentMs, readSerial, writeStamp } from './message-stamp.ts';
import { NatsBatcher } from './nats-batcher.ts';
import { NatsClient } from './nats-client.ts';
import { PublishClient } from './publish-client.ts';
import { generateText } from './words.ts';
import { SubscribeClient } from './subscribe-client.ts';

/** Each pool that small buffers are cut from costs an allocation outside the heap. */
const BUFFER_POOL_BYTES = 64 * 1024;
/** Each message is a random slice of this much generated text, which is cheaper than generating it. */
const FILLER_BYTES = 4_000_000;
const CONNECTS_AT_ONCE = 64;
const LAST_ONES_MS = 5_000;
const RETRY_MS = 20;
/** Limits the burst size, because a generator that has fallen behind schedule must still flush its writes and read responses. */
const SENDS_AT_ONCE = 1_000;

type Client = LoadClient | NatsClient;
type Receiver = Client | SubscribeClient;

interface Run {
  prepare(): Promise<void>;
  run(fromMs: number, untilMs: number, staysConnected: boolean): Promise<LoadResult>;
}

function sendToParent(message: FromGenerator): void {
  process.send?.(message);
}

class Counters {
  sends = 0;
  deliveries = 0;
  acknowledged = 0;
  delivered = 0;
  lost = 0;
  notInHistory: number | null = null;
  closed = 0;
  readonly refusals: Record<string, number> = {};
  readonly ack: Histogram = new Histogram();
  readonly endToEnd: Histogram = new Histogram();

  /** Resets the counts of the measured period. The others continue. */
  startPeriod(): void {
    this.sends = 0;
    this.deliveries = 0;
    this.ack.counts.fill(0);
    this.endToEnd.counts.fill(0);
  }

  countRejection(reason: string): void {
    this.refusals[reason] = (this.refusals[reason] ?? 0) + 1;
  }

  toResult(clients: readonly Receiver[], cpuSeconds: number, endedMs: number): LoadResult {
    const sum = (of: (client: Receiver) => number): number =>
      clients.reduce((total, client) => total + of(client), 0);
    return {
      sends: this.sends,
      deliveries: this.deliveries,
      acknowledged: this.acknowledged,
      delivered: this.delivered,
      duplicates: sum((client) => client.duplicates),
      disorder: sum((client) => client.disorder),
      skips: sum((client) => client.skips),
      lost: this.lost,
      notInHistory: this.notInHistory,
      closed: this.closed,
      refusals: this.refusals,
      ack: this.ack.counts,
      endToEnd: this.endToEnd.counts,
      cpuSeconds,
      endedMs,
    };
  }
}

function getCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

async function connectAll<C extends Client>(
  clients: readonly C[],
  connect: (client: C, i: number) => Promise<void>,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    for (let i = next++; i < clients.length; i = next++) await connect(clients[i] as C, i);
  };
  await Promise.all(Array.from({ length: CONNECTS_AT_ONCE }, worker));
}

class SendRun implements Run {
  readonly #load: SendLoad;
  readonly #counters = new Counters();
  readonly #clients: Client[];
  readonly #subscriber: SubscribeClient;
  readonly #filler: Buffer;
  /** For group loads, tracks how many deliveries are still outstanding for each in-flight message. */
  readonly #inFlight = new Map<number, { left: number; acked: boolean; next: () => void }>();
  /** Only tracked for loads that read history back. */
  readonly #acknowledgedKeys = new Set<number>();
  #publisher: PublishClient | undefined;
  #natsPublisher: NatsClient | undefined;
  #fromMs = Infinity;
  #untilMs = Infinity;
  #serial = 0;
  #unanswered = 0;

  constructor(load: SendLoad) {
    this.#load = load;
    this.#filler = Buffer.from(generateText(FILLER_BYTES + load.bodyBytes));
    const events: LoadEvents = {
      onRow: (_conversation, _sequence, { bytes, start, end }) => this.#onRow(bytes, start, end),
      closed: () => this.#counters.closed++,
    };
    this.#clients = load.users.map(
      () => new (load.natsPorts === undefined ? LoadClient : NatsClient)(events),
    );
    this.#subscriber = new SubscribeClient(events);
  }

  async prepare(): Promise<void> {
    const { users, marks, focus, transport, senders, publish, natsPorts = [] } = this.#load;
    this.#publisher = publish && new PublishClient(publish);
    if (publish?.subscriptions) await this.#subscriber.connect(publish, publish.subscriptions);
    if (this.#load.usesNatsBatches === true) await this.#connectNatsPublisher(natsPorts[0] ?? 0);
    await connectAll(this.#clients, async (client, i) => {
      if (client instanceof NatsClient)
        return client.connect(
          natsPorts[i % natsPorts.length] ?? 0,
          [users[i]?.userId ?? '', ...focus],
          marks,
        );
      if (publish !== undefined && senders.some(({ user }) => user === i)) {
        client.relay = (send, done) => this.#publisher?.publish(users[i]?.userId ?? '', send, done);
        return;
      }
      const busyGroupMembers = this.#load.groupMembers ?? 0;
      const options = { marks, busyGroupMembers, turn: i, transport };
      await client.connect(this.#load, users[i] as Account, options);
      if (focus.length > 0) client.sendRaw(encodeFocus(focus));
    });
  }

  async #connectNatsPublisher(port: number): Promise<void> {
    const publisher = new NatsClient({
      onRow: () => undefined,
      closed: () => this.#counters.closed++,
    });
    this.#natsPublisher = publisher;
    const batcher = new NatsBatcher((messages, answer) => publisher.sendBatch(messages, answer));
    for (const client of this.#clients) if (client instanceof NatsClient) client.batcher = batcher;
    await publisher.connect(port, []);
  }

  async run(fromMs: number, untilMs: number, staysConnected: boolean): Promise<LoadResult> {
    this.#counters.startPeriod();
    this.#fromMs = fromMs;
    this.#untilMs = untilMs;
    let cpu = 0;
    setTimeout(() => (cpu = -getCpuSeconds()), Math.max(0, fromMs - now()));
    const senders = this.#load.window > 0 ? this.#runClosedLoop() : this.#runOpenLoop();
    // A group message that never reaches a member would block its sender forever.
    const giveUp = setTimeout(() => this.#releaseSenders(), untilMs + LAST_ONES_MS - now());
    await senders;
    clearTimeout(giveUp);
    const endedMs = Math.min(now(), untilMs);
    cpu += getCpuSeconds();
    await this.#waitForDeliveries();
    const receivers = [...this.#clients, this.#subscriber];
    if (staysConnected) return this.#counters.toResult(receivers, cpu, endedMs);
    const isAnyMissed = this.#counters.lost > 0 || this.#clients.some(({ skips }) => skips > 0);
    if (this.#load.readsBack === true && isAnyMissed) await this.#readBack();
    this.#publisher?.close();
    this.#natsPublisher?.close();
    for (const client of receivers) client.close();
    return this.#counters.toResult(receivers, cpu, endedMs);
  }

  #releaseSenders(): void {
    for (const { next } of this.#inFlight.values()) next();
    this.#inFlight.clear();
  }

  /** Waits until every acknowledged message has been delivered, or until deliveries stop making progress. */
  async #waitForDeliveries(): Promise<void> {
    const deadline = now() + LAST_ONES_MS;
    const wanted = (): number =>
      this.#counters.acknowledged * Math.max(this.#load.deliveriesPerSend, 1);
    while (now() < deadline && (this.#unanswered > 0 || this.#counters.delivered < wanted()))
      await new Promise((done) => setTimeout(done, 10));
    this.#counters.lost = Math.max(0, wanted() - this.#counters.delivered);
  }

  /**
   * If a row cannot be pushed because of a leader change, devices are only notified that it exists. Unlike real
   * devices, these simulated ones do not fetch the row afterwards.
   */
  async #readBack(): Promise<void> {
    const { url, users, senders } = this.#load;
    const missing = this.#acknowledgedKeys;
    for (const { user, targets } of senders)
      for (const target of targets)
        for (const text of await fetchTexts(url, users[user] as Account, target))
          missing.delete(readSerial(Buffer.from(text), 0));
    this.#counters.notInHistory = missing.size;
  }

  async #runClosedLoop(): Promise<void> {
    const { senders, window } = this.#load;
    await Promise.all(
      senders.flatMap((sender) => {
        let turn = 0;
        let left = this.#load.sendsMax === 0 ? Infinity : this.#load.sendsMax;
        const step = (done: () => void): void => {
          if (now() >= this.#untilMs || left-- <= 0) return done();
          const target = sender.targets[turn++ % sender.targets.length] ?? '';
          this.#send(sender.user, target, now(), (outcome) => {
            if (outcome === 'commit') step(done);
            else if (outcome === 'closed') done();
            else setTimeout(() => step(done), RETRY_MS);
          });
        };
        return Array.from({ length: window }, () => new Promise<void>((done) => step(done)));
      }),
    );
  }

  /** Measures latency from the scheduled send time, so that stalls show up in the results. */
  async #runOpenLoop(): Promise<void> {
    const { senders, ratePerSecond } = this.#load;
    const began = now();
    let n = 0;
    while (now() < this.#untilMs) {
      const last = n + SENDS_AT_ONCE;
      for (
        let due = began + (n * 1000) / ratePerSecond;
        due <= now() && n < last;
        due = began + (++n * 1000) / ratePerSecond
      ) {
        const sender = senders[n % senders.length];
        const target =
          sender?.targets[Math.floor(n / senders.length) % sender.targets.length] ?? '';
        this.#send(sender?.user ?? 0, target, due, () => undefined);
      }
      await new Promise((done) => setTimeout(done, 1));
    }
  }

  #send(
    user: number,
    target: string,
    dueMs: number,
    next: (outcome: 'commit' | 'error' | 'closed') => void,
  ): void {
    const key = this.#serial++;
    const start = Math.floor(Math.random() * FILLER_BYTES);
    const text = Buffer.allocUnsafe(this.#load.bodyBytes);
    this.#filler.copy(text, 0, start, start + text.length);
    writeStamp(text, key, dueMs);
    const group = this.#load.deliveriesPerSend > 1;
    const awaited = {
      left: this.#load.deliveriesPerSend,
      acked: false,
      next: () => next('commit'),
    };
    if (group) this.#inFlight.set(key, awaited);
    this.#unanswered++;
    this.#clients[user]?.send(target, text, (outcome, reason) => {
      this.#unanswered--;
      if (outcome !== 'commit') {
        this.#inFlight.delete(key);
        this.#counters.countRejection(reason);
        return next(outcome);
      }
      const at = now();
      this.#counters.acknowledged++;
      if (this.#load.readsBack === true) this.#acknowledgedKeys.add(key);
      if (at >= this.#fromMs && at < this.#untilMs) {
        this.#counters.sends++;
        this.#counters.ack.add((at - dueMs) * 1000);
      }
      awaited.acked = true;
      if (!group) next('commit');
      else this.#settle(key, awaited);
    });
  }

  #settle(key: number, awaited: { left: number; acked: boolean; next: () => void }): void {
    if (!awaited.acked || awaited.left > 0) return;
    this.#inFlight.delete(key);
    awaited.next();
  }

  #onRow(bytes: Buffer, start: number, end: number): void {
    const at = findStamp(bytes, start, end);
    if (at < 0) return;
    const time = now();
    this.#counters.delivered++;
    if (time >= this.#fromMs && time < this.#untilMs) {
      this.#counters.deliveries++;
      this.#counters.endToEnd.add((time - readSentMs(bytes, at)) * 1000);
    }
    if (this.#inFlight.size === 0) return;
    const key = readSerial(bytes, at);
    const awaited = this.#inFlight.get(key);
    if (awaited === undefined) return;
    awaited.left--;
    this.#settle(key, awaited);
  }
}

class IdleRun implements Run {
  readonly #load: IdleLoad;
  readonly #clients: LoadClient[];
  readonly #counters = new Counters();

  constructor(load: IdleLoad) {
    this.#load = load;
    this.#clients = load.users.map(
      () => new LoadClient({ onRow: () => undefined, closed: () => this.#counters.closed++ }),
    );
  }

  async prepare(): Promise<void> {
    const { users } = this.#load;
    await connectAll(this.#clients, (client, i) =>
      client.connect(this.#load, users[i] as Account, { marks: false, turn: i }),
    );
  }

  async run(_fromMs: number, untilMs: number): Promise<LoadResult> {
    await new Promise((done) => setTimeout(done, Math.max(0, untilMs - now())));
    const counted = this.#counters.toResult(this.#clients, 0, untilMs);
    for (const client of this.#clients) client.close();
    return counted;
  }
}

function createRun(load: SendLoad | IdleLoad): Run {
  switch (load.is) {
    case 'send':
      return new SendRun(load);
    case 'idle':
      return new IdleRun(load);
  }
}

/** The entry point of the forked process. */
export function generate(): void {
  Buffer.poolSize = BUFFER_POOL_BYTES;
  let run: Run | undefined;
  const failed = (error: unknown): void => sendToParent({ is: 'failed', why: String(error) });
  process.on('message', (message: ToGenerator) => {
    if (message.is === 'load') {
      run = createRun(message.load);
      run.prepare().then(() => sendToParent({ is: 'ready' }), failed);
    } else
      run
        ?.run(message.fromMs, message.untilMs, message.staysConnected)
        .then((counted) => sendToParent({ is: 'done', ...counted }), failed);
  });
}

if (process.argv[2] === 'generate') generate();
