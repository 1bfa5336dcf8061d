/** A Link that reconnects whenever it fails, backing off until the other side responds. */
import type { Timers } from '../clock.ts';
import type { Link } from './link.ts';
import type { Logger } from '../monitoring/observe.ts';
import { SlabWriter, type RecordHeader, type Slab } from './record.ts';

interface ReconnectingLinkOptions {
  /** The peer's name, for log messages. */
  readonly to: string;
  /** Creates a new Link. If this function throws, it is retried later. */
  readonly connect: () => Link;
  readonly timers: Timers;
  readonly log: Logger;
  /** Called with a slab of records. The receiver returns the slab through `recycle` after reading it. */
  readonly onSlab: (slab: Slab) => void;
  /**
   * If true, `onConnect` is called just before the peer's first records are delivered, instead of when the Link is
   * dialed. Dialing a dead peer also returns a Link, which closes later.
   */
  readonly waitsForPeer?: boolean;
  /** Called for each new Link before `onConnect`, to write the records that the peer must read first. */
  readonly onDial?: () => void;
  /** Called on every connect and reconnect. `isFirst` is false if earlier writes may have been lost. */
  readonly onConnect: (isFirst: boolean) => void;
  readonly onDisconnect: () => void;
  /** Called when a write gives `flush` something to send. */
  readonly onBuffered?: () => void;
}

const RECONNECT_MIN_MS = 50;
const RECONNECT_MAX_MS = 2000;

export class ReconnectingLink {
  readonly #options: ReconnectingLinkOptions;
  #link: Link | undefined;
  #writer: SlabWriter;
  #reconnectMs = RECONNECT_MIN_MS;
  /** The most recently logged reason why the Link is down. Undefined if the Link has been up since then. */
  #loggedReason: string | undefined;
  #isStopped = false;
  #dials = 0;
  connections = 0;

  constructor(options: ReconnectingLinkOptions) {
    this.#options = options;
    this.#writer = this.#createWriter();
  }

  get isUp(): boolean {
    return this.#link !== undefined;
  }

  /**
   * False while the Link's window is full. Further writes are buffered in memory, and the Link closes if too much
   * accumulates.
   */
  get isWritable(): boolean {
    return this.#link?.isWritable === true;
  }

  connect(): void {
    if (this.#isStopped) return;
    const isFirst = this.#dials++ === 0;
    let link: Link;
    try {
      link = this.#options.connect();
    } catch (error) {
      return this.#scheduleReconnect(String(error));
    }
    this.#link = link;
    this.#writer = this.#createWriter();
    // Some peers never send anything back, so treat a Link that stays open as proof that the peer is alive.
    this.#options.timers.after(RECONNECT_MAX_MS, () => {
      if (this.#link !== link) return;
      this.#reconnectMs = RECONNECT_MIN_MS;
      this.#loggedReason = undefined;
    });
    const { waitsForPeer = false } = this.#options;
    let isWaiting = waitsForPeer;
    link.listen({
      onSlab: (slab) => {
        // The other side is responding, so reset the backoff. An empty slab only shows that a write has finished.
        if (!slab.isEmpty) this.#reconnectMs = RECONNECT_MIN_MS;
        if (isWaiting && !slab.isEmpty && this.#link === link) {
          isWaiting = false;
          this.#onConnect(isFirst);
        }
        this.#options.onSlab(slab);
      },
      onWritable: () => undefined,
      closed: (reason) => this.#onClose(link, reason?.message ?? 'closed'),
    });
    this.#options.onDial?.();
    if (waitsForPeer) this.#writer.flush();
    else this.#onConnect(isFirst);
  }

  /** Flushes pending writes and closes the Link. */
  stop(): void {
    this.#isStopped = true;
    this.#writer.flushAll();
    this.#link?.close();
  }

  /** Writes are dropped while the Link is down. */
  write(header: RecordHeader, payload: Uint8Array): void {
    if (this.#link !== undefined) this.#writer.write(header, payload);
  }

  /**
   * Reserves space for a payload of the given length, which must be filled immediately. Returns undefined while the
   * Link is down.
   */
  reserve(header: RecordHeader, bytes: number): Uint8Array | undefined {
    if (this.#link === undefined) return undefined;
    const at = this.#writer.begin(header, bytes);
    return this.#writer.slab.bytes.subarray(at, at + bytes);
  }

  /** Turns deferral (record.ts) on or off for the current Link. Each new Link starts without deferral. */
  setDeferral(isOn: boolean): void {
    this.#writer.setDeferral(isOn ? this.#options.timers : undefined);
  }

  /** Sends the buffered records, unless all of them are deferred. */
  flush(): void {
    this.#writer.flush();
  }

  /** Recycles a slab that has been read, for reuse on either side. */
  recycle(slab: Slab): void {
    if (slab.wasHeld || !this.#writer.recycle(slab)) this.#link?.recycle(slab);
  }

  #onConnect(isFirst: boolean): void {
    this.connections++;
    this.#options.onConnect(isFirst);
    this.#writer.flush();
  }

  #onClose(link: Link, why: string): void {
    if (this.#link !== link) return;
    this.#link = undefined;
    // Discard deferred records. On the next Link, they would follow newer records.
    this.#writer.flushAll();
    this.#options.onDisconnect();
    this.#scheduleReconnect(why);
  }

  #scheduleReconnect(why: string): void {
    const { to, timers, log } = this.#options;
    if (this.#isStopped) return;
    if (why !== this.#loggedReason) log.warn(`the link to ${to} is down`, { why });
    this.#loggedReason = why;
    timers.after(this.#reconnectMs, () => this.connect());
    this.#reconnectMs = Math.min(RECONNECT_MAX_MS, this.#reconnectMs * 2);
  }

  #createWriter(): SlabWriter {
    return new SlabWriter(
      (slab) => this.#link?.send(slab),
      (flush) => {
        this.#options.onBuffered?.();
        this.#options.timers.soon(flush);
      },
    );
  }
}
