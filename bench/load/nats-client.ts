/** A NATS client for the load generator. Like the Parley client, it is hand-written to use little CPU. */
import { randomUUID } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import { MARKS_PERIOD_MS, type LoadEvents, type SendCallback } from './load-client.ts';
import { readDigits, readSerial } from './message-stamp.ts';
import type { NatsBatcher, NatsMessage } from './nats-batcher.ts';
import { createReader, readInPlace, writeParts } from './socket-buffers.ts';

const [LINE_FEED, SPACE, DOLLAR, LETTER_H, LETTER_M, UNDERSCORE] = [10, 32, 36, 72, 77, 95];
const LINE_END = Buffer.from('\r\n');
const CONNECT = { verbose: false, echo: false, headers: true, no_responders: true, protocol: 1 };

type Body = Parameters<LoadEvents['onRow']>[2];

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
  /** The serial numbers of this user's batched group messages, which NATS delivers to this user too. */
  readonly #echoes = new Set<number>();
  #subjects: readonly string[] = [];
  #socket: Socket | undefined;
  #queue: (Buffer | string)[] = [];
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
    const onread = readInPlace(createReader((bytes) => this.#parse(bytes)));
    const socket = connect({ host: '127.0.0.1', port, noDelay: true, onread });
    this.#socket = socket;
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
    if (this.#subjects.includes(subject)) this.#echoes.add(readSerial(body, 0));
    this.batcher.send(subject, body, answer);
  }

  /** Publishes an atomic batch to one stream. A single message is published directly, which spares NATS the staging. */
  sendBatch(messages: readonly NatsMessage[], answer: SendCallback): void {
    const reply = `${this.#inbox}.${++this.#requests}`;
    this.#pending.set(reply, answer);
    for (const [i, { subject, body }] of messages.entries()) {
      if (messages.length === 1)
        return this.#write(`PUB ${subject} ${reply} ${body.length}\r\n`, body);
      const isLast = i === messages.length - 1;
      const commit = isLast ? 'Nats-Batch-Commit: 1\r\n' : '';
      const headers = `NATS/1.0\r\nNats-Batch-Id: ${reply}\r\nNats-Batch-Sequence: ${i + 1}\r\n${commit}\r\n`;
      const address = isLast ? `${subject} ${reply}` : subject;
      this.#write(
        `HPUB ${address} ${headers.length} ${headers.length + body.length}\r\n${headers}`,
        body,
      );
    }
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

  #write(text: string, body?: Buffer): void {
    if (this.#queue.length === 0)
      process.nextTick(() => {
        if (this.#socket !== undefined) writeParts(this.#socket, this.#queue);
        this.#queue = [];
      });
    this.#queue.push(text);
    if (body !== undefined) this.#queue.push(body, LINE_END);
  }

  /** A message starts with `MSG subject id [reply] bytes` or `HMSG subject id [reply] headerBytes bytes`. */
  #parse(bytes: Buffer): number {
    for (let at = 0; ;) {
      const start = bytes.indexOf(LINE_FEED, at) + 1;
      if (start === 0) return at;
      const lineEnd = start - LINE_END.length;
      const hasHeaders = bytes[at] === LETTER_H;
      if (!hasHeaders && bytes[at] !== LETTER_M) {
        this.#handleControl(bytes.toString('latin1', at, lineEnd));
        at = start;
        continue;
      }
      const end = start + readDigits(bytes, lineEnd);
      if (end + LINE_END.length > bytes.length) return at;
      const headerBytes = hasHeaders ? readDigits(bytes, bytes.lastIndexOf(SPACE, lineEnd)) : 0;
      const body = { bytes, start: start + headerBytes, end };
      const subjectAt = skipField(bytes, at);
      if (bytes[subjectAt] === UNDERSCORE)
        this.#handleResponse(readField(bytes, subjectAt), hasHeaders, body);
      else this.#handleDelivery(skipField(bytes, skipField(bytes, subjectAt)), body);
      at = end + LINE_END.length;
    }
  }

  #handleControl(line: string): void {
    if (line === 'PING') this.#write('PONG\r\n');
    if (line === 'PONG') this.#onPong?.();
  }

  #handleDelivery(replyAt: number, body: Body): void {
    const { bytes, start } = body;
    // Only a consumer's reply subjects start with `$JS.ACK`.
    if (this.#sendsReceipts && bytes[replyAt] === DOLLAR)
      this.#acknowledge(readField(bytes, replyAt));
    if (this.#echoes.size > 0 && this.#echoes.delete(readSerial(bytes, start))) return;
    this.#events.onRow('', 0, body);
  }

  #handleResponse(subject: string, hasHeaders: boolean, { bytes, start, end }: Body): void {
    const answer = this.#pending.get(subject);
    this.#pending.delete(subject);
    const text = bytes.toString('latin1', start, end);
    // A response has headers only if nothing listens on the subject.
    answer?.(hasHeaders || text.includes('"error"') ? 'error' : 'commit', text);
  }
}

function skipField(bytes: Buffer, start: number): number {
  let at = start;
  while (at < bytes.length && bytes[at] !== SPACE) at++;
  return at + 1;
}

function readField(bytes: Buffer, start: number): string {
  return bytes.toString('latin1', start, skipField(bytes, start) - 1);
}
