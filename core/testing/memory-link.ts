import type { Timers } from '../clock.ts';
import type { ParleyError } from '../errors.ts';
import type { Link, LinkEvents } from '../wire/link.ts';
import { Slab } from '../wire/record.ts';

/** One end of a Link within a single thread. Data arrives in order, in a later event loop iteration. */
export class MemoryLink implements Link {
  readonly #timers: Pick<Timers, 'soon'>;
  readonly #waiting: Slab[] = [];
  #other: MemoryLink | undefined;
  #events: LinkEvents | undefined;
  #isClosed = false;
  /** Set by a test to simulate a peer that has fallen behind. */
  isStalled = false;
  bytesUnderWay = 0;

  private constructor(timers: Pick<Timers, 'soon'>) {
    this.#timers = timers;
  }

  static createPair(timers: Pick<Timers, 'soon'>): readonly [MemoryLink, MemoryLink] {
    const [a, b] = [new MemoryLink(timers), new MemoryLink(timers)];
    [a.#other, b.#other] = [b, a];
    return [a, b];
  }

  get isWritable(): boolean {
    return !this.isStalled && !this.#isClosed;
  }

  listen(events: LinkEvents): void {
    this.#events = events;
    for (const slab of this.#waiting.splice(0)) events.onSlab(slab);
  }

  send(slab: Slab): void {
    if (!this.#isClosed) this.#timers.soon(() => this.#other?.arrive(slab));
  }

  recycle(slab: Slab): void {
    if (slab.isEmpty) return;
    slab.clear();
    this.send(new Slab(structuredClone(slab.buffer, { transfer: [slab.buffer] })));
  }

  /** Simulates the peer catching up. */
  resume(): void {
    this.isStalled = false;
    this.#events?.onWritable();
  }

  close(reason?: ParleyError): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timers.soon(() => {
      this.#events?.closed(reason);
      this.#other?.close(reason);
    });
  }

  arrive(slab: Slab): void {
    if (this.#isClosed) return;
    if (this.#events === undefined) this.#waiting.push(slab);
    else this.#events.onSlab(slab);
  }
}
