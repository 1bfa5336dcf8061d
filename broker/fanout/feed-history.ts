/**
 * The latest pushable events of one shard, in log order. Every replica records them, so that a new leader can push what
 * a gateway missed. An event only identifies its subject. Content is looked up at replay, so erased messages stay
 * erased.
 */
import type { ApplyResult } from '../conversation/contract.ts';

const EVENT_KINDS = [
  'joined',
  'left',
  'row',
  'resource',
  'marks',
  'hiddenMarks',
  'settings',
  'sessionRevoked',
  'directory',
] as const;
const ROW = EVENT_KINDS.indexOf('row');

/** The IDs are views that are valid until the next event is recorded. */
export interface FeedEvent {
  readonly kind: (typeof EVENT_KINDS)[number];
  readonly index: number;
  /** Only meaningful for `row` and `directory`. */
  readonly sequence: number;
  /** The conversation ID, or the session ID for `sessionRevoked`. */
  readonly subject: Uint8Array;
  /** Not meaningful for `row` and `resource`. */
  readonly user: Uint8Array;
}

/** An entry in a user's account log. */
export interface DirectoryChange {
  readonly user: Uint8Array;
  readonly conversation: Uint8Array;
  /** The row that added the user, or 0 if the user has left. */
  readonly joinSequence: number;
}

/** The number of events that a store keeps. An event takes 49 bytes. */
const STORE_EVENTS_MAX = 262_144;
const FIRST_CAPACITY = 64;
const ID_BYTES = 16;
const IDS_BYTES = 2 * ID_BYTES;

export class FeedHistory {
  readonly #onFirstEvent: () => void;
  #eventsMax = 0;
  #kinds = new Uint8Array(0);
  /** Each event's log index and sequence number. */
  #numbers = new Float64Array(0);
  /** Each event's subject and user. */
  #ids = new Uint8Array(0);
  #count = 0;
  /** The slot for the next event. Once the ring is full, that slot holds the oldest event. */
  #next = 0;
  #floor: number;

  /** `onFirstEvent` must call `limit`. */
  constructor(floor: number, onFirstEvent: () => void) {
    this.#floor = floor;
    this.#onFirstEvent = onFirstEvent;
  }

