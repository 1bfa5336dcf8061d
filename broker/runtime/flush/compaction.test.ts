import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { Tasks } from '../../../core/concurrency/tasks.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { shardKey } from '../../../storage-engine/keys.ts';
import { MemoryStateStore, StateMedium } from '../../../storage-engine/memory-state-store.ts';
import { TestNode } from '../testing/test-node.ts';
import { Compaction, ErasedShards } from './compaction.ts';
import { SHARD_PART } from './shard-meta.ts';

const HOUR_MS = 3_600_000;
const DAY_MS: number = 24 * HOUR_MS;

/** Counts compactions. While `isHeld` is set, a compaction finishes only when `release` is called. */
class CountingState extends MemoryStateStore {
  compactions = 0;
  isHeld = false;
  release: () => void = () => undefined;

  override async compact(): Promise<void> {
    this.compactions++;
    if (this.isHeld)
      await new Promise<void>((resolve) => {
        this.release = resolve;
      });
    await super.compact();
  }
}

class CompactionFixture {
  readonly state: CountingState;
  readonly #erased = new ErasedShards();
  readonly #time: VirtualTime;
  readonly #compaction: Compaction;

  private constructor(time: VirtualTime, state: CountingState, found: readonly number[]) {
    this.#time = time;
    this.state = state;
    for (const shard of found) this.#erased.add(shard);
    const tasks = new Tasks({
      max: 1,
      log: NOOP_LOGGER,
      onError: (_, e) => assert.fail(String(e)),
    });
    this.#compaction = new Compaction({ state, clock: time, tasks, erased: this.#erased });
  }

  static async begun(time: VirtualTime, medium: StateMedium): Promise<CompactionFixture> {
    const state = new CountingState({ medium });
    await state.open();
    return new CompactionFixture(time, state, await readErasedShards(state));
  }

  async erase(shard: number): Promise<void> {
    const batch = this.state.newBatch();
    batch.put(shardKey(shard, SHARD_PART.erased), this.#erased.add(shard));
    await batch.write({ sync: true });
  }

  /** Runs `count` steps and returns the number of compactions started. */
  async steps(count: number): Promise<number> {
    const before = this.state.compactions;
    for (let i = 0; i < count; i++) {
      await this.#compaction.step();
      await this.#time.settle();
    }
    return this.state.compactions - before;
  }

  marked(): Promise<readonly number[]> {
    return readErasedShards(this.state);
  }
}

async function readErasedShards(state: MemoryStateStore): Promise<readonly number[]> {
  const shards = [0, 1, 2, 3, 4];
  const marks = await state.getMany(shards.map((shard) => shardKey(shard, SHARD_PART.erased)));
  return shards.filter((shard) => marks[shard] !== undefined);
}

describe('compaction of erased data', () => {
  it('runs within a day, once for all shards, even across a restart', async () => {
    const time = new VirtualTime();
    const medium = new StateMedium();
    const first = await CompactionFixture.begun(time, medium);
    await first.steps(1);
    await first.erase(3);
    await first.erase(4);
    await time.advance(DAY_MS / 2);
    assert.equal(await first.steps(2), 0);
    medium.kill();
    const second = await CompactionFixture.begun(time, medium);
    assert.equal(await second.steps(1), 0);
    await time.advance(2 * 60_000);
    assert.equal(await second.steps(1), 1);
    medium.kill();
    // The compaction's completion was not persisted before the restart.
    const third = await CompactionFixture.begun(time, medium);
    await time.advance(2 * 60_000);
    assert.equal(await third.steps(5), 1);
    assert.deepEqual(await third.marked(), []);
    await time.advance(DAY_MS);
    assert.equal(await third.steps(5), 0);
  });

  it('does not block flushes, is not awaited, and never runs twice concurrently', async () => {
    const time = new VirtualTime();
    const life = await CompactionFixture.begun(time, new StateMedium());
    await life.erase(3);
    await time.advance(DAY_MS);
    life.state.isHeld = true;
    assert.equal(await life.steps(5), 1);
    assert.deepEqual(await life.marked(), [3]);
    life.state.release();
    assert.equal(await life.steps(5), 0);
    assert.deepEqual(await life.marked(), []);
  });

  it('leaves data erased during a run for the next run', async () => {
    const time = new VirtualTime();
    const life = await CompactionFixture.begun(time, new StateMedium());
    await life.erase(2);
    await life.erase(3);
    await time.advance(DAY_MS);
    life.state.isHeld = true;
    await life.steps(1);
    await life.erase(3);
    life.state.isHeld = false;
    life.state.release();
    assert.equal(await life.steps(5), 0);
    assert.deepEqual(await life.marked(), [3]);
    await time.advance(DAY_MS);
    assert.equal(await life.steps(5), 1);
    assert.deepEqual(await life.marked(), []);
  });

  it('does not fail when a stop interrupts it, and runs at the next start', async () => {
    const time = new VirtualTime();
    const medium = new StateMedium();
    const first = await CompactionFixture.begun(time, medium);
    await first.erase(3);
    await time.advance(DAY_MS);
    first.state.isHeld = true;
    await first.steps(1);
    await first.state.close();
    first.state.release();
    await time.settle();
    const second = await CompactionFixture.begun(time, medium);
    await time.advance(2 * 60_000);
    assert.equal(await second.steps(3), 1);
    assert.deepEqual(await second.marked(), []);
  });

  it('is scheduled at startup from the marker left by a flush, whatever an older server listed in it', async () => {
    const node = await TestNode.create();
    await node.waitForFlush();
    const state = new MemoryStateStore({ medium: node.medium });
    await state.open();
    const batch = state.newBatch();
    const listed = Uint8Array.of(1, 0, 1, 0, 0, 0, ...new Uint8Array(18));
    batch.put(shardKey(2, SHARD_PART.erased), listed);
    await batch.write({ sync: true });
    await node.restart();
    await node.time.advance(3 * 60_000);
    const again = new MemoryStateStore({ medium: node.medium });
    await again.open();
    assert.deepEqual(await readErasedShards(again), []);
  });
});
