import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { createRandom, type Random } from '../../test/random.ts';
import { TEST_SEED } from '../../test/test-seed.ts';
import { toBlocks } from '../markup/blocks.ts';
import { convertCommonMark } from '../../../../core/portable/markup/commonmark.ts';
import type { Text } from '../protocol/contract.ts';
import { formatPreview } from './format-preview.ts';

const WORDS = [
  'retry',
  'a',
  'snake_case',
  'f(x)',
  '"quoted"',
  'naïve',
  '日本語',
  'ok👍',
  'x[0]y',
  'a * b',
  'n < 3',
  'first\\_pass',
  'R&amp;D',
];
const CODE = ['x', 'a ** b', '*ptr', 'list[0]', '__init__', '# note', 'a | b', 'run("x")'];

function writeAnswer(random: Random): string {
  const repeat = (write: () => string, separator: string): string =>
    Array.from({ length: 1 + random.below(3) }, write).join(separator);
  const words = (): string => repeat(() => random.pick(WORDS), ' ');
  const code = (): string => `\`${random.pick(CODE)}\``;
  const link = (): string =>
    `[${random.pick(['the docs', '`send`', '**it**'])}](https://example.com/a_(b)_c)`;
  const wrap = (sign: string, inner = random.pick([words, code, link])): string =>
    sign + inner() + sign;
  const spans = [
    words,
    code,
    link,
    () => '<https://example.com/a>',
    () => wrap(random.pick(['*', '_', '**', '***', '~~'])),
    () => `**${words()} ${wrap('_')} ${words()}**`,
  ];
  const line = (): string => repeat(() => random.pick(spans)(), random.pick([' ', ', ']));
  const fenced = (fence: string, language: string): string =>
    `${fence}${language}\n${repeat(() => random.pick(CODE), '\n  ')}\n${fence}`;
  const blocks = [
    line,
    () => `${random.pick(['#', '###'])} ${words()}`,
    () => repeat(() => `${random.pick(['-', '*', '12.', '>'])} ${line()}`, '\n'),
    () => `- ${line()}\n  - ${line()}`,
    () => fenced('```', random.pick(['', 'js', 'unknown'])),
    () => fenced('~~~', 'sh'),
    () => `- ${fenced('```', random.pick(['', 'js'])).replaceAll('\n', '\n  ')}`,
    () => `> ${fenced('```', 'js').replaceAll('\n', '\n> ')}`,
    () => `| A | B |\n| --- | :-: |\n${repeat(() => `| ${words()} | ${line()} |`, '\n')}`,
  ];
  return `${repeat(() => random.pick(blocks)(), '\n\n')}\n`;
}

/** Lists each visible character with its block and styles. */
function describeLayout(text: Text): string {
  return toBlocks(text)
    .flatMap(({ is, level, pieces }, block) =>
      pieces.flatMap(({ text: part, styles, href }) =>
        Array.from(
          part.replace(/\s/g, ''),
          (each) => `${[each, block, is, level, href, ...styles].join()}\n`,
        ),
      ),
    )
    .join('');
}

describe('unfinished Markdown', () => {
  for (const [source, finished] of [
    ['Use **expo', 'Use **expo**'],
    ['Use **bold `co', 'Use **bold `co`**'],
    ['See [the docs](https://exa', 'See'],
    ['Steps\n\n1.', 'Steps'],
    ['Run\n```s', 'Run'],
    ['```sh\nls *.ts\n``', '```sh\nls *.ts\n```'],
    ['- ```bash\n  npm i', '- ```bash\n  npm i\n  ```'],
    ['- ```sh\n  ls\n  ```\n- Run **it', '- ```sh\n  ls\n  ```\n- Run **it**'],
    ['Start with ```\nThen **this', 'Start with ```\nThen **this**'],
    ['> ```\n> a **b\n> `', '> ```\n> a **b'],
    ['Title\n--', 'Title'],
    ['**So $a^*$ in a/_b is', '**So $a^*$ in a/_b is**'],
    ['**See https://a.example/_x', '**See https://a.example/_x**'],
    ['Sizes\n| A | B |\n| --', 'Sizes'],
    ['2 * 3 and snake_ca', '2 * 3 and snake_ca'],
  ] as const)
    it(`shows ${JSON.stringify(source)} as ${JSON.stringify(finished)}`, () => {
      assert.deepEqual(formatPreview(source), convertCommonMark(finished));
    });

  for (const [source, body, types] of [
    ['```env title="a"\nA=1', 'A=1', ['pre']],
    ['~~~\nA=1', 'A=1', ['pre']],
    ['1. Run\n   ```py\n   if a:\n     b\n   ```', '1. Run\nif a:\n  b', ['number', 'pre']],
    ['1. Run\n\n    See **this**', '1. Run\n\nSee this', ['number', 'bold']],
    ['**注意：**API', '注意：API', ['bold']],
    ['و**نص**', 'ونص', ['bold']],
  ] as const)
    it(`formats a model’s ${JSON.stringify(source)} in the preview and the message`, () => {
      for (const text of [formatPreview(source), convertCommonMark(source)])
        assert.deepEqual([text.body, text.entities?.map(({ type }) => type)], [body, types]);
    });

  it('creates no mentions and no script links', () => {
    assert.deepEqual(formatPreview('@all <!here> [x](javascript:alert(1)) <b>hi').entities, []);
  });

  it('never removes or restyles a character of a well-formed answer, and ends as its message', () => {
    const random = createRandom(TEST_SEED);
    for (let run = 0; run < 60; run++) {
      const answer = writeAnswer(random);
      let before = '';
      for (let end = 0; end <= answer.length; end++) {
        const prefix = answer.slice(0, end);
        const layout = describeLayout(formatPreview(prefix));
        assert.ok(layout.startsWith(before), JSON.stringify(prefix));
        before = layout;
      }
      assert.deepEqual(formatPreview(answer), convertCommonMark(answer), JSON.stringify(answer));
    }
  });

  it('invents no text for any prefix of malformed input', () => {
    const random = createRandom(TEST_SEED);
    const parts = [...Array.from('*_~`[]()<>|\\#-! \n\nab😀'), '**', '```', '~~~', '    ', '1. '];
    for (let run = 0; run < 300; run++) {
      let source = '';
      for (let count = 0; count < 30; count++) {
        source += random.pick(parts);
        let at = 0;
        // The converter writes its own line markers.
        for (const character of formatPreview(source).body.replace(/^[-#>\d. ]+|\s/gm, '')) {
          at = source.indexOf(character, at) + 1;
          assert.ok(at > 0, JSON.stringify(source));
        }
      }
    }
  });
});
