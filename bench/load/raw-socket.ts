/**
 * A raw WebSocket client for load tests (RFC 6455). It uses TCP directly, coalesces writes, uses a fixed masking key and
 * avoids copies. It is used to measure the server, so its own overhead must be low. Nothing else in the product uses
 * it.
 */
import { randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { createReader, writeParts } from './socket-buffers.ts';
import { dial } from './tls.ts';

/** All four bytes of the masking key, so that one pass masks a whole write. With zeros, `ws` would skip its unmasking. */
const MASK = 0x15;

export interface RawSocket {
  /** Queues one message, which `tail` continues. All messages queued in the same event loop iteration are sent in a single write. */
  send(payload: Buffer, tail?: Buffer): void;
  close(): void;
}

export interface RawSocketEvents {
  /** Called for each message. The payload is bytes [start, end) of `buffer` and is only valid during the call. */
  readonly onMessage: (buffer: Buffer, start: number, end: number) => void;
  readonly closed: (code: number) => void;
  /** Called at once, with a function that abandons the attempt. */
  readonly opening?: (abandon: () => void) => void;
}

/** Resolves when the upgrade completes. Rejects if the server denies the upgrade. */
export async function openSocket(
  url: URL,
  protocol: string,
  events: RawSocketEvents,
  sourceAddress?: string,
): Promise<RawSocket> {
  const connection = new Connection(url, protocol, events, sourceAddress);
  events.opening?.(() => connection.close());
  await connection.opened;
  return connection;
}

class Connection implements RawSocket {
  readonly opened: Promise<void>;
  readonly #socket: Socket;
  readonly #events: RawSocketEvents;
  readonly #opcode: number;
  #pendingUpgrade: { done: () => void; fail: (error: unknown) => void } | undefined;
  #queue: Buffer[] = [];
  #closeCode = 1006;

  constructor(url: URL, protocol: string, events: RawSocketEvents, sourceAddress?: string) {
    this.#events = events;
    this.#opcode = protocol.endsWith('json') ? 1 : 2;
    const socket = dial(
      url,
      () => {
        socket.write(buildUpgradeRequest(url, protocol));
      },
      createReader((bytes) => this.#consume(bytes)),
      sourceAddress,
    );
    this.#socket = socket;
    this.opened = new Promise((done, fail) => {
      this.#pendingUpgrade = { done, fail };
      socket.once('error', fail);
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#pendingUpgrade?.fail(new TypeError('closed before the upgrade'));
      events.closed(this.#closeCode);
    });
  }

  send(payload: Buffer, tail?: Buffer): void {
    this.#queueFrame(this.#opcode, payload, tail);
  }

  close(): void {
    this.#socket.destroy();
  }

  #queueFrame(opcode: number, payload: Buffer, tail?: Buffer): void {
    if (this.#queue.length === 0)
      setImmediate(() => {
        writeParts(this.#socket, this.#queue, MASK);
        this.#queue = [];
      });
    this.#queue.push(encodeFrameHeader(opcode, payload.length + (tail?.length ?? 0)), payload);
    if (tail !== undefined) this.#queue.push(tail);
  }

  #consume(bytes: Buffer): number {
    let at = 0;
    if (this.#pendingUpgrade !== undefined) {
      const end = bytes.indexOf('\r\n\r\n');
      if (end < 0) return 0;
      const status = bytes.toString('latin1', 0, bytes.indexOf('\r\n'));
      const up = this.#pendingUpgrade;
      this.#pendingUpgrade = undefined;
      if (!status.startsWith('HTTP/1.1 101')) {
        up.fail(new TypeError(status));
        this.close();
        return bytes.length;
      }
      at = end + 4;
      up.done();
    }
    for (;;) {
      const next = this.#readFrame(bytes, at);
      if (next === at) return at;
      at = next;
    }
  }

  /** Reads one frame at `at`. Returns the offset of the next frame, or `at` if the frame is incomplete. */
  #readFrame(bytes: Buffer, at: number): number {
    if (bytes.length - at < 2) return at;
    const short = (bytes[at + 1] ?? 0) & 127;
    const header = short < 126 ? 2 : short === 126 ? 4 : 10;
    if (bytes.length - at < header) return at;
    const length =
      short < 126
        ? short
        : short === 126
          ? bytes.readUInt16BE(at + 2)
          : Number(bytes.readBigUInt64BE(at + 2));
    const start = at + header;
    const end = start + length;
    if (bytes.length < end) return at;
    const opcode = (bytes[at] ?? 0) & 15;
    if (opcode === 9) this.#queueFrame(10, Buffer.from(bytes.subarray(start, end)));
    else if (opcode === 8) {
      this.#closeCode = length >= 2 ? bytes.readUInt16BE(start) : 1005;
      this.#socket.end();
    } else if (opcode < 3) this.#events.onMessage(bytes, start, end);
    return end;
  }
}

function buildUpgradeRequest(url: URL, protocol: string): string {
  return [
    `GET ${url.pathname} HTTP/1.1`,
    `Host: ${url.host}`,
    'Upgrade: websocket',
    'Connection: Upgrade',
    `Sec-WebSocket-Key: ${randomBytes(16).toString('base64')}`,
    'Sec-WebSocket-Version: 13',
    `Sec-WebSocket-Protocol: ${protocol}`,
    '\r\n',
  ].join('\r\n');
}

function encodeFrameHeader(opcode: number, length: number): Buffer {
  const header = length < 126 ? 6 : length < 65_536 ? 8 : 14;
  const out = Buffer.allocUnsafe(header);
  out[0] = 0x80 | opcode;
  if (length < 126) out[1] = 0x80 | length;
  else if (length < 65_536) {
    out[1] = 0x80 | 126;
    out.writeUInt16BE(length, 2);
  } else {
    out[1] = 0x80 | 127;
    out.writeBigUInt64BE(BigInt(length), 2);
  }
  // The write masks the header too, which restores these bytes and turns the zeros into the key.
  for (let at = 0; at < header - 4; at++) out[at] = (out[at] ?? 0) ^ MASK;
  out.writeUInt32BE(0, header - 4);
  return out;
}
