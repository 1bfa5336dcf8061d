import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { findLinks } from './links.ts';

describe('a link in Japanese text', () => {
  for (const [address, rest] of [
    ['https://example.com/docs?v=2', 'に置きました。'],
    ['https://example.com/wiki/ひらがな', ''],
    ['https://example.com/wiki/となりのトトロ2の話', ''],
    ['https://example.com/v2のメモ.pdf', ''],
  ])
    it(`ends after ${address}`, () => {
      const text = `下書きを${address}${rest}`;
      const found = findLinks(text).map(({ from, to }) => text.slice(from, to));
      assert.deepEqual(found, [address]);
    });
});
