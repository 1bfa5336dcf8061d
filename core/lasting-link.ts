/** A Link that is made anew whenever it breaks, with a delay that grows until the other side answers. */
import type { Timers } from './clock.ts';
import type { Link } from './link.ts';
import type { Logger } from './observe.ts';
import { SlabWriter, type RecordHeader, type Slab } from './record.ts';

interface LastingLinkOptions {
  /** The other side's name in log lines. */
  readonly to: string;
  /** Makes a new Link. It may throw; then it is called again later. */
  readonly connect: () => Link;
  readonly timers: Timers;
  readonly log: Logger;
  /** Takes a slab of records. The receiver gives it back by `done` when it has read them. */
  readonly received: (slab: Slab) => void;
  /** There is a Link, for the first time or again. */
  readonly connected: (isFirst: boolean) => void;
  readonly lost: () => void;
}

const RECONNECT_MIN_MS = 50;
const RECONNECT_MAX_MS = 2000;

export class LastingLink {
  readonly #options: LastingLinkOptions;
  #link: Link | undefined;
  #writer: SlabWriter;
  #reconnectMs = RECONNECT_MIN_MS;
  /** Why it was down when the log last said so; undefined = it has been up since. */
  #toldWhy: string | undefined;
  #isStopped = false;
  connections = 0;

  constructor(options: LastingLinkOptions) {
    this.#options = options;
    this.#writer = this.#newWriter();
  }

  get isUp(): boolean {
    return this.#link !== undefined;
  }

  /**
   * False while the Link's window is full. What is written all the same waits in memory, and too much of it
   * closes the Link.
   */
  get isWritable(): boolean {
    return this.#link?.isWritable === true;
  }

  connect(): void {
    if (this.#isStopped) return;
    let link: Link;
    try {
      link = this.#options.connect();
    } catch (error) {
      return this.#connectLater(String(error));
    }
    this.#link = link;
    this.#writer = this.#newWriter();
    // Some sides never answer, but only one that is there keeps a Link open.
    this.#options.timers.after(RECONNECT_MAX_MS, () => {
      if (this.#link !== link) return;
      this.#reconnectMs = RECONNECT_MIN_MS;
      this.#toldWhy = undefined;
    });
    link.listen({
      slab: (slab) => {
        // The other side is there and answers, so the next break begins with the shortest delay.
        this.#reconnectMs = RECONNECT_MIN_MS;
        this.#options.received(slab);
      },
      writable: () => undefined,
      closed: (reason) => this.#closed(link, reason?.message ?? 'closed'),
    });
    this.#options.connected(this.connections++ === 0);
    this.#writer.flush();
  }

  /** Sends what was written, and closes the Link. */
  stop(): void {
    this.#isStopped = true;
    this.#writer.flush();
    this.#link?.close();
  }

  /** While the Link is down, what is written is lost. */
  write(header: RecordHeader, payload: Uint8Array): void {
    if (this.#link !== undefined) this.#writer.write(header, payload);
  }

  /** Room for a payload of that length, to be filled at once; undefined while the Link is down. */
  place(header: RecordHeader, bytes: number): Uint8Array | undefined {
    if (this.#link === undefined) return undefined;
    const at = this.#writer.begin(header, bytes);
    return this.#writer.slab.bytes.subarray(at, at + bytes);
  }

  /** Sends what was written in this turn. */
  flush(): void {
    this.#writer.flush();
  }

  /** Takes back a slab that has been read, to fill it again here or at the other side. */
  done(slab: Slab): void {
    if (slab.wasHeld || !this.#writer.recycle(slab)) this.#link?.giveBack(slab);
  }

  #closed(link: Link, why: string): void {
    if (this.#link !== link) return;
    this.#link = undefined;
    this.#options.lost();
    this.#connectLater(why);
  }

  #connectLater(why: string): void {
    const { to, timers, log } = this.#options;
    if (this.#isStopped) return;
    if (why !== this.#toldWhy) log.warn(`the link to ${to} is down`, { why });
    this.#toldWhy = why;
    timers.after(this.#reconnectMs, () => this.connect());
    this.#reconnectMs = Math.min(RECONNECT_MAX_MS, this.#reconnectMs * 2);
  }

  #newWriter(): SlabWriter {
    return new SlabWriter(
      (slab) => this.#link?.send(slab),
      (flush) => this.#options.timers.soon(flush),
    );
  }
}
