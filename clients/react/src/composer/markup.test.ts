import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../../sdk/test/test-seed.ts';
import { createMemberResolver } from '@parley/sdk/internal';
import {
  findLinks,
  type MentionResolver,
  parseMarkup,
  toBlocks,
  toMarkup,
} from '@parley/sdk/markup';
import { findShortLinks } from '@parley/sdk/short-links';

const mentionResolver: MentionResolver = (name) =>
  name === 'bo.l' ? { type: 'mention', userId: 'usr_bo', name: 'Bo.L Lind' } : undefined;

/** Returns the body, followed by each entity as `type:covered text`. */
function parseAndSummarize(source: string): string[] {
  const { body, entities } = parseMarkup(source, mentionResolver);
  return [
    body,
    ...entities.map(({ type, offset = 0, length = 0 }) => {
      return `${type}:${body.slice(offset, offset + length)}`;
    }),
  ];
}

describe('typed formatting', () => {
  it('follows Markdown, except that single asterisks are bold', () => {
    assert.deepEqual(parseAndSummarize('**bold** and *urgent*'), [
      'bold and urgent',
      'bold:bold',
      'bold:urgent',
    ]);
    assert.deepEqual(parseAndSummarize('__bold__ _soft_ ~~gone~~'), [
      'bold soft gone',
      'bold:bold',
      'italic:soft',
      'strike:gone',
    ]);
    assert.deepEqual(parseAndSummarize('run `a * b * c`'), ['run a * b * c', 'code:a * b * c']);
    assert.deepEqual(parseAndSummarize('***both***'), ['both', 'italic:both', 'bold:both']);
    assert.deepEqual(parseAndSummarize('[the **rules**](https://a.example/x_(y))'), [
      'the rules',
      'link:the rules',
      'bold:rules',
    ]);
  });

  it('preserves line breaks in blocks and leaves code unchanged', () => {
    assert.deepEqual(parseAndSummarize('so:\n```js\nlet a = **b**;\n\nc\n```\nthere'), [
      'so:\nlet a = **b**;\n\nc\nthere',
      'pre:let a = **b**;\n\nc',
    ]);
    assert.deepEqual(parseAndSummarize('> one\n> *two*\nthree'), [
      '> one\n> two\nthree',
      'quote:> one\n> two',
      'bold:two',
    ]);
    assert.deepEqual(parseAndSummarize('- a\n- b\n3. c'), [
      '- a\n- b\n3. c',
      'bullet:- a',
      'bullet:- b',
      'number:3. c',
    ]);
  });

  it('leaves text alone that is not meant as formatting', () => {
    for (const text of [
      '2*3*4',
      'snake_case_name',
      'a * b * c',
      '5 ** 2 ** 1',
      '** **',
      '```',
      '``` open',
      '-5 degrees',
      'https://a.example/x_y_z and https://a.example/*b*',
      '[no link](javascript:x)',
      ' spaces   stay \n\n\n and lines',
    ])
      assert.deepEqual(parseAndSummarize(text), [text], text);
  });

  it('treats a character after a backslash literally', () => {
    assert.deepEqual(parseAndSummarize('\\*\\*not bold\\*\\* C:\\dir'), ['**not bold** C:\\dir']);
  });

  it('matches a known name as a mention, without the surrounding sentence', () => {
    assert.deepEqual(parseAndSummarize('(@bo.l) or @Bo.L.'), [
      '(@bo.l) or @Bo.L.',
      'mention:@bo.l',
      'mention:@Bo.L',
    ]);
    assert.deepEqual(parseAndSummarize('@bo.l lind, @bo.l lindt'), [
      '@bo.l lind, @bo.l lindt',
      'mention:@bo.l lind',
      'mention:@bo.l',
    ]);
    assert.deepEqual(parseAndSummarize('mail bo@bo.l @nobody'), ['mail bo@bo.l @nobody']);
  });

  it('shows the typed text in an edit and saves it unchanged', () => {
    for (const source of [
      '**bold** [x](https://a.example/) `c`',
      '```\ncode\n```',
      '> a\n- b',
      '_call f(*args) now_',
      '\\*as it is\\*',
    ])
      assert.equal(toMarkup(parseMarkup(source)), source);
  });

  it('keeps entities within the text and survives an edit unchanged for any input', async () => {
    const signs = fc.constantFrom(
      '*',
      '**',
      '_',
      '~~',
      '~',
      '`',
      '```',
      '\n',
      ' ',
      '> ',
      '- ',
      '1. ',
      '\\',
      '[',
      '](https://a.example)',
      'a',
      'b',
      '👍',
      '.',
    );
    await fc.assert(
      fc.property(fc.array(signs, { maxLength: 14 }), (parts) => {
        const once = parseMarkup(parts.join(''));
        for (const { offset = 0, length = 0 } of once.entities) {
          assert.ok(length > 0 && offset + length <= once.body.length);
          assert.doesNotMatch(once.body.slice(offset, offset + length), /\p{Surrogate}/u);
        }
        assert.equal(parseMarkup(toMarkup(once)).body, once.body);
      }),
    );
  });
});

