import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { describe, it } from 'mocha';
import { HashIndex } from './hash-index.ts';

describe('a hash index', () => {
  it('keeps every value as it grows, and contains nothing else', () => {
    const index = new HashIndex();
    const hashes = Array.from({ length: 6000 }, (_, i) => hash('sha256', String(i)));
    for (const [i, one] of hashes.entries()) if (i % 2 === 0) index.set(one, i);
    for (const [i, one] of hashes.entries())
      assert.equal(index.get(one), i % 2 === 0 ? i : undefined);
  });
});
