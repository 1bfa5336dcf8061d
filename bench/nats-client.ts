/** A NATS client for the load generator. Like the Parley client, it is hand-written to use little CPU. */
import { randomUUID } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { MARKS_PERIOD_MS, type LoadEvents, type SendCallback } from './load-client.ts';
import type { NatsBatcher, NatsMessage } from './nats-batcher.ts';

/** The generator starts every body with a unique key that fits in this many bytes. */
const KEY_BYTES = 22;
const CONNECT = { verbose: false, echo: false, headers: true, no_responders: true, protocol: 1 };

export class NatsClient {
  // The order of NATS messages is not checked.
  readonly duplicates = 0;
  readonly disorder = 0;
  readonly skips = 0;
  /** If set, sends go through the batcher's connection. */
  batcher: NatsBatcher | undefined;
  readonly #events: LoadEvents;
  readonly #inbox = `_INBOX.${randomUUID().slice(0, 8)}`;
  readonly #pending = new Map<string, SendCallback>();
  /** The keys of this user's batched group messages, which NATS delivers to this user too. */
  readonly #echoes = new Set<string>();
  #subjects: readonly string[] = [];
  #socket: Socket | undefined;
  #unparsed: Buffer = Buffer.alloc(0);
  #requests = 0;
  #sendsReceipts = false;
  #unacknowledged: string | undefined;
  #onPong: (() => void) | undefined;

  constructor(events: LoadEvents) {
    this.#events = events;
  }

  /** Resolves once the server has processed the subscriptions. */
  connect(port: number, subjects: readonly string[], sendsReceipts = false): Promise<void> {
    this.#sendsReceipts = sendsReceipts;
    this.#subjects = subjects;
    const socket = connect({ host: '127.0.0.1', port, noDelay: true });
    this.#socket = socket;
    socket.on('data', (bytes: Buffer) => this.#parse(bytes));
    socket.on('close', () => {
      for (const answer of this.#pending.values()) answer('closed', 'closed');
      this.#events.closed(0);
    });
    const subscriptions = [`${this.#inbox}.*`, ...subjects].map((one, i) => `SUB ${one} ${i}\r\n`);
    this.#write(`CONNECT ${JSON.stringify(CONNECT)}\r\n${subscriptions.join('')}PING\r\n`);
    return new Promise((done, fail) => {
      this.#onPong = done;
      socket.on('error', fail);
    });
  }

  /** Publishes to a stream or to the JetStream API. A response without an error counts as a commit. */
  send(subject: string, body: Buffer, answer: SendCallback): void {
    if (this.batcher === undefined) return this.sendBatch([{ subject, body }], answer);
    if (this.#subjects.includes(subject)) this.#echoes.add(body.toString('latin1', 0, KEY_BYTES));
    this.batcher.send(subject, body, answer);
  }

  /** Publishes an atomic batch to one stream. A single message is published directly, which spares NATS the staging. */
  sendBatch(messages: readonly NatsMessage[], answer: SendCallback): void {
    const reply = `${this.#inbox}.${++this.#requests}`;
    this.#pending.set(reply, answer);
    const frames = messages.map(({ subject, body }, i) => {
      const text = `${body.toString('latin1')}\r\n`;
      if (messages.length === 1) return `PUB ${subject} ${reply} ${body.length}\r\n${text}`;
      const isLast = i === messages.length - 1;
      const commit = isLast ? 'Nats-Batch-Commit: 1\r\n' : '';
      const headers = `NATS/1.0\r\nNats-Batch-Id: ${reply}\r\nNats-Batch-Sequence: ${i + 1}\r\n${commit}\r\n`;
      const address = isLast ? `${subject} ${reply}` : subject;
      return `HPUB ${address} ${headers.length} ${headers.length + body.length}\r\n${headers}${text}`;
    });
    this.#write(frames.join(''));
  }

  close(): void {
    this.#socket?.destroy();
  }

  /** Acknowledges cumulatively, at most as often as the Parley client does. */
  #acknowledge(reply: string): void {
    if (this.#unacknowledged === undefined)
      setTimeout(() => {
        this.#write(`PUB ${this.#unacknowledged} 0\r\n\r\n`);
        this.#unacknowledged = undefined;
      }, MARKS_PERIOD_MS);
    this.#unacknowledged = reply;
  }

  #write(text: string): void {
    const socket = this.#socket;
    if (socket?.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    socket?.write(text, 'latin1');
  }

  #parse(received: Buffer): void {
    const bytes =
      this.#unparsed.length === 0 ? received : Buffer.concat([this.#unparsed, received]);
    let at = 0;
    for (let lineEnd = bytes.indexOf(10); lineEnd >= 0; lineEnd = bytes.indexOf(10, at)) {
      const fields = bytes.toString('latin1', at, lineEnd - 1).split(' ');
      const start = lineEnd + 1;
      if (fields[0] === 'MSG' || fields[0] === 'HMSG') {
        const end = start + Number(fields.at(-1));
        if (end + 2 > bytes.length) break;
        const headerBytes = fields[0] === 'HMSG' ? Number(fields.at(-2)) : 0;
        this.#handleMessage(fields, { bytes, start: start + headerBytes, end });
        at = end + 2;
        continue;
      }
      if (fields[0] === 'PING') this.#write('PONG\r\n');
      if (fields[0] === 'PONG') this.#onPong?.();
      at = start;
    }
    this.#unparsed = bytes.subarray(at);
  }

  #handleMessage(
    [operation, subject = '', , reply = '']: readonly string[],
    body: Parameters<LoadEvents['onRow']>[2],
  ): void {
    const answer = this.#pending.get(subject);
    if (answer === undefined) {
      if (this.#sendsReceipts && reply.startsWith('$JS.ACK.')) this.#acknowledge(reply);
      if (
        this.#echoes.size > 0 &&
        this.#echoes.delete(body.bytes.toString('latin1', body.start, body.start + KEY_BYTES))
      )
        return;
      return this.#events.onRow(subject, 0, body);
    }
    this.#pending.delete(subject);
    const text = body.bytes.toString('latin1', body.start, body.end);
    // A response has headers only if nothing listens on the subject.
    answer(operation === 'HMSG' || text.includes('"error"') ? 'error' : 'commit', text);
  }
}
