/// <reference lib="es2024.arraybuffer" />
/**
 * A Link between a gateway and a store. Slabs arrive in order after a delay, credits are enforced, and buffers are
 * transferred just as they would be between threads, so the sender can no longer access them. Cutting the Link drops
 * in-flight data in both directions, and one end may notice later than the other. Like a real Link, it accepts slabs
 * while it is still being dialled, and reports a failed dial by closing.
 */
import { ParleyError } from '../../core/errors.ts';
import type { Link, LinkEvents } from '../../core/wire/link.ts';
import { forEachRecord, Slab } from '../../core/wire/record.ts';
import { LinkKeepalive } from '../../cluster/links/link-keepalive.ts';
import type { RouteEvents } from '../../cluster/links/link-router.ts';
import type { SimRandom } from './sim-random.ts';
import type { Scope } from './virtual-time.ts';

export interface LinkSettings {
  readonly random: SimRandom;
  readonly windowBytes: number;
  /** The fixed one-way delay. */
  readonly latencyMs: number;
  /** The maximum random delay that is added to the latency. */
  readonly delayMaxMs: number;
  /** Called for each record that either end sends. */
  readonly onRecord: () => void;
  readonly copySlab?: ((slab: Slab) => ArrayBuffer) | undefined;
  /** If true, the Link is between machines, so consumed slabs are not returned for reuse. */
  readonly isRemote?: boolean;
  /** If set, both ends run the production keepalive. Otherwise, the network simulates heartbeats and timeouts. */
  readonly keepalive?: KeepaliveSettings | undefined;
}

export interface KeepaliveSettings {
  readonly isDistant: () => boolean;
  readonly isDirect: boolean;
  readonly isBackground: boolean;
  readonly onPing: () => void;
  /** Called when the dialling end times out. */
  readonly onTimeout: () => void;
}

export class VirtualLink implements Link {
  readonly #scope: Scope;
  readonly #settings: LinkSettings;
  /** Set on the dialling end of a Link to another node. */
  readonly #route: RouteEvents | undefined;
  readonly #waiting: Slab[] = [];
  /** Slabs that were sent before the dial was answered. */
  readonly #unsent: { readonly buffer: ArrayBuffer; readonly size: number }[] = [];
  #other: VirtualLink | undefined;
  #events: LinkEvents | undefined;
  #keepalive: LinkKeepalive | undefined;
  #isClosed = false;
  #inFlight = 0;
  /** Credits that are on their way back from another machine. Stores check whether there is capacity, but never wait for it. */
  readonly #credits: { readonly atMs: number; readonly size: number }[] = [];
  #wasFull = false;
  #lastAtMs = 0;
  #stalledUntilMs = 0;

  /** Creates the dialling end. Follow up with `answer` or `close`. */
  constructor(scope: Scope, settings: LinkSettings, route?: RouteEvents) {
    this.#route = route;
    this.#scope = scope;
    this.#settings = settings;
  }

  /** Completes the dial and returns the store's end. */
  answer(store: Scope): VirtualLink {
    const other = new VirtualLink(store, this.#settings);
    other.#other = this;
    this.#other = other;
    for (const { buffer, size } of this.#unsent.splice(0)) this.#transmit(other, buffer, size);
    this.#startKeepalive(other)?.announceNeed();
    other.#startKeepalive(this)?.startHeartbeats();
    return other;
  }

  #startKeepalive(other: VirtualLink): LinkKeepalive | undefined {
    const { keepalive } = this.#settings;
    if (keepalive === undefined) return undefined;
    const isDialer = this.#route !== undefined;
    return (this.#keepalive = new LinkKeepalive({
      clock: this.#scope,
      timers: this.#scope,
      needsHeartbeats: isDialer ? () => !keepalive.isDistant() : undefined,
      isQuiet: () => keepalive.isDirect,
      isBackground: () => keepalive.isBackground,
      // The network has already simulated the handshake, so its longer timeout does not apply.
      isConnecting: () => true,
      isReading: () => true,
      ping: (value) => {
        if (this.#isClosed) return;
        keepalive.onPing();
        this.#deliver(other, () => other.#keepalive?.onPing(value));
      },
      onTimeout: () => {
        if (isDialer) keepalive.onTimeout();
        this.close(new ParleyError('PING_TIMEOUT', 'the other node is not responding'));
      },
    }));
  }

