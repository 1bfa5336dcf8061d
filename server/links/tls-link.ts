/**
 * A Link between nodes over a dedicated TLS connection. Frames are written as is, since they already start with their
 * length. The exception is control frames, whose first word is 0. On the wire, that word is replaced with the length,
 * with the highest bit set.
 */
import type { TLSSocket } from 'node:tls';
import { ParleyError } from '../../core/errors.ts';
import { SLAB_BYTES, Slab } from '../../core/record.ts';
import { REAL_TIMERS } from '../../services/system/real-time.ts';
import type { RelayLink } from './credit-window.ts';
import { FramedLink, type FrameTransport } from './framed-link.ts';
import { HEARTBEAT_MS } from './link-router.ts';

const FRAME_BYTES_MAX = 32 * 1024 * 1024;
const LENGTH_BYTES = 4;
const CONTROL_BIT = 0x8000_0000;
/** The maximum number of used slabs to keep in the pool for incoming frames. */
const POOLED_MAX = 16;
const PING_MS = 1000;
/** This timeout is needed because a machine that loses power does not close its connections. */
const SILENT_MS_MAX = 2500;
/**
 * The timeout from an established TCP connection to the first data. Overloaded nodes are slow to finish handshakes. If
 * they gave up and dialed again, the discarded handshakes would keep them overloaded.
 */
const HANDSHAKE_MS_MAX = 15_000;
/** A no-op control frame. */
const PING: Buffer = Buffer.from(Uint32Array.of(0, 0, 0).buffer);
const GREETING = 5;
const CONTROL_BYTES = 12;

/** The ALPN name of this protocol. */
export const LINK_PROTOCOL = 'parley-link/1';

/** The first frame sent by the node that opens a Link. It describes the Link's purpose as JSON. */
export type Greeting = Readonly<Record<string, string>>;

type FrameListener = (slab: Slab, bytes: number) => void;

/** `socket` must still be connecting, and must offer LINK_PROTOCOL as its only protocol. */
export function dialTlsLink(socket: TLSSocket, greeting: Greeting): RelayLink {
  const transport = new TlsTransport(socket, (cause) => link.onTransportError(cause));
  transport.write(Buffer.concat([encodeControl(GREETING), Buffer.from(JSON.stringify(greeting))]));
  const link = new FramedLink(transport);
  return link;
}

/** Calls `accept` for each connection that sends a greeting. */
export function acceptTlsLink(
  socket: TLSSocket,
  accept: (link: RelayLink, greeting: Greeting) => void,
): void {
  let link: FramedLink | undefined;
  const transport = new TlsTransport(socket, (cause) => link?.onTransportError(cause));
  transport.listen((slab, bytes) => {
    const greeting = parseGreeting(slab, bytes);
    if (greeting === undefined) return void socket.destroy();
    transport.pause();
    link = new FramedLink(transport);
    // The other node's router uses these heartbeats to detect a broken route long before the Link times out.
    const heartbeats = REAL_TIMERS.every(HEARTBEAT_MS, () => transport.write(PING));
    socket.once('close', () => heartbeats.cancel());
    accept(link, greeting);
  });
}

/** Reports whether the connecting socket completes its TLS handshake in time, and closes the socket. */
export function probeSocket(
  socket: TLSSocket,
  timeoutMs: number,
  done: (isAnswered: boolean) => void,
): void {
  let isAnswered = false;
  const timeout = REAL_TIMERS.after(timeoutMs, () => socket.destroy());
  socket.on('error', () => undefined);
  socket.once('secureConnect', () => {
    isAnswered = true;
    REAL_TIMERS.soon(() => socket.destroy());
  });
  socket.once('close', () => {
    timeout.cancel();
    done(isAnswered);
  });
}

/** Closes a connection with a reason, before reading anything from it. */
export function rejectTlsLink(socket: TLSSocket, reason: ParleyError): void {
  new FramedLink(new TlsTransport(socket, () => undefined)).close(reason);
}

function parseGreeting({ words, bytes: all }: Slab, bytes: number): Greeting | undefined {
  if (words[0] !== 0 || words[1] !== GREETING) return undefined;
  let parsed: unknown;
  try {
    parsed = JSON.parse(Buffer.from(all.subarray(CONTROL_BYTES, bytes)).toString());
  } catch {
    return undefined;
  }
  if (typeof parsed !== 'object' || parsed === null) return undefined;
  return Object.fromEntries(Object.entries(parsed).map(([name, value]) => [name, String(value)]));
}

function encodeControl(kind: number): Buffer {
  const control = Buffer.alloc(CONTROL_BYTES);
  control.writeUInt32LE(kind, 4);
  return control;
}

class TlsTransport implements FrameTransport {
  readonly #socket: TLSSocket;
  readonly #onError: (cause: unknown) => void;
  readonly #pool: Slab[] = [];
  readonly #pingTimer: NodeJS.Timeout;
  readonly #length = Buffer.alloc(LENGTH_BYTES);
  #lengthRead = 0;
  #slab: Slab | undefined;
  #frameBytes = 0;
  #frameRead = 0;
  #lastReceivedMs = performance.now();
  #pingedMs = performance.now();
  #hasReceived = false;
  #onFrame: FrameListener | undefined;
  /** Data received while no listener was attached. */
  #rest: Buffer = Buffer.alloc(0);