/** Text that looks like markup but is not. */
const LITERALS = [
  '\\\\files\\team\\_drafts\\plan.xlsx',
  'C:\\Users\\mira\\.ssh\\config',
  '^\\d+\\.\\d+\\(x\\)$',
  'expr 2 \\* 3',
  '2**3 + 4**2',
  '(a+b)**2 + (c+d)**(1/2)',
  'SELECT COUNT(*), MAX(*)',
  'src/**/*.ts,*.js',
  '/* a */ .*b.*',
  'if __name__ == "__main__"',
  '__init__.py',
  'it`s late, that`s all',
  '-_- ok -_- ^_^ ok ^_^',
  '长*宽*高',
  'free < 5% | load > 8',
  'example.com/a-_b_-c',
  // https://github.com/RocketChat/Rocket.Chat/issues/8123
  '¯\\_(ツ)_/¯',
];

describe('typed text', () => {
  it('keeps paths, patterns, arithmetic and identifiers', () => {
    for (const text of [
      ...LITERALS,
      '**/node_modules/**',
      'f(*args, **kwargs)',
      'C:\\_old_ D:\\*.*',
    ])
      assert.deepEqual(parseAndSummarize(text), [text]);
  });

  it('keeps a shrug intact inside italics', () => {
    const text = 'oh ¯\\_(ツ)_/¯ well';
    assert.deepEqual(parseAndSummarize(`_${text}_`), [text, `italic:${text}`]);
  });

  it('is the input without its formatting marks', async () => {
    const marks = { '': '', '**': 'bold', _: 'italic', '~~': 'strike', '``': 'code', '```': 'pre' };
    const literal = fc.constantFrom(...LITERALS.filter((text) => !text.includes('`')));
    const part = fc.tuple(fc.constantFrom(...Object.entries(marks)), literal);
    await fc.assert(
      fc.property(fc.array(part, { maxLength: 6 }), (parts) => {
        const source = parts.map(([[mark], text]) => `${mark}a ${text} z${mark}`).join('\n');
        const body = parts.map(([, text]) => `a ${text} z`).join('\n');
        const entities = parts.flatMap(([[, type], text]) => (type ? [`${type}:a ${text} z`] : []));
        assert.deepEqual(parseAndSummarize(source), [body, ...entities]);
        assert.deepEqual(parseMarkup(toMarkup(parseMarkup(source))), parseMarkup(source));
      }),
      { seed: deriveSeed(31) },
    );
  });

  it('keeps any text inside a code block, and any received text in an edit', async () => {
    const piece = fc.constantFrom(...Array.from('*_~`\\\n >[a👍'), '**', '@bo.l', '](https://a.b)');
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 20 }), (pieces) => {
        const text = `x ${pieces.join('')}.`;
        const fence = '`'.repeat(21);
        assert.deepEqual(parseAndSummarize(`${fence}\n${text}\n${fence}`), [text, `pre:${text}`]);
        assert.equal(parseMarkup(toMarkup({ body: text })).body, text);
      }),
      { seed: deriveSeed(31), numRuns: 200 },
    );
  });

  it('removes a backslash only where it prevents a format', () => {
    assert.deepEqual(parseAndSummarize('\\`a\\` \\_b\\_ \\[c](https://a.example) \\d'), [
      '`a` _b_ [c](https://a.example) \\d',
    ]);
    assert.deepEqual(parseAndSummarize('\\- a\n1\\. b'), ['- a\n1. b']);
  });

  it('is formatted next to CJK text, emoji and URLs', () => {
    assert.deepEqual(parseAndSummarize('请**注意：**内容'), ['请注意：内容', 'bold:注意：']);
    assert.deepEqual(parseAndSummarize('⚠️*slow* **a *b***'), [
      '⚠️slow a b',
      'bold:slow',
      'bold:a b',
      'italic:b',
    ]);
    assert.deepEqual(parseAndSummarize('**https://a.example/x_y**.'), [
      'https://a.example/x_y.',
      'bold:https://a.example/x_y',
    ]);
  });

  // https://github.com/chatboxai/chatbox/issues/2333
  it('keeps blanks made of underscores inside bold text', () => {
    assert.deepEqual(parseAndSummarize('**____是首都，____、____。**'), [
      '____是首都，____、____。',
      'bold:____是首都，____、____。',
    ]);
  });
});

