import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { includesTransactions } from './wal-position.ts';

describe('a snapshot of the primary', () => {
  it('includes exactly the ended transactions, wherever their IDs wrap around', () => {
    for (const wrap of [2 ** 31, 2 ** 32, 5 * 2 ** 32])
      for (let first = wrap - 8; first < wrap + 2; first++) {
        const snapshot = `${first}:${first + 4}:${first},${first + 2}`;
        const included = [-1, 0, 1, 2, 3, 4, 5].filter((offset) =>
          includesTransactions(snapshot, [(first + offset) % 2 ** 32]),
        );
        assert.deepEqual(included, [-1, 1, 3], snapshot);
      }
  });
});
