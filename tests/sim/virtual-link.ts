/// <reference lib="es2024.arraybuffer" />
/**
 * A Link between a gateway and a store. Slabs arrive in order after a delay, credits are enforced, and buffers are
 * transferred just as they would be between threads, so the sender can no longer access them. Cutting the Link drops
 * in-flight data in both directions, and one end may notice later than the other.
 */
import { ParleyError } from '../../core/errors.ts';
import type { Link, LinkEvents } from '../../core/link.ts';
import { Slab } from '../../core/record.ts';
import type { SimRandom } from './sim-random.ts';
import type { Scope } from './virtual-time.ts';

export interface LinkSettings {
  readonly random: SimRandom;
  readonly windowBytes: number;
  readonly delayMaxMs: number;
  /** If true, the Link is between machines, so consumed slabs are not returned for reuse. */
  readonly isRemote?: boolean;
}

export class VirtualLink implements Link {
  readonly #scope: Scope;
  readonly #settings: LinkSettings;
  readonly #waiting: Slab[] = [];
  #other: VirtualLink | undefined;
  #events: LinkEvents | undefined;
  #isClosed = false;
  #inFlight = 0;
  /** Credits that are on their way back from another machine. Stores check whether there is capacity, but never wait for it. */
  readonly #credits: { readonly atMs: number; readonly size: number }[] = [];
  #wasFull = false;
  #lastAtMs = 0;
  #stalledUntilMs = 0;

  private constructor(scope: Scope, settings: LinkSettings) {
    this.#scope = scope;
    this.#settings = settings;
  }

  /** Returns the gateway's end and the store's end. */
  static pair(gateway: Scope, store: Scope, settings: LinkSettings): [VirtualLink, VirtualLink] {
    const a = new VirtualLink(gateway, settings);
    const b = new VirtualLink(store, settings);
    a.#other = b;
    b.#other = a;
    return [a, b];
  }

  get isOver(): boolean {
    return this.#isClosed;
  }

  get isWritable(): boolean {
    this.#settle();
    return this.#inFlight < this.#settings.windowBytes;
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
    const other = this.#other;
    if (this.#isClosed || other === undefined) return;
    const size = slab.used;
    this.#inFlight += size;
    if (!this.isWritable) this.#wasFull = true;
    const now = this.#scope.globalMs;
    const { random, delayMaxMs, isRemote = false } = this.#settings;
    const buffer = slab.buffer.transfer(isRemote ? (size + 7) & ~7 : undefined);
    const atMs = Math.max(
      now + random.delay(0.01, delayMaxMs),
      this.#stalledUntilMs,
      this.#lastAtMs,
    );
    this.#lastAtMs = atMs;
    // Scheduled on the receiver's loop, so nothing is delivered if the receiver is dead.
    other.#scope.at(atMs, () => other.#arrive(new Slab(buffer), this, size));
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
    this.#scope.soon(() => this.#events?.closed(reason));
    const now = this.#scope.globalMs;
    const atMs = Math.max(now + 0.01, this.#lastAtMs, this.#stalledUntilMs);
    if (other !== undefined) other.#scope.at(atMs, () => other.#ended(reason));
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
      end.#scope.after(random.delay(0.01, 300), () => end.#events?.closed(broken));
    }
  }

  #arrive(slab: Slab, from: VirtualLink, size: number): void {
    if (this.#isClosed) return;
    if (this.#events === undefined) this.#waiting.push(slab);
    else this.#events.onSlab(slab);
    if (from.#isClosed || from.#scope.isDead) return;
    const { random, isRemote } = this.#settings;
    const delayMs = random.delay(0.01, 1);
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
    this.#events?.closed(reason);
  }
}
