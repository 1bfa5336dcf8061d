import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { SearchIndex } from './contract.ts';
import { IndexSwitch } from './index-switch.ts';

function createIndex(name: string) {
  const state = {
    exists: true,
    isDown: false,
    isCaughtUp: false,
    isIndexing: false,
    isUsedElsewhere: false,
  };
  const index: Partial<SearchIndex> = {
    name,
    maintain: async () => {
      if (state.isDown) throw new Error('down');
      state.isIndexing = true;
    },
    stopIndexing: async () => void (state.isIndexing = false),
    exists: async () => state.exists,
    isCaughtUp: async () => state.isCaughtUp,
    isInUse: async () => state.isIndexing || state.isUsedElsewhere,
    remove: async () => void (state.exists = false),
  };
  return [index as SearchIndex, state] as const;
}

function createFixture() {
  const [[target, next], [other, previous]] = [createIndex('next'), createIndex('previous')];
  const timers = new VirtualTime();
  const subject = new IndexSwitch({
    target,
    others: [other],
    prepare: () => Promise.resolve(),
    timers,
    log: NOOP_LOGGER,
  });
  subject.start();
  const getServingAfter = async (ms = 60_000): Promise<string> => {
    await timers.advance(ms);
    return (await subject.getServingIndex()).name;
  };
  return { next, previous, getServingAfter };
}

describe('switching the search index', () => {
  it('keeps the previous index current until the target has caught up and responds', async () => {
    const { next, previous, getServingAfter } = createFixture();
    assert.equal(await getServingAfter(), 'previous');
    Object.assign(next, { isCaughtUp: true, isDown: true });
    assert.equal(await getServingAfter(), 'previous');
    assert.ok(previous.isIndexing);
    next.isDown = false;
    assert.equal(await getServingAfter(), 'next');
    assert.ok(!previous.exists);
  });

  it('keeps an index that another node uses, even if that node misses a heartbeat', async () => {
    const { next, previous, getServingAfter } = createFixture();
    next.isCaughtUp = true;
    for (let round = 0; round < 3; round++) {
      previous.isUsedElsewhere = true;
      assert.equal(await getServingAfter(), 'next');
      previous.isUsedElsewhere = false;
      await getServingAfter(4_000);
    }
    assert.ok(previous.exists);
  });

  it('switches away from an engine that is down', async () => {
    const { next, previous, getServingAfter } = createFixture();
    previous.isDown = true;
    next.isCaughtUp = true;
    assert.equal(await getServingAfter(), 'next');
  });

  it('uses only the target on a new installation', async () => {
    const { previous, getServingAfter } = createFixture();
    previous.exists = false;
    assert.equal(await getServingAfter(), 'next');
    assert.ok(!previous.isIndexing);
  });
});
