import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../testing/test-seed.ts';
import { convertMarkdown, convertMrkdwn, type NameResolver } from './dialects.ts';
import { EmojiNames } from '../../markup/emoji-names.ts';
import { splitText, type FormattedText } from './text-writer.ts';

const USERS = new Map([
  ['U1', 'Ana Maria'],
  ['bob.k', 'Bob'],
]);
const NAMES: NameResolver = { getUserName: (key) => USERS.get(key), emoji: new EmojiNames() };

/** Returns the body and the format of each span. */
function summarize({ body, entities }: FormattedText): readonly string[] {
  const formats = entities.map(({ type, offset, length, person: user, url }) =>
    [type, body.slice(offset, offset + length), user ?? url ?? ''].join('|'),
  );
  return [body, ...formats];
}

/** Returns true if the text does not contain lone surrogates. */
function isWellFormed(text: string): boolean {
  return !/\p{Surrogate}/u.test(text);
}

describe('text from other chat apps', () => {
  it('converts Slack formatting, mentions, channels, links, emoji and escaped characters', () => {
    const cases: readonly (readonly [string, ...string[]])[] = [
      [
        '*bold* and _italic_ ~gone~',
        'bold and italic gone',
        'bold|bold|',
        'italic|italic|',
        'strike|gone|',
      ],
      ['*_both_*', 'both', 'bold|both|', 'italic|both|'],
      ['2*3*4 snake_case_name * no *', '2*3*4 snake_case_name * no *'],
      ['hi <@U1>, see <#C1|general>', 'hi @Ana Maria, see #general', 'mention|@Ana Maria|U1'],
      ['<@U404|old name> <!here> <!subteam^S1|@ops>', '@old name @here @ops'],
      [
        '<https://a.example/?x=1&amp;y=2|a &amp; b>',
        'a & b',
        'link|a & b|https://a.example/?x=1&y=2',
      ],
      ['<javascript:alert(1)|click>', '<javascript:alert(1)|click>'],
      ['1 &lt; 2 &amp;&amp; 3 &gt; 2', '1 < 2 && 3 > 2'],
      ['`a *b* &lt;c&gt;`', 'a *b* <c>', 'code|a *b* <c>|'],
      ['see\n```\nlet a = `1`;\n```', 'see\nlet a = `1`;', 'pre|let a = `1`;|'],
      ['&gt; quoted\nmine', '> quoted\nmine', 'quote|> quoted|'],
      ['• one\n1. two', '• one\n1. two', 'bullet|• one|', 'number|1. two|'],
      ['well done :tada: :+1::skin-tone-3: :our-own:', 'well done 🎉 👍🏼 :our-own:'],
    ];
    for (const [source, ...wanted] of cases)
      assert.deepEqual(summarize(convertMrkdwn(source, NAMES)), wanted, source);
  });

  it('converts Mattermost Markdown, usernames and bare links', () => {
    const cases: readonly (readonly [string, ...string[]])[] = [
      [
        '**bold** *it* ~~no~~ __b__',
        'bold it no b',
        'bold|bold|',
        'italic|it|',
        'strike|no|',
        'bold|b|',
      ],
      ['@bob.k. and @nobody', '@Bob. and @nobody', 'mention|@Bob|bob.k'],
      ['[docs](https://a.example/x) ok', 'docs ok', 'link|docs|https://a.example/x'],
      [
        'go to https://a.example/x.',
        'go to https://a.example/x.',
        'link|https://a.example/x|https://a.example/x',
      ],
      ['## Title', '## Title', 'bold|Title|'],
      ['2 \\* 3', '2 * 3'],
    ];
    for (const [source, ...wanted] of cases)
      assert.deepEqual(summarize(convertMarkdown(source, NAMES)), wanted, source);
  });

  it('keeps formatting ranges within the text and on character boundaries for any input', async () => {
    const piece = fc.constantFrom(
      '*',
      '_',
      '~',
      '`',
      '```',
      '<',
      '>',
      '@U1',
      '|',
      '\n',
      ' ',
      ':+1:',
      '&gt;',
      '[',
      '](http://a.b)',
      'a',
      '👍',
      'é',
      '\\',
    );
    const source = fc.array(piece, { maxLength: 40 }).map((pieces) => pieces.join(''));
    await fc.assert(
      fc.property(source, fc.integer({ min: 2, max: 30 }), (text, max) => {
        for (const read of [convertMrkdwn, convertMarkdown]) {
          const whole = read(text, NAMES);
          const parts = splitText(whole, max);
          assert.equal(parts.map(({ body }) => body).join(''), whole.body);
          for (const { body, entities } of [whole, ...parts]) {
            assert.ok(isWellFormed(body));
            for (const { offset, length } of entities) {
              assert.ok(offset >= 0 && length > 0 && offset + length <= body.length);
              assert.ok(isWellFormed(body.slice(offset, offset + length)));
            }
          }
        }
      }),
      { seed: deriveSeed(20_261_223), numRuns: 300 },
    );
  });
});