  /** `broken` is called when the connection closes, regardless of which side closed it. */
  constructor(socket: TLSSocket, broken: (cause: unknown) => void) {
    this.#socket = socket;
    this.#onError = broken;
    socket.setNoDelay(true);
    socket.pause();
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    socket.on('error', broken);
    socket.on('close', () => {
      clearInterval(this.#pingTimer);
      broken(undefined);
    });
    this.#pingTimer = setInterval(() => this.#ping(), PING_MS).unref();
  }

  write(frame: Buffer, written?: () => void): void {
    if (this.#socket.destroyed || this.#socket.writableEnded) return;
    if (frame.readUInt32LE(0) !== 0) {
      this.#socket.write(frame, (error) => {
        if (error === undefined || error === null) written?.();
      });
      return;
    }
    const control = Buffer.from(frame);
    control.writeUInt32LE((CONTROL_BIT | frame.length) >>> 0, 0);
    this.#socket.write(control);
  }

  end(): void {
    clearInterval(this.#pingTimer);
    // A paused socket would not notice that the peer has closed.
    this.#onFrame ??= () => undefined;
    this.#socket.resume().end();
    // Destroy the socket after a timeout, in case the peer never responds.
    setTimeout(() => this.#socket.destroy(), SILENT_MS_MAX).unref();
  }

  listen(arrived: FrameListener): void {
    this.#onFrame = arrived;
    this.#lastReceivedMs = performance.now();
    const rest = this.#rest;
    this.#rest = Buffer.alloc(0);
    this.#receive(rest);
    this.#socket.resume();
  }

  /** Incoming data is buffered until a listener is attached again. */
  pause(): void {
    this.#onFrame = undefined;
    this.#socket.pause();
  }

  get needsSlab(): boolean {
    return this.#pool.length === 0;
  }

  recycle(slab: Slab): void {
    if (this.#pool.length >= POOLED_MAX) return;
    slab.clear();
    this.#pool.push(slab);
  }

  #ping(): void {
    const limitMs = this.#hasReceived || this.#socket.connecting ? SILENT_MS_MAX : HANDSHAKE_MS_MAX;
    const nowMs = performance.now();
    // A stall of this thread does not count as silence, because the peer's data may be waiting to be read.
    const stalledMs = Math.max(0, nowMs - this.#pingedMs - PING_MS);
    this.#pingedMs = nowMs;
    const silentMs = nowMs - this.#lastReceivedMs - stalledMs;
    // Skip the timeout check until a listener is attached, because nothing is read from the socket before then.
    if (this.#onFrame !== undefined && silentMs > limitMs) {
      this.#socket.destroy();
      this.#onError(new ParleyError('PING_TIMEOUT', 'the other node is not responding'));
    } else this.write(PING);
  }

  #receive(chunk: Buffer): void {
    this.#lastReceivedMs = performance.now();
    this.#hasReceived ||= chunk.length > 0;
    let at = 0;
    while (at < chunk.length && this.#onFrame !== undefined && !this.#socket.destroyed)
      at +=
        this.#slab === undefined
          ? this.#readLength(chunk, at)
          : this.#readBody(this.#slab, chunk, at);
    if (this.#onFrame === undefined) this.#rest = Buffer.concat([this.#rest, chunk.subarray(at)]);
  }

  /** Reads the length of the next frame. Returns the number of bytes consumed. */
  #readLength(chunk: Buffer, at: number): number {
    const taken = chunk.copy(
      this.#length,
      this.#lengthRead,
      at,
      at + LENGTH_BYTES - this.#lengthRead,
    );
    this.#lengthRead += taken;
    if (this.#lengthRead < LENGTH_BYTES) return taken;
    this.#lengthRead = 0;
    const word = this.#length.readUInt32LE(0);
    const isControl = word >= CONTROL_BIT;
    const bytes = isControl ? word - CONTROL_BIT : word;
    if (bytes <= LENGTH_BYTES || bytes > FRAME_BYTES_MAX) {
      this.#socket.destroy();
      this.#onError(new ParleyError('MALFORMED', `another node sent a frame of ${bytes} bytes`));
      return taken;
    }
    const slab = this.#allocateSlab(bytes);
    slab.words[0] = isControl ? 0 : bytes;
    this.#slab = slab;
    this.#frameBytes = bytes;
    this.#frameRead = LENGTH_BYTES;
    return taken;
  }

  #readBody(slab: Slab, chunk: Buffer, at: number): number {
    const taken = Math.min(chunk.length - at, this.#frameBytes - this.#frameRead);
    slab.bytes.set(chunk.subarray(at, at + taken), this.#frameRead);
    this.#frameRead += taken;
    if (this.#frameRead < this.#frameBytes) return taken;
    this.#slab = undefined;
    this.#onFrame?.(slab, this.#frameBytes);
    return taken;
  }

  #allocateSlab(bytes: number): Slab {
    if (bytes > SLAB_BYTES) return new Slab(new ArrayBuffer((bytes + 7) & ~7));
    return this.#pool.pop() ?? new Slab(new ArrayBuffer(SLAB_BYTES));
  }
}
