import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { buildSnippet } from './search-normalization.ts';

describe('a search snippet', () => {
  it('neither starts nor ends inside a grapheme cluster', () => {
    const family = '👩‍👩‍👧';
    const text = `${'x'.repeat(50)}${family}a${family.repeat(40)}`;
    const { snippet } = buildSnippet(text, [{ offset: text.indexOf('👧'), length: 2 }]);
    assert.equal(snippet, `${family}a${family.repeat(18)}`);
  });
});
