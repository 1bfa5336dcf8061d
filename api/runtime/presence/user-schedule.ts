/**
 * Users, indexed by ID and by deadline. Each shard has a binary min-heap, so a poll visits only the users who are due,
 * and none in a shard whose leader is busy or unavailable.
 */
import { IdMap } from '../../../core/id-map.ts';
import { getSlot } from '../../../core/ids.ts';

/** Only the schedule changes `dueMs` and `heapIndex` after `add`. */
export interface ScheduledUser {
  readonly user: Uint8Array;
  dueMs: number;
  heapIndex: number;
}

export interface ShardLayout {
  /** Grows when shards split. */
  readonly shardCount: number;
}

export class UserSchedule<T extends ScheduledUser> {
  readonly #layout: ShardLayout;
  readonly #byId = new IdMap<T>();
  #heaps: (T[] | undefined)[] = [];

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
    const heap = this.#getHeap(entry);
    const last = heap.pop();
    if (last !== undefined && last !== entry) sift(heap, last, entry.heapIndex);
  }

  reschedule(entry: T, dueMs: number): void {
    const heap = this.#getHeap(entry);
    entry.dueMs = dueMs;
    sift(heap, entry, entry.heapIndex);
  }

  /** Returns the shard's user with the earliest deadline. */
  peek(shard: number): T | undefined {
    return this.#getHeaps()[shard]?.[0];
  }

  /** Appends the shard's due users until `users` has `max` items. They stay due until they are rescheduled. */
  collectDue(shard: number, nowMs: number, users: Uint8Array[], max: number): void {
    const heap = this.#getHeaps()[shard];
    const visit = (index: number): void => {
      const entry = heap?.[index];
      if (entry === undefined || entry.dueMs > nowMs || users.length >= max) return;
      users.push(entry.user);
      visit(2 * index + 1);
      visit(2 * index + 2);
    };
    visit(0);
  }

  listByShard(isIncluded: (shard: number) => boolean): T[] {
    return this.#getHeaps().flatMap((heap = [], shard) => (isIncluded(shard) ? heap : []));
  }

  #insert(entry: T): void {
    const heap = this.#getHeap(entry);
    sift(heap, entry, heap.push(entry) - 1);
  }

  #getHeap({ user }: T): T[] {
    const heaps = this.#getHeaps();
    return (heaps[getSlot(user) % heaps.length] ??= []);
  }

  #getHeaps(): (T[] | undefined)[] {
    const before = this.#heaps;
    if (before.length === this.#layout.shardCount) return before;
    this.#heaps = Array.from({ length: this.#layout.shardCount }, () => undefined);
    for (const heap of before) for (const entry of heap ?? []) this.#insert(entry);
    return this.#heaps;
  }
}

/** Stores the entry at `start`, and moves it up or down until the heap is ordered. */
function sift(heap: ScheduledUser[], entry: ScheduledUser, start: number): void {
  let index = start;
  for (;;) {
    const parent = index > 0 ? heap[(index - 1) >> 1] : undefined;
    const left = heap[2 * index + 1];
    const right = heap[2 * index + 2];
    const child = left && right && right.dueMs < left.dueMs ? right : left;
    let other: ScheduledUser;
    if (parent !== undefined && parent.dueMs > entry.dueMs) other = parent;
    else if (child !== undefined && child.dueMs < entry.dueMs) other = child;
    else break;
    heap[index] = other;
    [index, other.heapIndex] = [other.heapIndex, index];
  }
  heap[index] = entry;
  entry.heapIndex = index;
}
