/**
 * An in-memory index of a shard's latest changes. For each conversation, it holds the last change visible to all
 * members. For each conversation and user, it holds the last change to that user's markers or settings. The index
 * contains every change after the log index `floor`, so a conversation that is not listed has not changed since then.
 * For older changes, read the conversation's header.
 */
import { IdMap } from '../../../core/collections/id-map.ts';
import { ID_BYTES } from '../../../core/ids.ts';
import { invariant } from '../../../core/invariant.ts';

/** The maximum number of entries of each kind per shard. At 64 B each, 16 shards hold 10^6 conversations in 64 MB. */
const HEADS_MAX = 65_536;

export interface Head {
  readonly index: number;
  readonly head: number;
  readonly ordinal: number;
  readonly timeMs: number;
}

export class Heads {
  readonly #conversations: RecentTable;
  readonly #userChanges: RecentTable;
  readonly #mixed: Uint8Array = new Uint8Array(ID_BYTES);

  /** `floor` is the applied index at startup. It is lowered as older changes are loaded from the journal. */
  constructor(floor: number, cap: number = HEADS_MAX) {
    this.#conversations = new RecentTable(floor, cap);
    this.#userChanges = new RecentTable(floor, cap);
  }

  get floor(): number {
    return Math.max(this.#conversations.floor, this.#userChanges.floor);
  }
  get size(): number {
    return this.#conversations.size + this.#userChanges.size;
  }

  recordChange(conversation: Uint8Array, head: Head): void {
    this.#conversations.put(conversation, head);
  }

  recordUserChange(conversation: Uint8Array, user: Uint8Array, index: number): void {
    this.#userChanges.put(this.#combineKey(conversation, user), {
      index,
      head: 0,
      ordinal: 0,
      timeMs: 0,
    });
  }

  getHead(conversation: Uint8Array): Head | undefined {
    return this.#conversations.get(conversation);
  }

  /** Returns the index of the last change visible to this user, or 0 if there is none above the floor. */
  getLastChange(conversation: Uint8Array, user: Uint8Array): number {
    const shared = this.#conversations.get(conversation)?.index ?? 0;
    return Math.max(
      shared,
      this.#userChanges.get(this.#combineKey(conversation, user))?.index ?? 0,
    );
  }

  /** Adds an older change during the backward scan of the journal. Returns false if the table is full. */
  refill(conversation: Uint8Array, head: Head): boolean {
    return this.#conversations.putOldest(conversation, head);
  }

  refillUser(conversation: Uint8Array, user: Uint8Array, index: number): boolean {
    const head = { index, head: 0, ordinal: 0, timeMs: 0 };
    return this.#userChanges.putOldest(this.#combineKey(conversation, user), head);
  }

  /** Records that all changes at or above this index have been reloaded. */
  lowerFloor(index: number): void {
    this.#conversations.lowerFloor(index);
    this.#userChanges.lowerFloor(index);
  }

  // A collision between two (conversation, user) pairs is as unlikely as one between two IDs, and would only cause a
  // spurious change to be reported.
  #combineKey(conversation: Uint8Array, user: Uint8Array): Uint8Array {
    for (let i = 0; i < ID_BYTES; i++)
      this.#mixed[i] = (conversation[i] ?? 0) ^ (user[(i + 5) & 15] ?? 0);
    return this.#mixed;
  }
}

const FIELDS = 4;

/** The `cap` most recently changed keys. A ring of (slot, index) tracks their order so that the oldest can be evicted. */
class RecentTable {
  readonly #cap: number;
  readonly #slots = new IdMap<number>();
  /** The index, head, ordinal and timestamp of each slot. */
  #values: Float64Array;
  #keys: Uint8Array;
  readonly #free: number[] = [];
  #next = 0;
  /** Oldest first. An entry is stale if its slot now has a different index. */
  #ringSlots: Int32Array;
  #ringIndexes: Float64Array;
  #ringAt = 0;
  #ringSize = 0;
  #floor: number;
  /** The highest index evicted because the table was full. The floor never drops below it. */
  #dropped = 0;

  constructor(floor: number, cap: number) {
    invariant(cap >= 1, 'heads.cap-positive', { cap });
    this.#cap = cap;
    this.#floor = floor;
    const first = Math.min(cap, 256);
    this.#values = new Float64Array(first * FIELDS);
    this.#keys = new Uint8Array(first * ID_BYTES);
    this.#ringSlots = new Int32Array(first * 2);
    this.#ringIndexes = new Float64Array(first * 2);
  }

  get floor(): number {
    return this.#floor;
  }
  get size(): number {
    return this.#slots.size;
  }