describe('a code block', () => {
  const code = 'a = **b**\n  c\\.d';

  // https://github.com/element-hq/element-web/issues/10284
  it('can be typed as in Slack or on GitHub', () => {
    for (const [open, close] of [
      ['```', '```'],
      ['```\n', '```'],
      ['```', '\n```'],
      ['``` \n', '\n```'],
      ['``` Python\n', '\n```'],
      ['  ```c++\n', '\n  ```'],
      ['````\n', '\n````'],
      ['~~~js\n', '\n~~~'],
      ['```js\n', ''],
    ])
      assert.deepEqual(
        parseAndSummarize(`${open}${code}${close}`),
        [code, `pre:${code}`],
        `${open} ${close}`,
      );
  });

  it('can share its lines with other text', () => {
    assert.deepEqual(parseAndSummarize('run ```make *all*``` now'), [
      'run make *all* now',
      'pre:make *all*',
    ]);
    assert.deepEqual(parseAndSummarize('see:```\nx\n``` *ok*'), [
      'see:\nx\n ok',
      'pre:x',
      'bold:ok',
    ]);
  });

  it('keeps a first word that is not a language name', () => {
    assert.deepEqual(parseAndSummarize('```Traceback\nline 2```'), [
      'Traceback\nline 2',
      'pre:Traceback\nline 2',
    ]);
  });

  it('can contain fences', () => {
    for (const [fence, inner] of [
      ['```', 'x = "```";'],
      ['````', '```js\nx\n```'],
    ])
      assert.deepEqual(parseAndSummarize(`${fence}\n${inner}\n${fence}`), [inner, `pre:${inner}`]);
    assert.deepEqual(parseAndSummarize('`a ``` b` `c ``` d`'), [
      'a ``` b c ``` d',
      'code:a ``` b',
      'code:c ``` d',
    ]);
  });
});

describe('a mention', () => {
  const members = createMemberResolver([
    { userId: 'usr_ana', username: 'ana', displayName: 'Ana Ruiz' },
    { userId: 'usr_tanaka', username: 'tanaka', displayName: '田中' },
    { userId: 'usr_ivan', username: 'ivan', displayName: 'Иван' },
    { userId: 'usr_kim1', username: 'kim1', displayName: 'Kim' },
    { userId: 'usr_kim2', username: 'kim2', displayName: 'Kim' },
    { userId: 'usr_other', username: 'other', displayName: 'ana' },
  ]);
  const mentionsIn = (source: string): string[] => {
    const { body, entities } = parseMarkup(source, members);
    assert.equal(body, source);
    return entities.map(
      ({ offset = 0, length = 0, userId = 'all' }) =>
        `${body.slice(offset, offset + length)} ${userId}`,
    );
  };

  it('needs no spaces in languages written without them', () => {
    for (const text of [
      '请@ana看一下',
      'これは@anaさんへ',
      '@ana님',
      'ถาม@anaหน่อย',
      'و@ana',
      '「@ana」',
      'https://a.example请@ana',
    ])
      assert.deepEqual(mentionsIn(text), ['@ana usr_ana'], text);
    assert.deepEqual(mentionsIn('请@all和@Ana Ruiz看'), ['@all all', '@Ana Ruiz usr_ana']);
  });

  // https://github.com/mattermost/mattermost/issues/34302
  it('can be typed in full-width characters', () => {
    assert.deepEqual(mentionsIn('＠ana、＠ａｎａ'), ['＠ana usr_ana', '＠ａｎａ usr_ana']);
  });

  // https://github.com/status-im/status-legacy/issues/15524
  it('can use a display name in any script', () => {
    assert.deepEqual(mentionsIn('@田中さん @иван!'), ['@田中 usr_tanaka', '@иван usr_ivan']);
  });

  it('is never part of an address or a longer name, and is never ambiguous', () => {
    for (const text of [
      'git@ana:repo',
      'josé@ana',
      '@anaïs',
      '@ana-maria',
      '@Иванов',
      '@Kim',
      'medium.com/@ana',
    ])
      assert.deepEqual(mentionsIn(text), [], text);
  });
});

