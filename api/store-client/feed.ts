/**
 * This gateway's view of the shards' feeds. It tracks the position of each feed and, for each conversation, the time of
 * its latest push and whether it is a large group. A conversation that has been evicted is treated as never seen, so
 * a check reports it again.
 */

import { u32At } from '../../core/bytes.ts';
import { hashId } from '../../core/collections/id-map.ts';
import { resizeIndexes } from '../../core/shard-count.ts';

const WAYS = 4;
const SETS = 32_768;
const ID_WORDS = 4;

export class Feed {
  #positions: number[];
  // A fixed-size, four-way set-associative cache that evicts the entry with the oldest timestamp. With 10^5
  // conversations, using a map and clearing it when full accounted for 10% of the cost of each send. Unused memory
  // pages are never touched, so an idle cache costs nothing.
  readonly #ids = new Uint32Array(SETS * WAYS * ID_WORDS);
  readonly #timesMs = new Float64Array(SETS * WAYS);
  readonly #isLarge = new Uint8Array(SETS * WAYS);

  constructor(shardCount: number) {
    this.#positions = Array.from({ length: shardCount }, () => 0);
  }

  /** For each shard, the index up to which this gateway has received everything addressed to it. */
  get positions(): readonly number[] {
    return this.#positions;
  }

  /** Each shard that a split creates continues from its parent's position. */
  grow(shardCount: number): void {
    this.#positions = resizeIndexes(this.#positions, {
      from: this.#positions.length,
      to: shardCount,
    });
  }

  advance(shard: number, index: number): void {
    const before = this.#positions[shard];
    if (before !== undefined && index > before) this.#positions[shard] = index;
  }

  recordPush(conversation: Uint8Array, timeMs: number, isLarge: boolean): void {
    const known = this.#find(conversation);
    if (known >= 0) {
      // Store the time of the latest push, not the highest time seen. If the clock were corrected, the highest time
      // would hide all later pushes.
      this.#timesMs[known] = timeMs;
      if (isLarge) this.#isLarge[known] = 1;
      return;
    }
    const first = getSetStart(conversation);
    let place = first;
    for (let at = first + 1; at < first + WAYS; at++)
      if ((this.#timesMs[at] ?? 0) < (this.#timesMs[place] ?? 0)) place = at;
    for (let word = 0; word < ID_WORDS; word++)
      this.#ids[place * ID_WORDS + word] = u32At(conversation, 4 * word);
    this.#timesMs[place] = timeMs;
    this.#isLarge[place] = isLarge ? 1 : 0;
  }

  lastSeenMs(conversation: Uint8Array): number {
    return this.#timesMs[this.#find(conversation)] ?? 0;
  }

  /** Whether a push with this time could have been recorded and then evicted. */
  mayHaveEvicted(conversation: Uint8Array, timeMs: number): boolean {
    const first = getSetStart(conversation);
    const timesMs = this.#timesMs.subarray(first, first + WAYS);
    return this.#find(conversation) < 0 && timesMs.every((other) => other >= timeMs);
  }

  isLargeGroup(conversation: Uint8Array): boolean {
    return this.#isLarge[this.#find(conversation)] === 1;
  }

  /** Returns -1 if the conversation is not cached. */
  #find(conversation: Uint8Array): number {
    const first = getSetStart(conversation);
    const ids = this.#ids;
    for (let at = first; at < first + WAYS; at++) {
      const id = at * ID_WORDS;
      if (
        ids[id + 3] === u32At(conversation, 12) &&
        ids[id] === u32At(conversation, 0) &&
        ids[id + 1] === u32At(conversation, 4) &&
        ids[id + 2] === u32At(conversation, 8)
      )
        return at;
    }
    return -1;
  }
}

function getSetStart(conversation: Uint8Array): number {
  return (hashId(conversation) & (SETS - 1)) * WAYS;
}
