import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { buildSearchValues } from './pg-user-words.ts';

describe('a search for people', () => {
  it('looks up every word of a long query', () => {
    const words = Array.from('abcdefghijklmn');
    const values = buildSearchValues(words.join(' '), 50).flat();
    assert.deepEqual(
      words.filter((word) => !values.includes(word)),
      [],
    );
  });
});
