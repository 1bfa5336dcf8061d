/**
 * Sends a Link's small slabs through NATS, which merges the writes of all Links of a thread. The Link keeps its TLS
 * connection, which authenticates the peer and carries every frame that NATS cannot take (docs/decisions/0126).
 *
 * Frames are numbered across both paths and delivered in that order. A NATS message contains the receiver's token for the
 * Link, the frame's number and the frame. A message without a frame is a probe. A direct frame has the number after
 * that of the previous direct frame, unless a `position` frame comes between them.
 */
import { randomInt } from 'node:crypto';
import { ParleyError } from '../../../core/errors.ts';
import { LINK_QUEUE_BYTES_MAX } from '../../../core/wire/link.ts';
import { SLAB_BYTES, type Slab } from '../../../core/wire/record.ts';
import { CONTROL_BYTES, encodeControl, type FrameTransport } from '../framed-link.ts';
import type { LinkKeepalive } from '../link-keepalive.ts';
import { formatSubject } from './nats-access.ts';

export const TICK_MS = 1000;
export const INBOX_BYTES = 8;
/** A frame counts as lost after this many ticks. A stall of this thread is only one tick. */
const GAP_TICKS = 3;
const PROBE_TICKS = 3;
const NUMBER_BYTES = 6;
const HEADER_BYTES = 2 * NUMBER_BYTES;
const TOKEN_MAX = 2 ** 48 - 1;
/** The approximate memory that a held frame needs besides its bytes. */
const HELD_OVERHEAD_BYTES = 200;
/** These control frames have no number. A peer without NATS ignores them. */
const CONTROL = {
  ping: 0,
  /** Contains the sender's token and inbox. The inbox is empty while the sender has no connection to NATS. */
  offer: 6,
  /** A probe has arrived. Contains the probe's number. */
  probed: 7,
  /** Contains the number of the sender's next frame. */
  position: 8,
} as const;

/** The thread's connection to NATS. */
export interface Bus {
  readonly node: number;
  /** In hexadecimal. Each connection has a new inbox, which is empty while there is no connection. */
  readonly inbox: string;
  /** Keyed by token. */
  readonly transports: Map<number, NatsTransport>;
  readonly counts: { frames: number; gaps: number };
  hasRoom(bytes: number): boolean;
  publish(subject: string, message: Uint8Array, written?: () => void): void;
}

export interface NatsRoute {
  readonly bus: Bus;
  /** The node at the other end. */
  readonly peer: number;
}

/** The Link's TLS connection. */
export interface DirectTransport extends FrameTransport {
  allocateSlab(bytes: number): Slab;
  /** Frames that take another path still count as signs of life. */
  readonly keepalive: Pick<LinkKeepalive, 'onSent' | 'onReceived'>;
}

/** Returns 0, which is never a token, if the message is too short. */
export function readToken(message: Buffer): number {
  return message.length < HEADER_BYTES ? 0 : message.readUIntLE(0, NUMBER_BYTES);
}

export class NatsTransport implements FrameTransport {
  readonly #direct: DirectTransport;
  readonly #bus: Bus;
  readonly #peer: number;
  readonly #close: (reason: ParleyError) => void;
  readonly #token = randomInt(1, TOKEN_MAX);
  #inbox = '';
  #ownSubject = '';
  #target: { readonly subject: string; readonly token: number } | undefined;
  /** Changes with either end's connection, so that the response to an earlier probe does not count. */
  #probeNumber = 0;
  #ticks = 0;
  /** True once a probe has shown that messages reach the peer. */
  usesNats = false;

  #nextSent = 0;
  /** The number that the peer would give to the next direct frame. */
  #announced = 0;

  #nextDelivered = 0;
  #nextDirect = 0;
  /** The frames that wait for an earlier frame or for a listener, by number. */
  readonly #held = new Map<number, Buffer>();
  #heldBytes = 0;
  #gapTicks = 0;
  #arrived: ((slab: Slab, bytes: number) => void) | undefined;
  #onDrained: (() => void) | undefined;
  #isEnded = false;

