/** Tests where Parley departs from CommonMark. `tests/markdown` compares the rest with a reference parser. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { parseCommonMark } from './commonmark-parser.ts';
import { convertCommonMark } from './commonmark.ts';

function check(
  cases: readonly (readonly [source: string, body: string, ...spans: string[]])[],
): void {
  for (const [source, ...expected] of cases) {
    const { body, entities } = convertCommonMark(source);
    const spans = entities.map(({ type, offset, length, url }) =>
      [url ?? type, body.slice(offset, offset + length)].join(' '),
    );
    assert.deepEqual([body, ...spans], expected, source);
  }
}

describe('converting CommonMark', () => {
  it('closes bold text beside East Asian and Arabic letters', () => {
    check([
      ['**"CNN"**은', '"CNN"은', 'bold "CNN"'],
      ['**注意：**API', '注意：API', 'bold 注意：'],
      ['و**«نص»**', 'و«نص»', 'bold «نص»'],
    ]);
  });

  it('keeps HTML, control characters and links that are not safe as text', () => {
    for (const text of [
      '<b>a</b> &#13;',
      '[a](javascript:x) a[i](x) <ftp://a>',
      '[Note]: important',
    ])
      check([[text, text]]);
  });

  it('keeps LaTeX as written', () => {
    for (const text of [
      String.raw`So \(x_1^2\) and \( \{a\} \cup b \)`,
      String.raw`$$\hat{y}_{i} = \sum_{j} w_{ij}\,x_j$$`,
      String.raw`$a^*$ and $b^*$, $\mathbf{x}_1 + \mathbf{y}_{2}$`,
      'Then:\n\\[\na\n=\nb \\\\\n- c\n\\]\nEnd',
      '$$\nA\n=\nB\n+ C\n$$',
    ])
      check([[text, text]]);
    check([
      ['> $$\n> a\n> =\n> $$', '> $$\n> a\n> =\n> $$', 'quote > $$\n> a\n> =\n> $$'],
      ['**$a^*$**', '$a^*$', 'bold $a^*$'],
    ]);
  });

  it('does not mistake prices, variables or escaped brackets for LaTeX', () => {
    check([
      ['$5^ **a** $6', '$5^ a $6', 'bold a'],
      ['**$A**/**$B**', '$A/$B', 'bold $A', 'bold $B'],
      ['$a^ `b$`', '$a^ b$', 'code b$'],
      [String.raw`\[my_name\] \(C:\\dir \^\)`, String.raw`[my_name] (C:\dir ^)`],
      ['$$\n- a\n\n$$', '$$\n- a\n\n$$', 'bullet - a'],
      ['[$a^](https://a.b) b$', '$a^ b$', 'https://a.b $a^'],
    ]);
  });

  it('keeps the delimiters in identifiers, numbers and paths', () => {
    for (const text of [
      'Edit __init__.py and obj.__dict__',
      '2*3*4 and 2**3**2',
      '138****1234和139****5678',
      'src/**/*.ts and lib/**/*.js',
      'www.example.com/_a_/_b_/__snapshots__',
      String.raw`C:\Users\me\.ssh`,
    ])
      check([[text, text]]);
    check([
      ['**2*3** _a_/_b_', '2*3 a/b', 'bold 2*3', 'italic a', 'italic b'],
      ['**a/**/**b**', 'a//b', 'bold a/', 'bold b'],
    ]);
  });

  it('keeps the numbers of a list, unless it repeats its first number', () => {
    check([
      ['2019. a\n2021. b', '2019. a\n2021. b', 'number 2019. a', 'number 2021. b'],
      ['2. a\n1. b\n1. c', '2. a\n1. b\n1. c', 'number 2. a', 'number 1. b', 'number 1. c'],
      ['1. a\n1. b\n2. c', '1. a\n2. b\n3. c', 'number 1. a', 'number 2. b', 'number 3. c'],
    ]);
  });

  it('nests a list that is indented by two spaces under a number', () => {
    check([
      [
        '1. a\n  1. b\n     - c\n  2. d\n2. e\n  - f',
        '1. a\n   1. b\n      - c\n   2. d\n2. e\n   - f',
        'number 1. a',
        'number 2. e',
      ],
      ['```\n1. a\n  - b\n```', '1. a\n  - b', 'pre 1. a\n  - b'],
    ]);
  });

  it('replaces a line break tag in a cell with a space', () => {
    check([
      [
        '| A |\n|-|\n| a<br>**b**<br/>c |\n| <br> `a<br>` |',
        '| A |\n|-|\n| a b c |\n| <br> a<br> |',
        'bold b',
        'code a<br>',
      ],
      ['a<br>b', 'a<br>b'],
    ]);
  });

  it('keeps titles, unused definitions and extra cells', () => {
    check([
      [
        '[a](https://a.b "Title") [](https://c.d)',
        'a (Title) https://c.d',
        'https://a.b a',
        'https://c.d https://c.d',
      ],
      ['[![a](https://a.b/i.png)](https://a.b)', 'a', 'https://a.b a'],
      ['Sources\n\n[1]: https://a.b', 'Sources\n\n[1]: https://a.b'],
      ['| A |\n|-|\n| `a | b` |\n| c | d |', '| A |\n|-|\n| a | b |\n| c | d |', 'code a | b'],
    ]);
  });

  it('flattens blocks that a message cannot nest', () => {
    check([
      ['> a\n> ```\n> x\n> ```\n> b', '> a\nx\n> b', 'quote > a', 'pre x', 'quote > b'],
      ['> # A\n> - b\n>\n> > c', '> A\n> - b\n>\n> > c', 'quote > A\n> - b\n>\n> > c', 'bold A'],
      ['- > a\n-\n- b', '- \n> a\n- \n- b', 'bullet - ', 'quote > a', 'bullet - ', 'bullet - b'],
      ['1. a\n\n   - b\n     c', '1. a\n   - b c', 'number 1. a'],
      ['| A |\n|-|\n# b | c', '| A |\n|-|\n\n# b | c', 'bold b | c'],
    ]);
  });

  it('reads an indented start as the continuation of a list', () => {
    check([
      [
        '    ```\n    x\n    ```\n    - a\n2. b',
        'x\n- a\n2. b',
        'pre x',
        'bullet - a',
        'number 2. b',
      ],
    ]);
  });

  it('keeps the text of blocks and emphasis of any depth', () => {
    for (const marker of ['>', '- ', '1. > '])
      assert.match(convertCommonMark(`${marker.repeat(1_000)}a\n\nb`).body, /a\n\nb$/);
    check([[`${'*'.repeat(3_999)}a${'*'.repeat(3_999)}`, 'a', 'italic a', 'bold a']]);
  });

  it('adds no missing cells, and limits the search for lines that continue a quote', () => {
    const table = `${'a|'.repeat(1_000)}\n${'-|'.repeat(1_000)}\n${'b|\n'.repeat(1_000)}`;
    assert.ok(parseCommonMark(table).length < 2 * table.length);
    const quotes = convertCommonMark('> *a*\nb\n\n'.repeat(1_100)).entities.filter(
      ({ type }) => type === 'quote',
    );
    assert.deepEqual([quotes[0]?.length, quotes.at(-1)?.length], ['> a\n> b'.length, '> a'.length]);
  });

  it('limits the URLs that references repeat', () => {
    const { entities } = convertCommonMark(
      `${'[a] '.repeat(1_000)}\n\n[a]: https://a.b/${'c'.repeat(1_988)}`,
    );
    assert.equal(entities.length, 4);
  });

  it('keeps the source if the result would not fit in a message', () => {
    const source = '1. a\n'.repeat(1_500).trim();
    check([[source, source]]);
  });
});
