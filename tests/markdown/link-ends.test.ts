/** The server's converters and the clients' renderer end every link at the same place. */
import assert from 'node:assert/strict';
import { findLinks } from '@parley/sdk/markup';
import { findShortLinks } from '@parley/sdk/short-links';
import { describe, it } from 'mocha';
import { toFormattedText } from '../../api/messages/markdown.ts';
import { convertMarkdown } from '../../core/portable/markup/dialects.ts';
import type { FormattedText } from '../../core/portable/markup/text-writer.ts';

const NAMES = { getUserName: () => undefined, emoji: { resolve: () => undefined } };
const CONVERTERS = [toFormattedText, (text: string) => convertMarkdown(text, NAMES)];

/** Each `@` stands for an address. */
const SENTENCES = {
  English: ['See “@”.', 'See ‘@’.', '(@), [@]!', '@—or ask', '@👍', '"@"', '@…'],
  German: ['Siehe „@“.', 'Siehe »@«', 'Siehe ‚@‘'],
  'French and Russian': ['Voir «\u00a0@\u00a0»\u202f!', 'См. «@».'],
  'Spanish and Portuguese': ['¿Viste @?', '¡Veja @!'],
  Arabic: ['راجع @، ثم', 'هل رأيت @؟', '@؛ثم', '\u2066@\u2069', '@\u200f.'],
  Hindi: ['देखें @। धन्यवाद', '@॥', '@।धन्यवाद'],
  Japanese: ['詳細は @を参照', '@に置きました。', '「@」です', '@と@です.', '(@)と(@)'],
  Chinese: ['请访问@了解更多。', '@，还有', '《@》', '（@）', '@、@', '@,然后', '@・@'],
  Korean: ['(@)를 보세요', '@에서 확인하세요', '@입니다.', '@참고', '@(공식)을'],
};
const ADDRESSES = [
  'https://example.com/docs',
  'https://example.com',
  'http://localhost:8080',
  'http://localhost',
];
const WHOLE = [
  'https://example.com/wiki/ひらがな',
  'https://example.com/wiki/となりのトトロ2の話',
  'https://example.com/v2のメモ.pdf',
  'https://example.com/wiki/C语言',
  'https://example.com/s?q=react教程',
  'https://example.com/s?keyword=iPhone手机',
  'https://example.com/s?query=2024년',
  'https://example.com/wiki/J・K・ローリング',
  'https://example.com/wiki/€',
  'https://example.com/report(终).pdf',
  'https://example.com/tags/에너지',
  'https://example.com/tags/C言語',
  'https://example.com/category/web开发',
  'https://example.com/guide#docker部署',
  'https://example.com/guide#2-docker설치',
  'https://example.com/wiki/2024년',
  'https://example.com/wiki/باريس،_تكساس',
  'https://example.com/wiki/भारत',
  'https://example.com/wiki/Devil’s_Advocate',
  'https://example.com/wiki/Bose–Einstein_(physics)',
  'https://example.com/_static_/__init__.py',
  'https://example.com/web/*/a?ids[]=1',
  'https://example.com/watch?v=abc_',
  'https://www.straße.example/Größe',
  'https://пример.рф/Москва',
];

function listUrls({ entities }: FormattedText): string[] {
  return entities.flatMap(({ url }) => url ?? []);
}

function checkEverywhere(text: string, expected: readonly string[]): void {
  const inClient = findLinks(text).map(({ from, to }) => text.slice(from, to));
  for (const urls of [inClient, ...CONVERTERS.map((convert) => listUrls(convert(text)))])
    assert.deepEqual(urls, expected, text);
}

describe('a link', () => {
  for (const [language, sentences] of Object.entries(SENTENCES))
    it(`ends before the rest of a sentence in ${language}`, () => {
      for (const sentence of sentences)
        for (const address of ADDRESSES)
          checkEverywhere(
            sentence.replaceAll('@', address),
            Array.from(sentence.matchAll(/@/g), () => address),
          );
    });

  it('ends before a particle or punctuation that follows a slash', () => {
    const address = 'https://example.com/docs/';
    for (const rest of [
      '에서 확인',
      '를 보세요',
      '입니다.',
      'です',
      'にあります',
      '—or',
      '،ثم',
      '👍',
    ])
      checkEverywhere(address + rest, [address]);
  });

  it('ends before a particle or punctuation that follows a fragment', () => {
    const address = 'https://example.com/guide#docker';
    for (const rest of ['を参照', '에서 확인', ',然后', '。'])
      checkEverywhere(address + rest, [address]);
  });

  it('includes the words and delimiters of its own path', () => {
    for (const address of WHOLE) checkEverywhere(`(${address}).`, [address]);
  });

  it('ends before the delimiter that closes its emphasis', () => {
    for (const source of ['**@**', '**@**를', '*@*,', '_@_.', '~~@~~', '**(@)**', '***see @.***'])
      for (const address of ADDRESSES)
        for (const convert of CONVERTERS) {
          const text = convert(source.replace('@', address));
          const body = source.replace(/[*_~]/g, '').replace('@', address);
          assert.deepEqual([text.body, listUrls(text)], [body, [address]]);
        }
  });

  it('ends in the same way without a scheme', () => {
    for (const text of ['www.example.com/docsを参照', 'www.example.com/docs، ثم'])
      assert.deepEqual(findLinks(text, findShortLinks), [
        { from: 0, to: 20, href: 'https://www.example.com/docs' },
      ]);
  });
});
