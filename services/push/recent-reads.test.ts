import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Delivery } from './push-tables.ts';
import { READS_RETAINED, RecentReads } from './recent-reads.ts';

const READ = { user: 'ann', conversation: 'one', through: 2 };
const PUSHED: Delivery = { ...READ, device: 'phone', sequence: 2, kind: 'message', timeMs: 0 };

describe('recent reads', () => {
  it('cover messages up to their sequence, only for their own user and conversation', () => {
    const reads = new RecentReads();
    reads.add([READ]);
    assert.deepEqual(reads.findCovering([PUSHED]), [READ]);
    const others: Partial<Delivery>[] = [
      { sequence: 3 },
      { user: 'bob' },
      { conversation: 'two' },
      { kind: 'read' },
    ];
    assert.deepEqual(reads.findCovering(others.map((other) => ({ ...PUSHED, ...other }))), []);
    reads.clear();
    assert.deepEqual(reads.findCovering([PUSHED]), []);
  });

  it('are retained for the guaranteed number of later reads, but not for twice as many', () => {
    const reads = new RecentReads();
    const many = (name: string): (typeof READ)[] =>
      Array.from({ length: READS_RETAINED }, (_, i) => ({ ...READ, user: name + i }));
    reads.add([READ, ...many('a')]);
    assert.deepEqual(reads.findCovering([PUSHED]), [READ]);
    reads.add(many('b'));
    assert.deepEqual(reads.findCovering([PUSHED]), []);
  });
});