type Case = readonly [source: string, ...expected: string[]];

function check(convert: typeof convertMrkdwn, cases: readonly Case[]): void {
  for (const [source, ...expected] of cases)
    assert.deepEqual(summarize(convert(source, NAMES)), expected, source);
}

/** Text that looks like markup in at least one syntax but is not. */
const LITERALS = [
  'C:\\Users\\mira\\.ssh\\config',
  '\\\\files\\team\\_drafts\\plan.xlsx',
  '^\\d+\\.\\d+\\(x\\)$',
  '2**3 + 4**2',
  '2*3*4',
  'free < 5% and load > 8',
  'List<String>',
  'a | b || c',
  '<!DOCTYPE html>',
  '<#include>',
  '/srv/_static_/a_b_c',
  'snake_case_name',
  '__init__.py',
  'git@bob.k:repo',
  '00:ab:cd:12',
  'std::x::y',
  'main.c:100:',
  '12:30:15',
  ':unknown:',
  '长*宽*高',
  '👩‍👩‍👧',
];

describe('mrkdwn', () => {
  it('keeps angle brackets and bars that are not part of a link or mention', () => {
    check(convertMrkdwn, [
      ['`List<String>` <a|b>', 'List<String> <a|b>', 'code|List<String>|'],
      [
        '```if (a < b && c > d) x |= 1```',
        'if (a < b && c > d) x |= 1',
        'pre|if (a < b && c > d) x |= 1|',
      ],
      [
        '<https://a.example|Load > 8 in List<T>>',
        'Load > 8 in List<T>',
        'link|Load > 8 in List<T>|https://a.example',
      ],
      ['<https://a.example|a|b> > c', 'a|b > c', 'link|a|b|https://a.example'],
      [
        'https://a.example/_static_/x-_y_-z?a=1&amp;b=:tada:',
        'https://a.example/_static_/x-_y_-z?a=1&b=:tada:',
      ],
      ['&amp;lt;', '&lt;'],
    ]);
  });

  it('shows the URL after its label if the URL cannot be a link', () => {
    const long = `https://a.example/${'x'.repeat(3000)}`;
    check(convertMrkdwn, [
      ['<ssh://db-1|shell>', 'shell (ssh://db-1)'],
      [`<${long}|graph>`, `graph (${long})`],
    ]);
  });

  it('restores the URLs and mentions that Slack rewrites inside code', () => {
    check(convertMrkdwn, [
      [
        '`curl <https://a.example/x>`',
        'curl https://a.example/x',
        'code|curl https://a.example/x|',
      ],
      [
        '```ping <http://a.example|a.example> <@U1> <!here> :tada: *x*```',
        'ping a.example @Ana Maria @here :tada: *x*',
        'pre|ping a.example @Ana Maria @here :tada: *x*|',
      ],
      ['```sh\nmake```', 'sh\nmake', 'pre|sh\nmake|'],
    ]);
  });

  it('converts emoji names in labels, formats and sequences', () => {
    check(convertMrkdwn, [
      [
        '<https://a.example|:robot_face: run *7*>',
        '🤖 run *7*',
        'link|🤖 run *7*|https://a.example',
      ],
      [':warning:*Disk* _:thinking_face:_', '⚠️Disk 🤔', 'bold|Disk|', 'italic|🤔|'],
      ['done:tada: :x::b::large_green_circle: :Tada:ok', 'done🎉 ❌🅱️🟢 🎉ok'],
    ]);
  });

  it('joins quoted lines, and shows dates', () => {
    check(convertMrkdwn, [
      ['&gt; one\r\n>two\nthree', '> one\n>two\nthree', 'quote|> one\n>two|'],
      ['<!date^1^{date}|May 1> <!date^0^{date}>', 'May 1 Thu, 01 Jan 1970 00:00:00 GMT'],
    ]);
  });
});

describe('Mattermost Markdown', () => {
  it('leaves code unchanged', () => {
    check(convertMarkdown, [
      ['```sh\n# install it\nmake\n```', '# install it\nmake', 'pre|# install it\nmake|'],
      ['~~~\n@bob.k :tada: \\*\n~~~', '@bob.k :tada: \\*', 'pre|@bob.k :tada: \\*|'],
      ['``a ` *b*``', 'a ` *b*', 'code|a ` *b*|'],
      [
        '    a = *b*\n    :tada:',
        '    a = *b*\n    :tada:',
        'code|    a = *b*|',
        'code|    :tada:|',
      ],
    ]);
  });

  it('finds mentions next to CJK text, and none in addresses', () => {
    check(convertMarkdown, [
      ['请@bob.k看', '请@Bob看', 'mention|@Bob|bob.k'],
      ['npm i @bob.k/cli, @bob.k@social.example', 'npm i @bob.k/cli, @bob.k@social.example'],
    ]);
  });

  it('keeps the whole URL of a link', () => {
    const url = 'https://a.example/Bar_(unit)';
    check(convertMarkdown, [
      [`[**the** bar](${url})`, 'the bar', `link|the bar|${url}`, 'bold|the|'],
      [`(${url}).`, `(${url}).`, `link|${url}|${url}`],
      [`<${url}>`, url, `link|${url}|${url}`],
      ['a[i](x) [rules](/team/rules)', 'a[i](x) [rules](/team/rules)'],
    ]);
  });

  it('converts skin tones and /shrug', () => {
    check(convertMarkdown, [['ok :+1_medium_skin_tone: ¯\\\\\\_(ツ)\\_/¯', 'ok 👍🏽 ¯\\_(ツ)_/¯']]);
  });
});

