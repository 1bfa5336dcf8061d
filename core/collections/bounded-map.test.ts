import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BoundedMap, BoundedSet } from './bounded-map.ts';
import { deriveSeed } from '../testing/test-seed.ts';

describe('BoundedMap', () => {
  it('evicts the least recently written entry, even if it was just read', () => {
    const map = new BoundedMap<string, number>(2).set('a', 1).set('b', 2);
    assert.equal(map.get('a'), 1);
    assert.deepEqual(Object.fromEntries(map.set('c', 3)), { b: 2, c: 3 });
  });

  it('keeps evicting the oldest entry after deletions, rewrites and clears', () => {
    const map = new BoundedMap<number, true>(32);
    let model: number[] = [];
    let state = deriveSeed(7);
    for (let step = 1; step < 3000; step++) {
      state = (Math.imul(state, 1103515245) + 12345) >>> 0;
      const key = (state >>> 8) % 100;
      model = model.filter((other) => other !== key);
      if (step % 500 === 0) {
        map.clear();
        model = [];
      } else if (step % 7 === 0) map.delete(key);
      else {
        map.set(key, true);
        model = [...model, key].slice(-32);
      }
      assert.deepEqual([...map.keys()], model);
    }
  });

  it('moves a rewritten key to the end without evicting another entry', () => {
    const map = new BoundedMap<string, number>(2).set('a', 1).set('b', 2).set('a', 3);
    assert.deepEqual([...map].flat(), ['b', 2, 'a', 3]);
  });
});

describe('BoundedSet', () => {
  it('evicts the least recently added key', () => {
    assert.deepEqual(
      [...new BoundedSet<string>(2).add('a').add('b').add('a').add('c')],
      ['a', 'c'],
    );
  });
});
