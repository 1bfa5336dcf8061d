/**
 * A Link between nodes over a dedicated TLS connection. Frames are written as is, since they already start with their
 * length. The exception is control frames, whose first word is 0. On the wire, that word is replaced with the length,
 * with the highest bit set.
 */
import type { TLSSocket } from 'node:tls';
import { tryParseJson } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { SLAB_BYTES, Slab } from '../../core/wire/record.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import type { RelayLink } from './credit-window.ts';
import { FramedLink, encodeControl, CONTROL_BYTES } from './framed-link.ts';
import {
  LinkKeepalive,
  SILENT_MS_MAX,
  type KeepaliveTime,
  type NodeActivity,
} from './link-keepalive.ts';
import { NatsTransport, type DirectTransport, type NatsRoute } from './nats/nats-transport.ts';

const FRAME_BYTES_MAX = 32 * 1024 * 1024;
const LENGTH_BYTES = 4;
const CONTROL_BIT = 0x8000_0000;
/** The maximum number of used slabs to keep in the pool for incoming frames. */
const POOLED_MAX = 16;
const PING = 0;
const GREETING = 5;
/** The first word of a ping on the wire. */
const PING_LENGTH = (CONTROL_BIT | CONTROL_BYTES) >>> 0;
/** By value. Pings are most of an idle Link's cost, so each is encoded once. */
const PING_FRAMES: Buffer[] = [];
const REAL_TIME: KeepaliveTime = { clock: REAL_CLOCK, timers: REAL_TIMERS };

/** The ALPN name of this protocol. */
export const LINK_PROTOCOL = 'parley-link/1';

/** The first frame sent by the node that opens a Link. It describes the Link's purpose as JSON. */
export type Greeting = Readonly<Record<string, string>>;

type FrameListener = (slab: Slab, bytes: number) => void;

interface TransportOptions {
  /** Whether the router watches this Link closely. A dialed Link declines heartbeats by default. */
  readonly needsHeartbeats?: () => boolean;
  /** Whether the Link may be quiet (link-keepalive.ts). */
  readonly isQuiet?: () => boolean;
  readonly isBackground?: (() => boolean) | undefined;
  readonly getInboundActivity?: () => NodeActivity | undefined;
  readonly time?: KeepaliveTime;
  readonly nats?: NatsRoute | undefined;
}

/** `socket` must still be connecting, and must offer LINK_PROTOCOL as its only protocol. */
export function dialTlsLink(
  socket: TLSSocket,
  greeting: Greeting,
  options: TransportOptions = {},
): RelayLink {
  const transport = new TlsTransport(socket, (cause) => link.onTransportError(cause), {
    needsHeartbeats: () => false,
    ...options,
  });
  transport.write(Buffer.concat([encodeControl(GREETING), Buffer.from(JSON.stringify(greeting))]));
  const link = transport.createLink(options.nats);
  transport.keepalive.announceNeed();
  return link;
}

