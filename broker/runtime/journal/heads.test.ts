import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../../core/testing/test-seed.ts';
import { testId } from '../../conversation/test-kit.ts';
import { Heads } from './heads.ts';

const OTHER_USER = testId(0, 3);

function createHead(index: number): {
  index: number;
  head: number;
  ordinal: number;
  timeMs: number;
} {
  return { index, head: index * 2, ordinal: index, timeMs: 1000 + index };
}

describe('heads', () => {
  it('use no room for repeated changes, and still evict the oldest conversation first', () => {
    const heads = new Heads(0, 1024);
    for (let index = 1; index <= 5000; index++)
      heads.recordChange(testId(index <= 300 ? index : 301 + (index % 3)), createHead(index));
    assert.deepEqual([heads.floor, heads.size], [0, 303]);
    for (let index = 5001; index <= 5000 + 1024 - 303 + 10; index++)
      heads.recordChange(testId(index), createHead(index));
    assert.deepEqual([heads.floor, heads.size], [10, 1024]);
  });

  it('report every change when queried from the floor or above', () => {
    const heads = new Heads(10, 8);
    const model = new Map<number, number>();
    let state = deriveSeed(7);
    for (let index = 11; index < 2000; index++) {
      state = (Math.imul(state, 1103515245) + 12345) >>> 0;
      const n = (state >>> 8) % 20;
      heads.recordChange(testId(n), createHead(index));
      model.set(n, index);
      for (const [known, last] of model) {
        const found = heads.getLastChange(testId(known), OTHER_USER);
        assert.ok(found === last || (found === 0 && last <= heads.floor), `${index} ${known}`);
      }
    }
    assert.ok(heads.floor > 10 && heads.floor < 2000);
    assert.ok(heads.size <= 8);
  });

  it('keep a user’s own markers and settings separate from shared changes', () => {
    const heads = new Heads(0);
    heads.recordChange(testId(1), createHead(5));
    heads.recordUserChange(testId(1), testId(2), 9);
    assert.equal(heads.getLastChange(testId(1), testId(2)), 9);
    assert.equal(heads.getLastChange(testId(1), testId(3)), 5);
    assert.deepEqual(heads.getHead(testId(1)), createHead(5));
  });

  it('do not report entries evicted during a refill as unchanged', () => {
    const heads = new Heads(100, 4);
    assert.ok(heads.refill(testId(1), createHead(95)));
    heads.lowerFloor(94);
    // A single busy conversation fills the age ring, and the oldest entry is evicted.
    for (let index = 101; index < 110; index++) heads.recordChange(testId(2), createHead(index));
    assert.equal(heads.getLastChange(testId(1), OTHER_USER), 0);
    // An older journal value lists only conversations that are already present.
    assert.ok(heads.refill(testId(2), createHead(60)));
    heads.lowerFloor(59);
    assert.ok(heads.floor >= 95, `asked from ${heads.floor} on, 1 seems unchanged since`);
  });

  it('lower the floor when refilled backward, without touching newer entries', () => {
    const heads = new Heads(100, 4);
    heads.recordChange(testId(1), createHead(101));
    assert.ok(heads.refill(testId(2), createHead(90)));
    assert.ok(heads.refill(testId(1), createHead(80)));
    heads.lowerFloor(79);
    assert.equal(heads.floor, 79);
    assert.equal(heads.getLastChange(testId(1), OTHER_USER), 101);
    assert.equal(heads.getLastChange(testId(2), OTHER_USER), 90);
    assert.ok(heads.refill(testId(3), createHead(70)));
    assert.ok(heads.refill(testId(4), createHead(69)));
    assert.equal(heads.refill(testId(5), createHead(68)), false);
    // New changes evict the oldest entry, and the floor reflects that.
    heads.recordChange(testId(6), createHead(102));
    assert.equal(heads.floor, 79);
    assert.equal(heads.getLastChange(testId(4), OTHER_USER), 0);
    heads.recordChange(testId(7), createHead(103));
    heads.recordChange(testId(8), createHead(104));
    assert.equal(heads.floor, 90);
  });
});
