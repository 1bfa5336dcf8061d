/**
 * A raw load-test client that does not use WebSocket. One HTTP/1.1 connection receives server frames, and another
 * submits all frames queued since its last response. Long polling sends repeated requests, while Connect uses a single
 * server stream. The client is hand-written for the same reason as the WebSocket client in raw-socket.ts.
 */
import type { Socket } from 'node:net';
import { ProtoReader } from './frames.ts';
import { dial } from './tls.ts';
import type { RawSocket, RawSocketEvents } from './raw-socket.ts';

const HEAD_END = '\r\n\r\n';
/** The server accepts requests of up to 256 KiB. */
const SUBMIT_BYTES_MAX = 200 * 1024;

/** The prefix of each stream message: one flags byte and a four-byte length. */
const ENVELOPE_BYTES = 5;

interface Paths {
  readonly type: string;
  readonly submit: string;
}

const SERVICE = '/parley.client.v1.SessionService';
const PATHS: Readonly<Record<'poll' | 'connect', Paths>> = {
  poll: {
    type: 'application/protobuf',
    submit: '/v1/session:submit',
  },
  connect: {
    type: 'application/proto',
    submit: `${SERVICE}/Submit`,
  },
};

interface PollOptions {
  readonly events: RawSocketEvents;
  readonly transport: 'poll' | 'connect';
}

/** Returns immediately. The session does not start until the first frame is sent, which is the hello containing this token. */
export function openPoll(url: URL, token: string, options: PollOptions): RawSocket {
  return new PollingClient(url, token, options);
}

class PollingClient implements RawSocket {
  readonly #up: HttpConnection;
  readonly #down: HttpConnection | StreamConnection;
  readonly #events: RawSocketEvents;
  readonly #paths: Paths;
  #connection: Buffer = Buffer.alloc(0);
  #queue: Buffer[] = [];
  #isSending = false;
  #isClosed = false;

  constructor(url: URL, token: string, { events, transport }: PollOptions) {
    this.#events = events;
    this.#paths = PATHS[transport];
    this.#up = new HttpConnection(url, token, this.#paths.type);
    this.#down =
      transport === 'poll'
        ? new HttpConnection(url, token, this.#paths.type)
        : new StreamConnection(url, token, {
            onFrame: (message) => this.#handleFrame(message),
            onEnd: () => this.#onEnd(),
          });
  }

  send(payload: Buffer, tail?: Buffer): void {
    this.#queue.push(tail === undefined ? payload : Buffer.concat([payload, tail]));
    if (this.#isSending) return;
    this.#isSending = true;
    setImmediate(() => this.#run(this.#sendAll()));
  }

  close(): void {
    this.#isClosed = true;
    this.#up.close();
    this.#down.close();
  }

  #run(work: Promise<void>): void {
    work.catch(() => this.#onEnd());
  }

  #onEnd(): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.closed(1006);
  }

  async #sendAll(): Promise<void> {
    if (this.#connection.length === 0) await this.#open(this.#queue.shift() ?? Buffer.alloc(0));
    while (this.#queue.length > 0) {
      const parts = [this.#connection];
      for (let bytes = 0; bytes < SUBMIT_BYTES_MAX;) {
        const frame = this.#queue.shift();
        if (frame === undefined) break;
        bytes += frame.length;
        // SubmitRequest.frames: each frame already includes its length prefix.
        parts.push(Buffer.from([0x12]), frame);
      }
      this.#deliverFrames(await this.#up.post(this.#paths.submit, Buffer.concat(parts)));
    }
    this.#isSending = false;
  }

  async #open(hello: Buffer): Promise<void> {
    const frame = new ProtoReader(hello, 0, hello.length);
    frame.nextDelimited();
    const request = hello.subarray(frame.value, frame.until);
    if (this.#down instanceof StreamConnection) {
      await this.#down.open(request);
      return;
    }
    const ready = await this.#up.post('/v1/session:open', request);
    this.#handleReady(ready);
    this.#handleFrame(ready);
    this.#run(this.#poll(this.#down));
  }

  #handleReady(ready: Buffer): void {
    const opened = new ProtoReader(ready, 0, ready.length);
    while (opened.next()) {
      if (opened.field !== 2) continue;
      const inside = opened.nested();
      // Copy Ready.connection_id with its tag and length, because requests encode the field the same way.
      if (inside.next()) this.#connection = ready.subarray(inside.value - 2, inside.until);
    }
  }

  #handleFrame(frame: Buffer): void {
    if (this.#connection.length === 0) this.#handleReady(frame);
    const message = Buffer.concat([Buffer.from(encodeVarint(frame.length)), frame]);
    this.#events.onMessage(message, 0, message.length);
  }

  async #poll(down: HttpConnection): Promise<void> {
    for (let after = 0; !this.#isClosed;) {
      const request = Buffer.concat([
        this.#connection,
        Buffer.from([0x10, ...encodeVarint(after), 0x18, ...encodeVarint(25_000)]),
      ]);
      after = this.#deliverFrames(await down.post('/v1/session:poll', request)) || after;
    }
  }

  /** Delivers the frames in a response and returns the number of the last frame. */
  #deliverFrames(answer: Buffer): number {
    let last = 0;
    const fields = new ProtoReader(answer, 0, answer.length);
    while (fields.next()) {
      if (fields.field === 2) last = fields.value;
      else {
        const start = fields.value - encodeVarint(fields.until - fields.value).length;
        this.#events.onMessage(answer, start, fields.until);
      }
    }
    return last;
  }
}

