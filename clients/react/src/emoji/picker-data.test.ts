import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { matchEmoji } from './picker-data.ts';

describe('emoji search', () => {
  for (const [query, tag] of [
    ['arbol', 'Árbol'],
    ['احمر', 'الأحمر'],
    ['はーと', '赤いハート'],
  ] as const)
    it(`finds ${tag} by ${query}`, () => {
      const emoji = { emoji: '', label: 'other', group: 0, version: 1 };
      assert.ok(matchEmoji(query)({ ...emoji, tags: [tag] }));
      assert.ok(!matchEmoji(query)(emoji));
    });
});