  limit(eventsMax: number): void {
    this.#eventsMax = eventsMax;
    if (this.#kinds.length > eventsMax) this.#resize(eventsMax);
  }

  /** The history is complete for all entries after this log index. */
  get floor(): number {
    return this.#floor;
  }

  /** Records an entry's events in the order of their pushes. `sequence` is 0 if the entry did not append a row. */
  recordConversation(index: number, applied: ApplyResult, sequence: number): void {
    const { conversation, members, registers } = applied;
    if (members !== undefined)
      for (const { user, joined } of members)
        this.#addForUser(joined ? 'joined' : 'left', index, conversation, user);
    if (sequence > 0) this.#add(ROW, index, conversation, sequence);
    if (applied.resourceChanged === true)
      this.#add(EVENT_KINDS.indexOf('resource'), index, conversation, 0);
    if (registers !== undefined)
      for (const { user, what } of registers) this.#addForUser(what, index, conversation, user);
  }

  recordRevocation(index: number, revoked: { user: Uint8Array; session: Uint8Array }): void {
    this.#addForUser('sessionRevoked', index, revoked.session, revoked.user);
  }

  recordDirectoryChange(
    index: number,
    { user, conversation, joinSequence }: DirectoryChange,
  ): void {
    const slot = this.#add(EVENT_KINDS.indexOf('directory'), index, conversation, joinSequence);
    this.#ids.set(user, slot * IDS_BYTES + ID_BYTES);
  }

  /** Iterates over the events of the entries after `index`. Do not record events during the iteration. */
  *readAfter(index: number): Iterable<FeedEvent> {
    let low = 0;
    for (let high = this.#count; low < high;) {
      const middle = (low + high) >>> 1;
      if ((this.#numbers[2 * this.#getSlot(middle)] ?? 0) > index) high = middle;
      else low = middle + 1;
    }
    for (let offset = low; offset < this.#count; offset++) {
      const slot = this.#getSlot(offset);
      const at = slot * IDS_BYTES;
      yield {
        kind: EVENT_KINDS[this.#kinds[slot] ?? ROW] ?? 'row',
        index: this.#numbers[2 * slot] ?? 0,
        sequence: this.#numbers[2 * slot + 1] ?? 0,
        subject: this.#ids.subarray(at, at + ID_BYTES),
        user: this.#ids.subarray(at + ID_BYTES, at + IDS_BYTES),
      };
    }
  }

  /** `offset` counts from the oldest event. */
  #getSlot(offset: number): number {
    return (this.#next + offset) % this.#count;
  }

  #addForUser(kind: FeedEvent['kind'], index: number, subject: Uint8Array, user: Uint8Array): void {
    const slot = this.#add(EVENT_KINDS.indexOf(kind), index, subject, 0);
    this.#ids.set(user, slot * IDS_BYTES + ID_BYTES);
  }

  #add(kind: number, index: number, subject: Uint8Array, sequence: number): number {
    if (this.#count === 0) this.#onFirstEvent();
    if (this.#count === this.#kinds.length && this.#count < this.#eventsMax)
      this.#resize(Math.min(this.#eventsMax, Math.max(FIRST_CAPACITY, 4 * this.#count)));
    if (this.#next === this.#eventsMax) this.#next = 0;
    const slot = this.#next++;
    if (this.#count < this.#eventsMax) this.#count++;
    else this.#floor = this.#numbers[2 * slot] ?? 0;
    this.#kinds[slot] = kind;
    this.#numbers[2 * slot] = index;
    this.#numbers[2 * slot + 1] = sequence;
    this.#ids.set(subject, slot * IDS_BYTES);
    return slot;
  }

  /** Keeps the newest events that fit, and moves the oldest of them to the first slot. */
  #resize(capacity: number): void {
    const count = Math.min(this.#count, capacity);
    const dropped = this.#count - count;
    if (dropped > 0) this.#floor = this.#numbers[2 * this.#getSlot(dropped - 1)] ?? 0;
    const first = count === 0 ? 0 : this.#getSlot(dropped);
    const beforeWrap = Math.min(count, this.#count - first);
    const copy = <T extends Uint8Array | Float64Array>(from: T, to: T, width: number): T => {
      to.set(from.subarray(first * width, (first + beforeWrap) * width));
      to.set(from.subarray(0, (count - beforeWrap) * width), beforeWrap * width);
      return to;
    };
    this.#kinds = copy(this.#kinds, new Uint8Array(capacity), 1);
    this.#numbers = copy(this.#numbers, new Float64Array(2 * capacity), 2);
    this.#ids = copy(this.#ids, new Uint8Array(IDS_BYTES * capacity), IDS_BYTES);
    this.#count = count;
    this.#next = count;
  }
}

/** Divides a store's events evenly among the shards that record any, which excludes the shards that it does not hold. */
export class FeedHistories {
  readonly #eventsMax: number;
  readonly #recording = new Map<number, FeedHistory>();

  constructor(eventsMax = STORE_EVENTS_MAX) {
    this.#eventsMax = eventsMax;
  }

  /** Replaces the shard's history. `floor` is the last log index that was applied before recording starts. */
  create(shard: number, floor: number): FeedHistory {
    this.release(shard);
    const history = new FeedHistory(floor, () => {
      this.#recording.set(shard, history);
      this.#divide();
    });
    return history;
  }

  /** Gives a retired shard's share to the others. */
  release(shard: number): void {
    this.#recording.get(shard)?.limit(0);
    if (this.#recording.delete(shard)) this.#divide();
  }

  #divide(): void {
    const share = Math.ceil(this.#eventsMax / this.#recording.size);
    for (const history of this.#recording.values()) history.limit(share);
  }
}