/** Calls `accept` for each connection that sends a greeting. */
export function acceptTlsLink(
  socket: TLSSocket,
  accept: (link: RelayLink, greeting: Greeting, keepalive: LinkKeepalive) => void,
  time: KeepaliveTime = REAL_TIME,
  getNatsRoute?: (greeting: Greeting) => NatsRoute | undefined,
): void {
  let link: FramedLink | undefined;
  const transport = new TlsTransport(socket, (cause) => link?.onTransportError(cause), { time });
  transport.listen((slab, bytes) => {
    const greeting = parseGreeting(slab, bytes);
    if (greeting === undefined) return void socket.destroy();
    transport.pause();
    link = transport.createLink(getNatsRoute?.(greeting));
    // The other node's router uses these heartbeats to detect a broken route long before the Link times out.
    transport.keepalive.startHeartbeats();
    accept(link, greeting, transport.keepalive);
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
  const parsed = tryParseJson(Buffer.from(all.subarray(CONTROL_BYTES, bytes)).toString());
  if (typeof parsed !== 'object' || parsed === null) return undefined;
  return Object.fromEntries(Object.entries(parsed).map(([name, value]) => [name, String(value)]));
}

function markControl(frame: Buffer): Buffer {
  const control = Buffer.from(frame);
  control.writeUInt32LE((CONTROL_BIT | frame.length) >>> 0, 0);
  return control;
}

class TlsTransport implements DirectTransport {
  readonly #socket: TLSSocket;
  readonly #onError: (cause: unknown) => void;
  readonly #pool: Slab[] = [];
  readonly keepalive: LinkKeepalive;
  readonly #length = Buffer.alloc(LENGTH_BYTES);
  #nats: NatsTransport | undefined;
  #hasLink = false;
  #lengthRead = 0;
  #slab: Slab | undefined;
  #frameBytes = 0;
  #frameRead = 0;
  #onFrame: FrameListener | undefined;
  /** Data received while no listener was attached. */
  #rest: Buffer = Buffer.alloc(0);

  /** `broken` is called when the connection closes, regardless of which side closed it. */
  constructor(
    socket: TLSSocket,
    broken: (cause: unknown) => void,
    {
      needsHeartbeats,
      isQuiet,
      isBackground,
      getInboundActivity,
      time = REAL_TIME,
    }: TransportOptions = {},
  ) {
    this.#socket = socket;
    this.#onError = broken;
    socket.setNoDelay(true);
    socket.pause();
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    const report = (cause: unknown): void =>
      this.#nats === undefined ? broken(cause) : this.#nats.afterDrain(() => broken(cause));
    socket.on('error', report);
    socket.on('close', () => {
      this.keepalive.stop();
      report(undefined);
    });
    this.keepalive = new LinkKeepalive({
      ...time,
      needsHeartbeats,
      isQuiet,
      isBackground,
      getInboundActivity,
      canSleep: true,
      isConnecting: () => socket.connecting,
      isReading: () => this.#onFrame !== undefined,
      ping: (value) => {
        if (this.#nats === undefined) return this.#writePing(value);
        // Both frames share one write.
        socket.cork();
        this.#nats.announcePosition();
        this.#writePing(value);
        socket.uncork();
      },
      onTimeout: () => {
        const error = new ParleyError('PING_TIMEOUT', 'the other node is not responding');
        socket.destroy(error);
        broken(error);
      },
    });
  }

  createLink(nats: NatsRoute | undefined): FramedLink {
    this.#hasLink = true;
    this.#nats = nats && new NatsTransport(this, nats, (reason) => link.close(reason));
    const link: FramedLink = new FramedLink(this.#nats ?? this);
    return link;
  }

  write(frame: Buffer, written?: () => void): void {
    if (this.#socket.destroyed || this.#socket.writableEnded) return;
    this.keepalive.onSent();
    if (frame.readUInt32LE(0) !== 0) {
      this.#socket.write(frame, (error) => {
        if (error === undefined || error === null) written?.();
      });
      return;
    }
    this.#socket.write(markControl(frame));
  }

  #writePing(value: number): void {
    if (this.#socket.destroyed || this.#socket.writableEnded) return;
    this.keepalive.onSent();
    this.#socket.write((PING_FRAMES[value] ??= markControl(encodeControl(PING, value))));
  }

  end(): void {
    this.keepalive.stop();
    // A paused socket would not notice that the peer has closed.
    this.#onFrame ??= () => undefined;
    this.#socket.resume().end();
    // Destroy the socket after a timeout, in case the peer never responds.
    setTimeout(() => this.#socket.destroy(), SILENT_MS_MAX).unref();
  }

  listen(arrived: FrameListener): void {
    this.#onFrame = arrived;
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

  #isLonePing(chunk: Buffer): boolean {
    if (chunk.length !== CONTROL_BYTES || !this.#hasLink || this.#onFrame === undefined)
      return false;
    const isBetweenFrames = this.#slab === undefined && this.#lengthRead === 0;
    return (
      isBetweenFrames && chunk.readUInt32LE(0) === PING_LENGTH && chunk.readUInt32LE(4) === PING
    );
  }

  #receive(chunk: Buffer): void {
    if (this.#isLonePing(chunk))
      return this.keepalive.onLonePing(chunk.length, chunk.readUInt32LE(8));
    this.keepalive.onReceived(chunk.length);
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
    const slab = this.allocateSlab(bytes);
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
    const { words } = slab;
    if (words[0] === 0 && words[1] === PING) this.keepalive.onPing(words[2] ?? 0);
    this.#onFrame?.(slab, this.#frameBytes);
    return taken;
  }

  allocateSlab(bytes: number): Slab {
    if (bytes > SLAB_BYTES) return new Slab(new ArrayBuffer((bytes + 7) & ~7));
    return this.#pool.pop() ?? new Slab(new ArrayBuffer(SLAB_BYTES));
  }
}
