import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { ConversationIndexer } from './indexer.ts';

/** Returns an indexer that is pausing after a flush. */
async function createPausedIndexer() {
  const state = { nowMs: 0, isDown: false, flushes: [] as number[] };
  const indexer = new ConversationIndexer({
    refresh: async ({ length }) => {
      if (state.isDown) throw new ParleyError('SHARD_UNAVAILABLE', 'no leader');
      state.nowMs += 100;
      state.flushes.push(length);
    },
    reset: () => Promise.resolve(),
    isIdle: () => false,
    clock: { monotonicMs: () => state.nowMs },
  });
  const deliver = (since: number, ...ids: number[]) => {
    const conversations = ids.map((id) => new Uint8Array(16).fill(id));
    return indexer.process([{ shard: 0, epoch: 1, since, conversations, firstRows: [] }]);
  };
  await indexer.onRoundEnd(true);
  await deliver(1, 1);
  state.flushes.length = 0;
  return { state, indexer, deliver };
}

describe('the conversation indexer', () => {
  it('merges changes during a pause, and keeps the position before them', async () => {
    const { state, indexer, deliver } = await createPausedIndexer();
    for (const since of [2, 3, 4]) await deliver(since, 1, 2);
    assert.deepEqual([state.flushes, indexer.getDeferredSince(0)], [[], 2]);
    state.nowMs += 30_000;
    await deliver(5);
    assert.deepEqual([state.flushes, indexer.getDeferredSince(0)], [[2], undefined]);
  });

  it('never defers a scan', async () => {
    const { state, deliver } = await createPausedIndexer();
    await deliver(0, 1, 2, 3);
    assert.deepEqual(state.flushes, [3]);
  });

  it('never defers a shard that has failed, which would look like a recovery', async () => {
    const { state, deliver } = await createPausedIndexer();
    state.isDown = true;
    await deliver(0, 1);
    assert.deepEqual(await deliver(2), new Map([[0, 'no leader']]));
  });

  it('keeps deferred changes while their shard is unavailable', async () => {
    const { state, deliver } = await createPausedIndexer();
    await deliver(2, 1, 2);
    Object.assign(state, { nowMs: 60_000, isDown: true });
    assert.deepEqual(await deliver(3), new Map([[0, 'no leader']]));
    state.isDown = false;
    await deliver(3);
    assert.deepEqual(state.flushes, [2]);
  });
});