  /** Breaks a Link whose peer has been unreachable for the keepalive time, unless its own keepalive must detect that. */
  timeOut(): void {
    if (this.#settings.keepalive?.isDirect !== true) this.cut();
  }

  get isOver(): boolean {
    return this.#isClosed;
  }

  get isWritable(): boolean {
    this.#settle();
    return this.#inFlight < this.#settings.windowBytes;
  }

  /** True if the other end has no credit left. */
  get isInboundFull(): boolean {
    return this.#other?.isWritable === false;
  }

  get bytesUnderWay(): number {
    this.#settle();
    return this.#inFlight;
  }

  listen(events: LinkEvents): void {
    this.#events = events;
    for (const slab of this.#waiting.splice(0)) events.onSlab(slab);
  }

  send(slab: Slab): void {
    if (this.#isClosed) return;
    const size = slab.used;
    this.#inFlight += size;
    if (!this.isWritable) this.#wasFull = true;
    const { onRecord, isRemote = false } = this.#settings;
    forEachRecord(slab, onRecord);
    const buffer =
      this.#settings.copySlab?.(slab) ??
      slab.buffer.transfer(isRemote ? (size + 7) & ~7 : undefined);
    if (this.#other === undefined) this.#unsent.push({ buffer, size });
    else this.#transmit(this.#other, buffer, size);
  }

  #transmit(other: VirtualLink, buffer: ArrayBuffer, size: number): void {
    this.#deliver(other, () => other.#arrive(new Slab(buffer), this, size));
  }

  #deliver(other: VirtualLink, arrive: () => void): void {
    this.#keepalive?.onSent();
    const { random, latencyMs, delayMaxMs } = this.#settings;
    const atMs = Math.max(
      this.#scope.globalMs + latencyMs + random.delay(0.01, delayMaxMs),
      this.#stalledUntilMs,
      this.#lastAtMs,
    );
    this.#lastAtMs = atMs;
    // Scheduled on the receiver's loop, so nothing is delivered if the receiver is dead.
    other.#scope.at(atMs, () => {
      if (other.#isClosed) return;
      other.#keepalive?.onReceived(1);
      other.#route?.onData();
      arrive();
    });
  }

  recycle(slab: Slab): void {
    if (slab.isEmpty || this.#settings.isRemote === true) return;
    slab.clear();
    this.send(slab);
  }

  close(reason?: ParleyError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const other = this.#other;
    this.#scope.soon(() => this.#reportClosed(reason));
    const now = this.#scope.globalMs;
    const atMs = Math.max(
      now + this.#settings.latencyMs + 0.01,
      this.#lastAtMs,
      this.#stalledUntilMs,
    );
    if (other !== undefined) other.#scope.at(atMs, () => other.#ended(reason));
  }

  /** Reports a heartbeat to the router, if the other end is running and its data gets through. */
  receiveHeartbeat(): void {
    const other = this.#other;
    if (other === undefined || other.#isClosed || other.#scope.isDead) return;
    if (other.#stalledUntilMs <= this.#scope.globalMs) this.#route?.onData();
  }

  /** Simulates a slow connection. Data sent from now on is held until this duration has elapsed. */
  stall(ms: number): void {
    this.#stalledUntilMs = this.#scope.globalMs + ms;
  }

  /** Like `stall`, but for data sent by the other end, which runs out of credit and must report what it dropped. */
  stallInbound(ms: number): void {
    this.#other?.stall(ms);
  }

  /** Breaks the connection. Each end notices after its own delay. */
  cut(): void {
    const broken = new ParleyError('SHARD_UNAVAILABLE', 'the link broke');
    const { random } = this.#settings;
    for (const end of [this, this.#other]) {
      if (end === undefined || end.#isClosed) continue;
      end.#isClosed = true;
      end.#scope.after(random.delay(0.01, 300), () => end.#reportClosed(broken));
    }
  }

  #arrive(slab: Slab, from: VirtualLink, size: number): void {
    if (this.#events === undefined) this.#waiting.push(slab);
    else this.#events.onSlab(slab);
    if (from.#isClosed || from.#scope.isDead) return;
    const { random, latencyMs, isRemote } = this.#settings;
    const delayMs = latencyMs + random.delay(0.01, 1);
    if (isRemote === true) from.#credits.push({ atMs: this.#scope.globalMs + delayMs, size });
    else from.#scope.after(delayMs, () => from.#credit(size));
  }

  #settle(): void {
    const credits = this.#credits;
    while (credits[0] !== undefined && credits[0].atMs <= this.#scope.globalMs)
      this.#inFlight -= credits.shift()?.size ?? 0;
  }

  #credit(size: number): void {
    this.#inFlight -= size;
    if (this.#isClosed || !this.#wasFull || !this.isWritable) return;
    this.#wasFull = false;
    this.#events?.onWritable();
  }

  #ended(reason: ParleyError | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#reportClosed(reason);
  }

  #reportClosed(reason: ParleyError | undefined): void {
    this.#keepalive?.stop();
    this.#route?.onClose();
    this.#events?.closed(reason);
  }
}
