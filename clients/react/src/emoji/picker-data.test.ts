import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { matchEmoji, searchEmoji } from './picker-data.ts';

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

  it('lists the closest name first, and matches by tag last', () => {
    const labels = ['وجه مبتسم', 'قلب مع سهم', 'قلب أحمر'];
    const all = labels.map((label) => ({ emoji: '', label, group: 0, version: 1, tags: ['قلب'] }));
    assert.deepEqual(searchEmoji(all, 'قلب'), all.toReversed());
  });
});