  /** Offers nothing before the first tick, so a Link that is rejected never learns the token. */
  constructor(
    direct: DirectTransport,
    { bus, peer }: NatsRoute,
    close: (reason: ParleyError) => void,
  ) {
    this.#direct = direct;
    this.#bus = bus;
    this.#peer = peer;
    this.#close = close;
    bus.transports.set(this.#token, this);
    direct.listen((slab, bytes) => this.#onDirectFrame(slab, bytes));
  }

  get needsSlab(): boolean {
    return this.#direct.needsSlab === true;
  }

  write(frame: Buffer, written?: () => void): void {
    const isSmallSlab = frame.length <= SLAB_BYTES && frame.readUInt32LE(0) !== 0;
    if (this.usesNats && isSmallSlab && this.#bus.hasRoom(HEADER_BYTES + frame.length)) {
      this.#publish(this.#nextSent++, frame, written);
      this.#direct.keepalive.onSent();
      return;
    }
    this.announcePosition();
    this.#announced = ++this.#nextSent;
    this.#direct.write(frame, written);
  }

  listen(arrived: (slab: Slab, bytes: number) => void): void {
    this.#arrived = arrived;
    this.#deliverHeld();
  }

  recycle(slab: Slab): void {
    this.#direct.recycle(slab);
  }

  end(): void {
    this.#isEnded = true;
    this.#bus.transports.delete(this.#token);
    this.#held.clear();
    this.#direct.end();
  }

  /** Call this with every ping, so that the peer also notices the loss of the last frame. */
  announcePosition(): void {
    if (this.#announced === this.#nextSent) return;
    this.#announced = this.#nextSent;
    this.#writeControl(CONTROL.position, this.#nextSent);
  }

  /** The end of the TLS connection can overtake the last slabs, so its report waits for them. */
  afterDrain(report: () => void): void {
    if (this.#hasGap) this.#onDrained = report;
    else report();
  }

  /** Notifies the peer if this thread's connection has changed. */
  offerInbox(): void {
    const { inbox, node } = this.#bus;
    if (inbox === this.#inbox) return;
    this.#inbox = inbox;
    this.#ownSubject = formatSubject(node, inbox, this.#peer);
    this.#writeControl(CONTROL.offer, this.#token, inbox);
    this.#resetPath();
  }

  tick(): void {
    this.offerInbox();
    if (!this.usesNats && ++this.#ticks % PROBE_TICKS === 0) this.#publish(this.#probeNumber);
    if (!this.#hasGap || ++this.#gapTicks < GAP_TICKS) return;
    this.#bus.counts.gaps++;
    this.#close(new ParleyError('SHARD_UNAVAILABLE', 'a frame was lost on its way through NATS'));
  }

  onMessage(subject: string, message: Buffer): void {
    // NATS lets a node publish only to subjects that end in its own number.
    if (subject !== this.#ownSubject) return;
    const number = message.readUIntLE(NUMBER_BYTES, NUMBER_BYTES);
    if (message.length === HEADER_BYTES) return this.#writeControl(CONTROL.probed, number);
    const frame = message.subarray(HEADER_BYTES);
    this.#bus.counts.frames++;
    this.#direct.keepalive.onReceived(frame.length);
    if (!this.#isDue(number)) return this.#hold(number, frame);
    this.#deliverCopy(frame);
    this.#deliverHeld();
  }

  get #hasGap(): boolean {
    if (this.#arrived === undefined) return false;
    return this.#held.size > 0 || this.#nextDirect > this.#nextDelivered;
  }

  #isDue(number: number): boolean {
    return number === this.#nextDelivered && this.#arrived !== undefined;
  }

  /** Sends directly until a probe arrives. Two connected ends are not enough, because their servers may be partitioned. */
  #resetPath(): void {
    this.usesNats = false;
    this.announcePosition();
    this.#publish(++this.#probeNumber);
  }

  #publish(number: number, frame?: Buffer, written?: () => void): void {
    if (this.#target === undefined) return;
    const message = Buffer.allocUnsafe(HEADER_BYTES + (frame?.length ?? 0));
    message.writeUIntLE(this.#target.token, 0, NUMBER_BYTES);
    message.writeUIntLE(number, NUMBER_BYTES, NUMBER_BYTES);
    if (frame !== undefined) message.set(frame, HEADER_BYTES);
    this.#bus.publish(this.#target.subject, message, written);
  }

  #writeControl(kind: number, number: number, inbox = ''): void {
    const frame = Buffer.concat([
      encodeControl(kind),
      Buffer.alloc(NUMBER_BYTES),
      Buffer.from(inbox, 'hex'),
    ]);
    frame.writeUIntLE(number, CONTROL_BYTES, NUMBER_BYTES);
    this.#direct.write(frame);
  }

  #onDirectFrame(slab: Slab, bytes: number): void {
    if (this.#isEnded) return;
    const frame = Buffer.from(slab.buffer, 0, bytes);
    if (slab.words[0] === 0 && this.#readControl(slab.words[1], frame)) return this.recycle(slab);
    const number = this.#nextDirect++;
    if (this.#isDue(number)) {
      this.#deliver(slab, bytes);
      return this.#deliverHeld();
    }
    this.#hold(number, frame);
    if (bytes <= SLAB_BYTES) this.recycle(slab);
  }

  /** Returns false if the frame is meant for the Link. */
  #readControl(kind: number | undefined, frame: Buffer): boolean {
    if (kind === CONTROL.ping) return true;
    const inboxAt = CONTROL_BYTES + NUMBER_BYTES;
    if (frame.length < inboxAt || frame.length > inboxAt + INBOX_BYTES) return false;
    const number = frame.readUIntLE(CONTROL_BYTES, NUMBER_BYTES);
    if (kind === CONTROL.position) this.#nextDirect = number;
    else if (kind === CONTROL.probed) this.usesNats ||= number === this.#probeNumber;
    else if (kind === CONTROL.offer) {
      const inbox = frame.toString('hex', inboxAt);
      const subject = formatSubject(this.#peer, inbox, this.#bus.node);
      this.#target = inbox === '' ? undefined : { subject, token: number };
      this.#resetPath();
    } else return false;
    return true;
  }

  #hold(number: number, frame: Buffer): void {
    if (number < this.#nextDelivered || this.#held.has(number)) return;
    this.#held.set(number, Buffer.from(frame));
    this.#heldBytes += frame.length + HELD_OVERHEAD_BYTES;
    if (this.#heldBytes > LINK_QUEUE_BYTES_MAX)
      this.#close(new ParleyError('SLOW_CONSUMER', 'too many frames wait for a frame from NATS'));
  }

  #deliverHeld(): void {
    for (;;) {
      const frame = this.#held.get(this.#nextDelivered);
      if (frame === undefined) break;
      this.#held.delete(this.#nextDelivered);
      this.#heldBytes -= frame.length + HELD_OVERHEAD_BYTES;
      this.#deliverCopy(frame);
    }
    if (!this.#hasGap) this.#onDrained?.();
  }

  #deliverCopy(frame: Buffer): void {
    const slab = this.#direct.allocateSlab(frame.length);
    slab.bytes.set(frame);
    this.#deliver(slab, frame.length);
  }

  #deliver(slab: Slab, bytes: number): void {
    this.#nextDelivered++;
    this.#gapTicks = 0;
    this.#arrived?.(slab, bytes);
  }
}