describe('both converters', () => {
  const formats = [
    {
      convert: convertMrkdwn,
      marks: { '': '', '*': 'bold', _: 'italic', '~': 'strike', '`': 'code' },
    },
    {
      convert: convertMarkdown,
      marks: { '': '', '**': 'bold', _: 'italic', '~~': 'strike', '`': 'code' },
    },
  ];

  it('yield the input without its formatting marks', async () => {
    for (const { convert, marks } of formats) {
      const part = fc.tuple(
        fc.constantFrom(...Object.entries(marks)),
        fc.constantFrom(...LITERALS),
      );
      await fc.assert(
        fc.property(
          fc.array(part, { maxLength: 8 }),
          fc.constantFrom(' ', '\n', ', '),
          (parts, gap) => {
            const source = parts.map(([[mark], text]) => `${mark}a ${text} z${mark}`).join(gap);
            const body = parts.map(([, text]) => `a ${text} z`).join(gap);
            const entities = parts.flatMap(([[, type], text]) =>
              type ? [`${type}|a ${text} z|`] : [],
            );
            assert.deepEqual(summarize(convert(source, NAMES)), [body, ...entities]);
          },
        ),
        { seed: deriveSeed(31), numRuns: 300 },
      );
    }
  });

  it('remove two marks for each inline format, and nothing else', async () => {
    const piece = fc.constantFrom(
      ...Array.from('*_~ a1<>|/.(,长'),
      '**',
      '~~',
      ' *',
      '* ',
      ' _',
      '_ ',
    );
    const withoutMarks = (text: string): string => text.replace(/[*_~]/g, '');
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 30 }), (pieces) => {
        const source = `x ${pieces.join('')}`;
        for (const { convert } of formats) {
          const { body, entities } = convert(source, NAMES);
          const marks = entities.map(({ type }) =>
            convert === convertMrkdwn || type === 'italic' ? 2 : 4,
          );
          assert.equal(withoutMarks(body), withoutMarks(source));
          const extra = source.length - body.length - marks.reduce((sum, count) => sum + count, 0);
          // In mrkdwn, bold can also have double asterisks.
          const mayBeDouble = convert === convertMrkdwn && source.includes('**');
          const doubles = entities.filter(({ type }) => mayBeDouble && type === 'bold').length;
          assert.ok(extra >= 0 && extra <= 2 * doubles && extra % 2 === 0, `${extra} more marks`);
        }
      }),
      { seed: deriveSeed(31), numRuns: 500 },
    );
  });

  it('keep backticks that touch a closing fence', () => {
    for (const { convert } of formats) {
      assert.equal(convert('```echo `date````', NAMES).body, 'echo `date`');
      assert.equal(convert('```\necho\n````', NAMES).body, 'echo');
    }
  });

  it('stop searching for closing fences after 16 searches that read the whole text', () => {
    const { body, entities } = convertMarkdown('```js\nx\n'.repeat(1000), NAMES);
    assert.ok(entities.length <= 16, `${entities.length} blocks`);
    assert.ok(body.endsWith('```js\nx\n'.repeat(900)));
    assert.equal(convertMarkdown('```js\nx\n```\n'.repeat(100), NAMES).entities.length, 100);
  });

  it('keep a date that cannot be read', () => {
    assert.equal(convertMrkdwn('<!date^soon^{date}>', NAMES).body, '<!date^soon^{date}>');
  });

  it('keep any number of unmatched marks', () => {
    for (const unit of ['*a ', 'a_ ', '<', '[', '<https://a|', ':', '@'])
      for (const { convert } of formats) {
        const source = unit.repeat(10_000 / unit.length);
        assert.equal(convert(source, NAMES).body, source, unit);
      }
  });
});

describe('splitText', () => {
  it('does not split a grapheme cluster', () => {
    const parts = splitText({ body: '👩‍👩‍👧'.repeat(3), entities: [] }, 20);
    assert.deepEqual(
      parts.map(({ body }) => body),
      ['👩‍👩‍👧👩‍👩‍👧', '👩‍👩‍👧'],
    );
  });
});
