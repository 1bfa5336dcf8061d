import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BoundedMap, BoundedSet } from './bounded-map.ts';

describe('BoundedMap', () => {
  it('evicts the least recently written entry, even if it was just read', () => {
    const map = new BoundedMap<string, number>(2).set('a', 1).set('b', 2);
    assert.equal(map.get('a'), 1);
    assert.deepEqual(Object.fromEntries(map.set('c', 3)), { b: 2, c: 3 });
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
