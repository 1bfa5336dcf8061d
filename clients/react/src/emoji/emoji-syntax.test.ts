import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../../sdk/test/test-seed.ts';
import { findStandardEmoji, searchNames } from './short-names.ts';
import { parseMarkup, toMarkup } from '@parley/sdk/markup';

const convert = (source: string): string => parseMarkup(source, undefined, findStandardEmoji).body;

describe('Slack typing habits', () => {
  it('converts emoji names, except in code, URLs, times and identifiers', async () => {
    const unchanged = [
      '10:30:45',
      '1:100:2',
      'std::x::y',
      'a[:100:]',
      'https://a.example/-:tada:',
      ':our_logo:',
      ':constructor:',
      ':_a_:',
    ];
    const pair = fc.constantFrom(
      [':tada:', '🎉'],
      [':+1::our_logo::tada:', '👍:our_logo:🎉'],
      ['**:tada:**', '🎉'],
      ['`:tada:`', ':tada:'],
      ['``` :tada:```', ' :tada:'],
      ...unchanged.map((text) => [text, text]),
    );
    await fc.assert(
      fc.property(fc.array(pair), (pairs) => {
        const join = (side: number): string => pairs.map((each) => `a ${each[side]}`).join(' ');
        assert.equal(convert(join(0)), join(1));
      }),
      { seed: deriveSeed(27) },
    );
  });

  it('suggests an exact name first, and nothing for an emoticon', () => {
    assert.equal(searchNames('heart', ['heartbeat2'])[0]?.text, '❤️');
    assert.deepEqual(searchNames('-p', []), []);
  });

  it('strikes text between single tildes, but not paths or estimates', () => {
    assert.deepEqual(parseMarkup('~no~').entities, [{ type: 'strike', offset: 0, length: 2 }]);
    for (const text of ['cp ~/a ~/b', '~5 to ~10', 'HEAD~1..HEAD~', '1~2~3'])
      assert.equal(convert(text), text);
  });

  it('keeps the language of a code block through an edit', () => {
    const parsed = parseMarkup('```TS\nlet a\n```');
    assert.equal(parsed.entities[0]?.language, 'ts');
    assert.deepEqual(parseMarkup(toMarkup(parsed)), parsed);
  });
});
