import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { DEFAULT_LIMITS } from '../../gateways/testing/default-limits.ts';
import { WorkBudget } from '../admission/work-budget.ts';
import { runSearchSlice } from './search-pacer.ts';

describe('search slices', () => {
  it('throttle only the searches of the user who keeps the thread busy', async () => {
    let nowMs = 0;
    const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs };
    const work = new WorkBudget(DEFAULT_LIMITS, clock, new VirtualTime());
    const search = (userId: string, entitiesRead = 0): Promise<void> =>
      runSearchSlice(
        { work, clock },
        { account: `search:${userId}`, entitiesRead },
        () => void (nowMs += 50),
      );
    while (!work.isThrottled('search:ann') && nowMs < 5000) await search('ann');
    assert.deepEqual([work.isThrottled('search:ann'), work.isThrottled('ann')], [true, false]);
    await assert.rejects(search('ann', 2_000_000), { reason: 'RATE_LIMITED' });
    await search('bob');
  });
});
