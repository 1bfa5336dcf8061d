/**
 * Users, indexed by ID and by deadline. Each shard has a binary min-heap of its users, and the shards form another heap.
 * A poll therefore visits only the shards and users that are due, and no user in a shard whose leader is busy or unavailable.
 */
import { IdMap } from '../../../core/collections/id-map.ts';
import { getSlot } from '../../../core/ids.ts';

/** Only the schedule changes these fields after `add`. */
interface HeapEntry {
  dueMs: number;
  heapIndex: number;
}

export interface ScheduledUser extends HeapEntry {
  readonly user: Uint8Array;
}

/** A shard is due when its first user is. */
interface ScheduledShard<T> extends HeapEntry {
  readonly shard: number;
  readonly users: T[];
}

export interface ShardLayout {
  /** Grows when shards split. */
  readonly shardCount: number;
}

export class UserSchedule<T extends ScheduledUser> {
  readonly #layout: ShardLayout;
  readonly #byId = new IdMap<T>();
  /** Indexed by shard. A shard has no entry until it has had a user. */
  #shards: (ScheduledShard<T> | undefined)[] = [];
  #shardHeap: ScheduledShard<T>[] = [];

  constructor(layout: ShardLayout) {
    this.#layout = layout;
  }

  get size(): number {
    return this.#byId.size;
  }

  get(user: Uint8Array): T | undefined {
    return this.#byId.get(user);
  }

  add(entry: T): void {
    this.#byId.set(entry.user, entry);
    this.#insert(entry);
  }

  delete(entry: T): void {
    this.#byId.delete(entry.user);
    const shard = this.#getShard(entry);
    const last = shard.users.pop();
    if (last !== undefined && last !== entry) sift(shard.users, last, entry.heapIndex);
    this.#rescheduleShard(shard);
  }

  reschedule(entry: T, dueMs: number): void {
    const shard = this.#getShard(entry);
    entry.dueMs = dueMs;
    sift(shard.users, entry, entry.heapIndex);
    this.#rescheduleShard(shard);
  }

  /** Returns the shard's user with the earliest deadline. */
  peek(shard: number): T | undefined {
    return this.#getShards()[shard]?.users[0];
  }

  listDueShards(nowMs: number): number[] {
    this.#getShards();
    return listDue(this.#shardHeap, nowMs, Infinity).map(({ shard }) => shard);
  }

  /** Appends the shard's due users until `users` has `max` items. They stay due until they are rescheduled. */
  collectDue(shard: number, nowMs: number, users: Uint8Array[], max: number): void {
    const heap = this.#getShards()[shard]?.users ?? [];
    for (const { user } of listDue(heap, nowMs, max - users.length)) users.push(user);
  }

  listByShard(shards: readonly number[]): T[] {
    return shards.flatMap((shard) => this.#getShards()[shard]?.users ?? []);
  }

  #insert(entry: T): void {
    const shard = this.#getShard(entry);
    sift(shard.users, entry, shard.users.push(entry) - 1);
    this.#rescheduleShard(shard);
  }

  #rescheduleShard(shard: ScheduledShard<T>): void {
    shard.dueMs = shard.users[0]?.dueMs ?? Infinity;
    sift(this.#shardHeap, shard, shard.heapIndex);
  }

  #getShard({ user }: T): ScheduledShard<T> {
    const shards = this.#getShards();
    const shard = getSlot(user) % shards.length;
    const known = shards[shard];
    if (known !== undefined) return known;
    const added = { shard, users: [], dueMs: Infinity, heapIndex: this.#shardHeap.length };
    this.#shardHeap.push(added);
    return (shards[shard] = added);
  }

  #getShards(): (ScheduledShard<T> | undefined)[] {
    const before = this.#shards;
    if (before.length === this.#layout.shardCount) return before;
    this.#shards = Array.from({ length: this.#layout.shardCount }, () => undefined);
    this.#shardHeap = [];
    for (const shard of before) for (const entry of shard?.users ?? []) this.#insert(entry);
    return this.#shards;
  }
}

function listDue<T extends HeapEntry>(heap: readonly T[], nowMs: number, max: number): T[] {
  const due: T[] = [];
  const visit = (index: number): void => {
    const entry = heap[index];
    if (entry === undefined || entry.dueMs > nowMs || due.length >= max) return;
    due.push(entry);
    visit(2 * index + 1);
    visit(2 * index + 2);
  };
  visit(0);
  return due;
}

/** Stores the entry at `start`, and moves it up or down until the heap is ordered. */
function sift(heap: HeapEntry[], entry: HeapEntry, start: number): void {
  let index = start;
  for (;;) {
    const parent = index > 0 ? heap[(index - 1) >> 1] : undefined;
    const left = heap[2 * index + 1];
    const right = heap[2 * index + 2];
    const child = left && right && right.dueMs < left.dueMs ? right : left;
    let other: HeapEntry;
    if (parent !== undefined && parent.dueMs > entry.dueMs) other = parent;
    else if (child !== undefined && child.dueMs < entry.dueMs) other = child;
    else break;
    heap[index] = other;
    [index, other.heapIndex] = [other.heapIndex, index];
  }
  heap[index] = entry;
  entry.heapIndex = index;
}
