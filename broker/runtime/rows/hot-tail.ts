/**
 * An in-memory cache of each conversation's latest rows, contiguous up to the head. It holds all rows that are not in
 * the state store yet, plus recently flushed rows up to a byte limit. All shards in a store share one hot tail.
 */
import { IdMap } from '../../../core/collections/id-map.ts';
import { invariant } from '../../../core/invariant.ts';
import { RowArena } from './row-arena.ts';
import { PackedIds } from './packed-ids.ts';

interface Tail {
  /** The sequence number of the first row in memory. All earlier rows are stored in blocks. */
  readonly first: number;
  /** Rows up to this sequence number have been durably written to blocks. */
  readonly durable: number;
  /** Rows up to this sequence number are included in a flush that has already started. */
  readonly cut: number;
}

/** The rows that a flush writes for one conversation, starting at sequence number `from`. */
export interface TailCut {
  readonly tail: Tail;
  readonly conversation: Uint8Array;
  readonly from: number;
  readonly rows: readonly Uint8Array[];
}

interface InternalTail extends Tail {
  /** The conversation's position in `#ids`. */
  readonly id: number;
  first: number;
  /** The positions of the rows in `#arena`, starting at `first`. */
  readonly places: number[];
  durable: number;
  cut: number;
  isTouched: boolean;
}

export class HotTail {
  readonly #tails = new IdMap<InternalTail>();
  readonly #ids = new PackedIds();
  readonly #arena = new RowArena();
  readonly #touched: InternalTail[][];
  readonly #bytesMax: number;
  // Durable rows in the order they became durable, which is also the eviction order.
  #aged: InternalTail[] = [];
  #agedThrough: number[] = [];
  #agedAt = 0;
  #bytes = 0;
  #unflushedBytes = 0;

  constructor(options: { readonly shards: number; readonly bytesMax: number }) {
    this.#touched = Array.from({ length: options.shards }, () => []);
    this.#bytesMax = options.bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }
  /** The size in bytes of the rows that are not yet part of a flush. */
  get unflushedBytes(): number {
    return this.#unflushedBytes;
  }

  append(shard: number, conversation: Uint8Array, sequence: number, row: Uint8Array): void {
    const place = this.#arena.add(row);
    this.#bytes += row.length;
    this.#unflushedBytes += row.length;
    let tail = this.#tails.get(conversation);
    if (tail === undefined) {
      const durable = sequence - 1;
      tail = {
        id: this.#ids.add(conversation),
        first: sequence,
        // V8 allocates space for 16 elements when an empty array grows, but most conversations receive only one row.
        places: [place],
        durable,
        cut: durable,
        isTouched: false,
      };
      this.#tails.set(conversation, tail);
    } else {
      const dense = tail.first + tail.places.length;
      invariant(sequence === dense, 'tail.rows-dense', () => ({ sequence, dense }));
      tail.places.push(place);
    }
    if (tail.isTouched) return;
    tail.isTouched = true;
    (this.#touched[shard] ??= []).push(tail);
  }

  getTail(conversation: Uint8Array): Tail | undefined {
    return this.#tails.get(conversation);
  }

  getRow(conversation: Uint8Array, sequence: number): Uint8Array | undefined {
    const tail = this.#tails.get(conversation);
    const place = tail?.places[sequence - tail.first];
    return place === undefined ? undefined : this.#arena.get(place);
  }

  /** Returns the rows in [from, through] that are in memory. If the first row is in memory, all of them are. */
  getRows(conversation: Uint8Array, from: number, through: number): Uint8Array[] {
    const tail = this.#tails.get(conversation);
    return tail === undefined ? [] : this.#sliceRows(tail, from, through + 1);
  }

  /** Replaces a row with its redacted form. Returns false if the row is not in memory. */
  replace(conversation: Uint8Array, sequence: number, row: Uint8Array): boolean {
    const tail = this.#tails.get(conversation);
    const old = tail?.places[sequence - tail.first];
    if (tail === undefined || old === undefined) return false;
    const more = row.length - this.#arena.getLength(old);
    this.#arena.release(old);
    tail.places[sequence - tail.first] = this.#arena.add(row);
    this.#bytes += more;
    if (sequence > tail.cut) this.#unflushedBytes += more;
    return true;
  }

  /** Takes all of the shard's rows that are not yet part of a flush. Rows added later go into the next flush. */
  cut(shard: number): TailCut[] {
    const touched = this.#touched[shard] ?? [];
    this.#touched[shard] = [];
    return touched.map((tail) => {
      const from = tail.cut + 1;
      const rows = this.#sliceRows(tail, from, tail.first + tail.places.length);
      for (const row of rows) this.#unflushedBytes -= row.length;
      tail.cut = from + rows.length - 1;
      tail.isTouched = false;
      return { tail, conversation: this.#ids.at(tail.id), from, rows };
    });
  }

  /** Marks the rows in the given batches as durable. */
  flushed(cuts: readonly TailCut[]): void {
    for (const { tail, from, rows } of cuts) {
      const own = tail as InternalTail;
      own.durable = from + rows.length - 1;
      this.#aged.push(own);
      this.#agedThrough.push(own.durable);
    }
    this.#shrink();
  }

  /** Removes all rows of these shards, including unflushed ones. The shards must not have a flush in progress. */
  dropShards(shards: readonly number[], isOwn: (conversation: Uint8Array) => boolean): void {
    for (const shard of shards) this.cut(shard);
    for (const tail of [...this.#tails.values()]) {
      if (!isOwn(this.#ids.at(tail.id))) continue;
      tail.durable = tail.first + tail.places.length - 1;
      this.#drop(tail, tail.durable);
    }
  }

  #sliceRows(tail: InternalTail, from: number, end: number): Uint8Array[] {
    const rows: Uint8Array[] = [];
    for (let at = from - tail.first; at < end - tail.first; at++) {
      const place = tail.places[at];
      if (place !== undefined) rows.push(this.#arena.get(place));
    }
    return rows;
  }

  #shrink(): void {
    while (this.#bytes > this.#bytesMax) {
      const aged = this.#aged[this.#agedAt];
      if (aged === undefined) break;
      this.#drop(aged, this.#agedThrough[this.#agedAt++] ?? 0);
    }
    if (this.#agedAt > 4096 && this.#agedAt * 2 > this.#aged.length) {
      this.#aged = this.#aged.slice(this.#agedAt);
      this.#agedThrough = this.#agedThrough.slice(this.#agedAt);
      this.#agedAt = 0;
    }
  }

  #drop(tail: InternalTail, through: number): void {
    const count = through - tail.first + 1;
    if (count <= 0) return;
    invariant(through <= tail.durable, 'tail.drops-only-durable', () => ({ through }));
    for (const place of tail.places.splice(0, count)) {
      this.#bytes -= this.#arena.getLength(place);
      this.#arena.release(place);
    }
    tail.first = through + 1;
    if (tail.places.length > 0 || tail.isTouched) return;
    this.#tails.delete(this.#ids.at(tail.id));
    this.#ids.remove(tail.id);
  }
}