describe('formatted text', () => {
  it('is rendered in blocks, with each span in its own styles', () => {
    const text = parseMarkup('see **a `b`**\n> who\n> said\n1. one\n4. four');
    assert.deepEqual(
      toBlocks(text).map(({ is, mark, pieces }) => [
        is,
        mark ?? '',
        pieces.map((piece) => [piece.text, ...piece.styles].join(' ')).join('|'),
      ]),
      [
        ['text', '', 'see |a  bold|b bold code'],
        ['quote', '', 'who|\n|said'],
        ['number', '1.', 'one'],
        ['number', '4.', 'four'],
      ],
    );
  });

  it('links only to web pages and email addresses, regardless of the sender', () => {
    const links = ['javascript:alert(1)', 'https://a.example/'].map((url) => {
      const entities = [{ type: 'link', offset: 0, length: 1, url }];
      return toBlocks({ body: 'x', entities })[0]?.pieces[0]?.href;
    });
    assert.deepEqual(links, [undefined, 'https://a.example/']);
  });

  it('loses no text however its entities overlap', async () => {
    const type = fc.constantFrom(
      'bold',
      'code',
      'pre',
      'quote',
      'bullet',
      'number',
      'mention',
      'link',
      'card_red',
    );
    const entity = fc.record({ type, offset: fc.nat(9), length: fc.nat(9) });
    await fc.assert(
      fc.property(fc.array(entity, { maxLength: 5 }), (entities) => {
        const body = 'abcdefghij klmnopq';
        const pieces = toBlocks({ body, entities }).flatMap((block) => block.pieces);
        assert.equal(pieces.map((piece) => piece.text).join(''), body);
      }),
    );
  });
});

function findUrls(text: string): string[] {
  return findLinks(text, findShortLinks).map(({ from, to }) => text.slice(from, to));
}

describe('links in text', () => {
  it('cover the URLs in the text', () => {
    const text = 'see https://a.example/x?y=1, and (http://b.example). Bye';
    assert.deepEqual(findUrls(text), ['https://a.example/x?y=1', 'http://b.example']);
  });

  it('are not cut off at brackets or an apostrophe', () => {
    const whole = [
      'https://en.wikipedia.example/wiki/Bar_(unit)',
      'https://en.wikipedia.example/wiki/Devil’s_Advocate',
      "https://en.wikipedia.example/wiki/Devil's_Advocate",
      'https://a.example/x?ids[]=1&ids[]=2',
      'http://[::1]:8080/x',
      'https://straße.example/wiki/東京',
    ];
    for (const address of whole) {
      assert.deepEqual(findUrls(address), [address]);
      assert.deepEqual(findUrls(`(see ${address})`), [address]);
      assert.deepEqual(findUrls(`“${address}”.`), [address]);
    }
  });

  it('exclude a sentence that continues without a space', () => {
    const address = 'https://example.com/a';
    const sentences = [
      `看${address}。谢谢`,
      `（${address}）`,
      `「${address}」です`,
      `${address}，还有`,
      `${address}…`,
      `(${address})and`,
      `${address}؟`,
    ];
    for (const text of sentences) assert.deepEqual(findUrls(text), [address], text);
    for (const text of [
      'https://example.com。谢谢',
      'https://example.com的网站',
      'https://example.com）',
    ])
      assert.deepEqual(findUrls(text), ['https://example.com'], text);
  });

  it('need no https:// when the text is clearly an address', () => {
    const text = 'www.example.org/x, harbour.example.org or mira@example.org';
    assert.deepEqual(
      findLinks(text, findShortLinks).map(({ href }) => href),
      ['https://www.example.org/x', 'https://harbour.example.org', 'mailto:mira@example.org'],
    );
    assert.deepEqual(findUrls('node.js 1.2.3 e.g. this'), []);
  });

  it('point only to web pages and email addresses', () => {
    for (const text of ['javascript:alert(1)', 'data:text/html,x', 'file:///etc', 'https://'])
      assert.deepEqual(findLinks(text, findShortLinks), []);
  });
});
