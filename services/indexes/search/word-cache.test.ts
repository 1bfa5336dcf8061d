import assert from 'node:assert/strict';
import { crc32 } from 'node:zlib';
import { describe, it } from 'mocha';
import { HashSet } from './hash-set.ts';
import { WordCache } from './word-cache.ts';

function hashWord(word: string): number[] {
  return [0, crc32(word) | 0, crc32(word, 1) | 0];
}

describe('the word cache', () => {
  it('hashes a repeated word once', () => {
    const words: string[] = [];
    const cache = new WordCache((word) => [words.push(word)]);
    cache.addText('one 日本語 one\non 日本語 one', new HashSet());
    assert.deepEqual(words, ['one', '日本語', 'on']);
  });

  it('returns the hashes of every word through collisions, growth and eviction', () => {
    const [cache, hashes] = [new WordCache(hashWord), new HashSet()];
    for (let round = 0; round < 40; round++) {
      const words = Array.from(
        { length: round % 4 === 0 ? 10 : 6_000 },
        (_, i) => `${'ü'.repeat(i % 22)}${round * 4_400 + i}`,
      );
      hashes.clear();
      cache.addText(words.join(' '), hashes);
      assert.deepEqual(hashes.values, Int32Array.from(new Set(words.flatMap(hashWord))));
    }
  });
});
