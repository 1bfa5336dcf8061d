import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { matchEmoji, searchEmoji } from './standard-emoji.ts';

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

  it('finds a typed emoji, with its skin tone', () => {
    const like = {
      emoji: '👍\ufe0f',
      label: 'like',
      group: 1,
      version: 1,
      skins: [{ emoji: '👍🏽' }],
    };
    const all = [{ emoji: '😀', label: 'grin', group: 0, version: 1 }, like];
    assert.deepEqual(searchEmoji(all, '👍'), [like]);
    assert.deepEqual(searchEmoji(all, '👍🏽'), [{ ...like, emoji: '👍🏽' }]);
  });
});
