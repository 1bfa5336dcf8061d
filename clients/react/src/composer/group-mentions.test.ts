import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../../sdk/test/test-seed.ts';
import { createMemberResolver } from '@parley/sdk/internal';
import { parseMarkup, toMarkup } from '@parley/sdk/markup';

const resolver = createMemberResolver([{ userId: 'usr_ana', username: 'ana' }]);
const NAMES = ['@channel', '@here', '@all', '@everyone', '@Here', '＠all'];

/** In each template, `%` stands for the mention. */
const ADDRESSING = [
  '%',
  '% please read',
  'Hi %!',
  'cc: %, thanks',
  'Hi,%',
  '%: deploy at 5',
  'Lunch %?',
  'Done, %.',
  '(%)',
  '**%**',
  '*% now*',
  '**Note** %',
  '🚨%🚨',
  '%—read this',
  '请%看一下',
  '好。%，谢谢',
  '好；%；谢谢',
  '¿% puedes?',
  'هل %؟',
  '%، شكرا',
  '%।',
  '\u200f%\u200e',
  '👍🏽%🇩🇪',
  '→%',
  '[%]',
  '(FYI)%',
  '%/@ana',
  '@ana/%',
  '%:rotating_light:',
  '»nein« also % bitte »jetzt«',
];
const NOT_ADDRESSING = [
  '~~%~~',
  '~ping % now~',
  '~~**%**~~',
  '[%](https://a.example)',
  '[ask *%* first](https://a.example)',
  '`%`',
  '%/package',
  '%@social.example',
  '%:latest',
  '%=1',
  '%("x")',
  '%[0]',
  "%'s noise",
  '%’s noise',
  '%.example',
  '%-hands',
  '%_x',
  '%+1',
  'node_modules/%',
  '\\%',
  'x=%',
  'first.%',
  'иван%',
  '"%"',
  '“% deploy now”',
  'he wrote "stop, % now" again',
  '„hallo % bitte“',
  '«привет % всем»',
  '»hallo % bitte«',
  '「%」',
  '%\u2011hands',
  '//a[%]',
  'https://a.example/%',
];

function countGroupMentions(source: string): number {
  const { entities } = parseMarkup(source, resolver);
  return entities.filter(({ type }) => type.startsWith('mention_')).length;
}

describe('a group mention', () => {
  it('is not created in a quote, a link label, deleted text or a longer token', () => {
    const sources = ['> %', '> a\n> **%** b', ...NOT_ADDRESSING].map((template) =>
      template.replace('%', '@all'),
    );
    assert.deepEqual(sources.filter(countGroupMentions), []);
  });

  it('is created exactly where the author addresses the group, also after an edit', async () => {
    const part = fc.tuple(
      fc.constantFrom(...ADDRESSING, ...NOT_ADDRESSING),
      fc.constantFrom(...NAMES),
    );
    const line = fc.tuple(
      fc.constantFrom('', '', '- ', '1. ', '> ', '>'),
      fc.array(part, { minLength: 1, maxLength: 3 }),
    );
    await fc.assert(
      fc.property(fc.array(line, { maxLength: 4 }), (lines) => {
        const source = lines
          .map(
            ([prefix, parts]) =>
              prefix + parts.map(([template, name]) => template.replace('%', name)).join(' and '),
          )
          .join('\n');
        const expected = lines
          .flatMap(([prefix, parts]) => (prefix.startsWith('>') ? [] : parts))
          .filter(([template]) => ADDRESSING.includes(template)).length;
        assert.equal(countGroupMentions(source), expected, source);
        const parsed = parseMarkup(source, resolver);
        assert.equal(parsed.body, parseMarkup(source).body);
        assert.equal(countGroupMentions(toMarkup(parsed)), expected, toMarkup(parsed));
      }),
      { seed: deriveSeed(53), numRuns: 500 },
    );
  });

  it('does not restrict mentions by name', () => {
    const { entities } = parseMarkup("> @ana's plan", resolver);
    assert.deepEqual(
      entities.map(({ type }) => type),
      ['quote', 'mention'],
    );
  });
});
