import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { testId, buildSendCommand } from '../../conversation/test-kit.ts';
import { StoreBudget } from './store-budget.ts';

const COMMAND = buildSendCommand({ to: testId(1), from: testId(2), clientSeq: 1 });

describe('the store budget', () => {
  it('limits each shard and the total, and reuses released capacity', () => {
    const budget = new StoreBudget({
      shards: 3,
      shardBytesMax: 2 * (COMMAND.length + 256),
      storeBytesMax: 3 * (COMMAND.length + 256),
      unflushedBytes: () => 0,
      unflushedBytesMax: 1,
    });
    assert.deepEqual(
      [0, 0, 0, 1, 1, 2].map((shard) => budget.tryAcquire(shard, COMMAND)),
      [undefined, undefined, 'overloaded', undefined, 'storeOverloaded', 'storeOverloaded'],
    );
    budget.release(0, COMMAND.length);
    assert.equal(budget.tryAcquire(2, COMMAND), undefined);
    assert.equal(budget.tryAcquire(0, COMMAND), 'storeOverloaded');
    for (const shard of [0, 1, 2]) budget.release(shard, COMMAND.length);
    assert.equal(budget.bytes, 0);
    budget.isDraining = true;
    assert.equal(budget.tryAcquire(0, COMMAND), 'draining');
    assert.equal(budget.bytes, 0);
  });
});
