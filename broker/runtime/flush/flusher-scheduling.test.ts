import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Index, Term } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { Tasks } from '../../../core/concurrency/tasks.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { MemoryStateStore, StateMedium } from '../../../storage-engine/memory-state-store.ts';
import { testId } from '../../conversation/test-kit.ts';
import { BlockCache } from '../rows/block-cache.ts';
import { HotTail } from '../rows/hot-tail.ts';
import { createBlankRow } from '../testing/blank-row.ts';
import type { FlushCut } from './flush-cut.ts';
import { Flusher, type FlushableShard } from './flusher.ts';

const SHARDS = 4;
const INTERVAL_MS = 1000;
const BYTES_MAX = 4000;
const ROW_BYTES = 100;
const FAR_MS = 1e9;

/** A shard whose log index increases by one for each row added. */
class CountingShard implements FlushableShard {
  readonly #shard: number;
  readonly #tail: HotTail;
  readonly #flushes: number[];
  #applied = 0;
  durable = 0;

  constructor(shard: number, tail: HotTail, flushes: number[]) {
    this.#shard = shard;
    this.#tail = tail;
    this.#flushes = flushes;
  }

  apply(bytes: number): void {
    const sequence = ++this.#applied;
    this.#tail.append(this.#shard, testId(1 + this.#shard), sequence, createBlankRow(bytes));
  }

  cut(): FlushCut | undefined {
    if (this.#applied === this.durable) return undefined;
    this.#flushes.push(this.#shard);
    const configuration = { voters: [], outgoing: [], learners: [] };
    return {
      shard: this.#shard,
      applied: {
        at: { index: this.#applied as Index, term: 1 as Term, configuration },
        stampMs: 0,
      },
      couriers: new Float64Array(SHARDS),
      rows: this.#tail.cut(this.#shard),
      units: [],
      pages: [],
      overlays: [],
      evictedThreads: [],
      erasures: [],
      held: [],
      due: [],
      trimmed: [],
      journal: undefined,
      access: [],
    };
  }

  onFlushed(cut: FlushCut): void {
    this.durable = cut.applied.at.index;
  }
}

async function setUpFlusher(): Promise<{
  readonly time: VirtualTime;
  readonly medium: StateMedium;
  readonly flusher: Flusher;
  readonly shards: readonly CountingShard[];
  /** The shards, in the order they were flushed. */
  readonly flushes: number[];
  readonly trims: ReadonlyMap<number, number>[];
}> {
  const time = new VirtualTime();
  const medium = new StateMedium();
  const state = new MemoryStateStore({ medium });
  await state.open();
  const hotTail = new HotTail({ shards: SHARDS, bytesMax: 1 });
  const flushes: number[] = [];
  const trims: ReadonlyMap<number, number>[] = [];
  const shards = Array.from(
    { length: SHARDS },
    (_, shard) => new CountingShard(shard, hotTail, flushes),
  );
  const flusher = new Flusher({
    state,
    shards,
    local: { units: shards },
    hotTail,
    cache: new BlockCache(1000),
    clock: time,
    timers: time,
    tasks: new Tasks({
      max: 10,
      log: NOOP_LOGGER,
      onError: (_, error) => assert.fail(String(error)),
    }),
    intervalMs: INTERVAL_MS,
    bytesMax: BYTES_MAX,
    trimWal: (flushed) => trims.push(new Map(flushed)),
    onErase: () => new Uint8Array(0),
    maintain: () => Promise.resolve(),
  });
  return { time, medium, flusher, shards, flushes, trims };
}

describe('flusher scheduling', () => {
  it('flushes each shard once per interval, one at a time, and skips unchanged shards', async () => {
    const { time, flusher, shards, flushes, trims } = await setUpFlusher();
    flusher.start();
    for (const shard of [0, 1, 3]) shards[shard]?.apply(ROW_BYTES);
    await time.advance(INTERVAL_MS / 2);
    assert.deepEqual(flushes, [0, 1]);
    await time.advance(INTERVAL_MS / 2);
    assert.deepEqual(flushes, [0, 1, 3]);
    shards[1]?.apply(ROW_BYTES);
    await time.advance(INTERVAL_MS);
    assert.deepEqual(flushes, [0, 1, 3, 1]);
    assert.deepEqual(
      [...(trims.at(-1) ?? [])],
      [
        [0, 1],
        [1, 2],
        [3, 1],
      ],
    );
  });

  it('speeds up while too many bytes are not yet durable, in any shard', async () => {
    const { time, flusher, shards, flushes } = await setUpFlusher();
    flusher.start();
    for (let row = 0; row < 10; row++) shards[2]?.apply(BYTES_MAX / 8);
    for (let poll = 0; poll < SHARDS; poll++) {
      flusher.onApplied();
      await time.settle();
    }
    assert.deepEqual(flushes, [2]);
    assert.equal(shards[2]?.durable, 10);
    flusher.onApplied();
    await time.settle();
    assert.deepEqual(flushes, [2]);
  });

  it('flushes as much as time allows on stop, and leaves the rest in the log', async () => {
    for (const [untilMs, durable] of [
      [FAR_MS, [1, 1, 1, 1]],
      [150, [1, 1, 0, 0]],
    ] as const) {
      const { time, medium, flusher, shards } = await setUpFlusher();
      medium.faults = { beforeWrite: () => time.skip(100) };
      flusher.start();
      for (const shard of shards) shard.apply(ROW_BYTES);
      await flusher.stop(untilMs);
      assert.deepEqual(
        shards.map((shard) => shard.durable),
        durable,
      );
    }
  });
});