function encodeVarint(value: number): number[] {
  const bytes: number[] = [];
  let rest = value;
  for (; rest >= 128; rest = Math.floor(rest / 128)) bytes.push((rest % 128) + 128);
  bytes.push(rest);
  return bytes;
}

interface StreamEvents {
  readonly onFrame: (frame: Buffer) => void;
  readonly onEnd: () => void;
}

/** A streaming response that carries the frames of a Connect stream in chunks. */
class StreamConnection {
  readonly #socket: Socket;
  readonly #head: string;
  readonly #listener: StreamEvents;
  #raw: Buffer = Buffer.alloc(0);
  #body: Buffer = Buffer.alloc(0);
  #hasHeaders = false;
  #pendingReady: { done: () => void; fail: (error: Error) => void } | undefined;

  constructor(url: URL, token: string, listener: StreamEvents) {
    this.#listener = listener;
    const type = 'application/connect+proto';
    this.#head = `Host: ${url.host}\r\nAuthorization: Bearer ${token}\r\nContent-Type: ${type}\r\n`;
    this.#socket = dial(url, () => undefined);
    this.#socket.on('data', (bytes: Buffer) => this.#read(bytes));
    this.#socket.on('error', () => undefined);
    this.#socket.on('close', () => {
      this.#pendingReady?.fail(new TypeError('closed'));
      listener.onEnd();
    });
  }

  /** Resolves when the first frame, the response to hello, arrives. */
  open(request: Buffer): Promise<void> {
    const length = ENVELOPE_BYTES + request.length;
    const head = `POST ${SERVICE}/Stream HTTP/1.1\r\n${this.#head}Content-Length: ${length}${HEAD_END}`;
    const envelope = Buffer.alloc(ENVELOPE_BYTES);
    envelope.writeUInt32BE(request.length, 1);
    this.#socket.write(Buffer.concat([Buffer.from(head, 'latin1'), envelope, request]));
    return new Promise((done, fail) => {
      this.#pendingReady = { done, fail };
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #read(bytes: Buffer): void {
    this.#raw = Buffer.concat([this.#raw, bytes]);
    if (!this.#hasHeaders && !this.#readHeaders()) return;
    for (;;) {
      const end = this.#raw.indexOf('\r\n');
      if (end < 0) break;
      const length = Number.parseInt(this.#raw.toString('latin1', 0, end), 16);
      const next = end + 2 + length + 2;
      if (this.#raw.length < next) break;
      this.#body = Buffer.concat([this.#body, this.#raw.subarray(end + 2, next - 2)]);
      this.#raw = this.#raw.subarray(next);
    }
    while (this.#body.length >= ENVELOPE_BYTES) {
      const until = ENVELOPE_BYTES + this.#body.readUInt32BE(1);
      if (this.#body.length < until) break;
      const frame = this.#body.subarray(ENVELOPE_BYTES, until);
      const isLast = this.#body[0] !== 0;
      this.#body = this.#body.subarray(until);
      if (isLast) return this.close();
      this.#listener.onFrame(frame);
      this.#pendingReady?.done();
      this.#pendingReady = undefined;
    }
  }

  #readHeaders(): boolean {
    const end = this.#raw.indexOf(HEAD_END);
    if (end < 0) return false;
    if (!this.#raw.toString('latin1', 0, end).startsWith('HTTP/1.1 200')) {
      this.close();
      return false;
    }
    this.#raw = this.#raw.subarray(end + HEAD_END.length);
    this.#hasHeaders = true;
    return true;
  }
}

/** A keep-alive HTTP connection that handles one request at a time. */
class HttpConnection {
  readonly #socket: Socket;
  readonly #head: string;
  #rest: Buffer = Buffer.alloc(0);
  #pending: { done: (body: Buffer) => void; fail: (error: Error) => void } | undefined;

  constructor(url: URL, token: string, type: string) {
    this.#head = `Host: ${url.host}\r\nAuthorization: Bearer ${token}\r\nContent-Type: ${type}\r\n`;
    this.#socket = dial(url, () => undefined);
    this.#socket.on('data', (bytes: Buffer) => this.#read(bytes));
    this.#socket.on('error', () => undefined);
    this.#socket.on('close', () => this.#pending?.fail(new TypeError('closed')));
  }

  post(path: string, body: Buffer): Promise<Buffer> {
    const head = `POST ${path} HTTP/1.1\r\n${this.#head}Content-Length: ${body.length}${HEAD_END}`;
    this.#socket.write(Buffer.concat([Buffer.from(head, 'latin1'), body]));
    return new Promise((done, fail) => {
      this.#pending = { done, fail };
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #read(bytes: Buffer): void {
    const all = this.#rest.length === 0 ? bytes : Buffer.concat([this.#rest, bytes]);
    this.#rest = all;
    const end = all.indexOf(HEAD_END);
    if (end < 0) return;
    const head = all.toString('latin1', 0, end);
    const length = Number(/content-length: (\d+)/i.exec(head)?.[1]);
    const start = end + HEAD_END.length;
    if (all.length < start + length) return;
    this.#rest = all.subarray(start + length);
    const answer = this.#pending;
    this.#pending = undefined;
    if (head.startsWith('HTTP/1.1 200')) answer?.done(all.subarray(start, start + length));
    else answer?.fail(new TypeError(all.toString('utf8', 0, start + length)));
  }
}
