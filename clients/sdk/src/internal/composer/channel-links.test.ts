import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../../test/test-seed.ts';
import { parseMarkup, toMarkup } from '../../markup.ts';
import { linkChannels } from './channel-links.ts';

describe('channel links', () => {
  const known = new Map<string, string>().set('#ops', 'a').set('#ops team', 'b').set('#कम', 'c');

  it('cover the longest whole name outside code, and survive an edit, in seeded random texts', () => {
    const parts = [
      ['#ops', 'a'],
      ['(#OPS)', 'a'],
      ['**#ops**', 'a'],
      ['#ops team.', 'b'],
      ['#ops-x'],
      ['#कम', 'c'],
      ['#कमी'],
      ['a#ops'],
      ['`#ops`'],
      ['#'],
      ['😀İ'],
    ];
    let seed = deriveSeed(1);
    for (let round = 0; round < 200; round++) {
      const chosen = Array.from(
        { length: 6 },
        () => parts[(seed = (seed * 48_271) % 2_147_483_647) % parts.length] ?? [],
      );
      const text = linkChannels(parseMarkup(chosen.map(([source]) => source).join(' ')), known);
      assert.deepEqual(
        text.entities.flatMap(({ conversationId }) => conversationId ?? []),
        chosen.flatMap(([, id]) => id ?? []),
        text.body,
      );
      assert.deepEqual(linkChannels(parseMarkup(toMarkup(text)), known, text), text);
    }
  });

  it('keep their target in an edit if the name is no longer known', () => {
    const link = { type: 'channel', length: 4, conversationId: 'c' };
    const { entities } = linkChannels(parseMarkup('see #old'), known, {
      body: '#old',
      entities: [link],
    });
    assert.deepEqual(entities, [{ ...link, offset: 4 }]);
  });
});