  get(key: Uint8Array): Head | undefined {
    const slot = this.#slots.get(key);
    if (slot === undefined) return undefined;
    const at = slot * FIELDS;
    const v = this.#values;
    const [index, head, ordinal, timeMs] = [v[at], v[at + 1], v[at + 2], v[at + 3]];
    return { index: index ?? 0, head: head ?? 0, ordinal: ordinal ?? 0, timeMs: timeMs ?? 0 };
  }

  put(key: Uint8Array, head: Head): void {
    let slot = this.#slots.get(key);
    if (slot === undefined) {
      if (this.#slots.size >= this.#cap) this.#dropOldest();
      slot = this.#allocateSlot(key);
    }
    this.#write(slot, head);
    while (this.#ringSize >= this.#cap * 2) this.#popOldest();
    this.#growRing();
    const at = (this.#ringAt + this.#ringSize++) % this.#ringSlots.length;
    this.#ringSlots[at] = slot;
    this.#ringIndexes[at] = head.index;
  }

  putOldest(key: Uint8Array, head: Head): boolean {
    if (this.#slots.has(key)) return true;
    if (this.#slots.size >= this.#cap || this.#ringSize >= this.#cap * 2) return false;
    const slot = this.#allocateSlot(key);
    this.#write(slot, head);
    this.#growRing();
    this.#ringAt = (this.#ringAt + this.#ringSlots.length - 1) % this.#ringSlots.length;
    this.#ringSize++;
    this.#ringSlots[this.#ringAt] = slot;
    this.#ringIndexes[this.#ringAt] = head.index;
    return true;
  }

  lowerFloor(index: number): void {
    this.#floor = Math.max(Math.min(index, this.#floor), this.#dropped);
  }

  #allocateSlot(key: Uint8Array): number {
    const slot = this.#free.pop() ?? this.#next++;
    if ((slot + 1) * ID_BYTES > this.#keys.length) {
      this.#keys = copyInto(this.#keys, new Uint8Array(this.#keys.length * 2));
      this.#values = copyInto(this.#values, new Float64Array(this.#values.length * 2));
    }
    this.#keys.set(key, slot * ID_BYTES);
    this.#slots.set(key, slot);
    return slot;
  }

  #write(slot: number, head: Head): void {
    const at = slot * FIELDS;
    this.#values[at] = head.index;
    this.#values[at + 1] = head.head;
    this.#values[at + 2] = head.ordinal;
    this.#values[at + 3] = head.timeMs;
  }

  #dropOldest(): void {
    const size = this.#slots.size;
    while (this.#slots.size === size && this.#ringSize > 0) this.#popOldest();
  }

  #popOldest(): void {
    const slot = this.#ringSlots[this.#ringAt] ?? 0;
    const index = this.#ringIndexes[this.#ringAt] ?? 0;
    this.#ringAt = (this.#ringAt + 1) % this.#ringSlots.length;
    this.#ringSize--;
    // Skip a stale entry: the key has changed again, or the slot now holds a different key.
    if (this.#values[slot * FIELDS] !== index) return;
    this.#slots.delete(this.#keys.subarray(slot * ID_BYTES, (slot + 1) * ID_BYTES));
    this.#values[slot * FIELDS] = -1;
    this.#free.push(slot);
    if (index > this.#dropped) this.#dropped = index;
    if (index > this.#floor) this.#floor = index;
  }

  /** Drops stale entries first, so that the ring grows with the number of keys instead of the number of changes. */
  #growRing(): void {
    const was = this.#ringSlots.length;
    if (this.#ringSize < was) return;
    this.#ringSize = 0;
    for (let i = 0; i < was; i++) {
      const slot = this.#ringSlots[(this.#ringAt + i) % was] ?? 0;
      const index = this.#ringIndexes[(this.#ringAt + i) % was] ?? 0;
      if (this.#values[slot * FIELDS] !== index) continue;
      const to = (this.#ringAt + this.#ringSize++) % was;
      this.#ringSlots[to] = slot;
      this.#ringIndexes[to] = index;
    }
    if (this.#ringSize <= was / 2) return;
    const slots = new Int32Array(was * 2);
    const indexes = new Float64Array(was * 2);
    for (let i = 0; i < this.#ringSize; i++) {
      const from = (this.#ringAt + i) % was;
      slots[i] = this.#ringSlots[from] ?? 0;
      indexes[i] = this.#ringIndexes[from] ?? 0;
    }
    this.#ringSlots = slots;
    this.#ringIndexes = indexes;
    this.#ringAt = 0;
  }
}

function copyInto<T extends Uint8Array | Float64Array>(from: T, into: T): T {
  into.set(from);
  return into;
}
