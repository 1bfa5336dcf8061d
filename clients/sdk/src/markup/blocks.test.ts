import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { deriveSeed } from '../../test/test-seed.ts';
import { type FormattedText, toBlocks } from './blocks.ts';
import { parseMarkup, toMarkup } from './markup.ts';
import type { Segment } from './segments.ts';

const join = (pieces: readonly Segment[]): string => pieces.map(({ text }) => text).join('');

/** Returns each block as `type level: text`, with a table's cells in brackets. */
function summarize(source: string | FormattedText): string[] {
  return toBlocks(typeof source === 'string' ? parseMarkup(source) : source).map(
    ({ is, level = '', pieces, rows, card }) =>
      `${card ? `${card.type} ` : ''}${is}${level}: ${
        rows?.map((cells) => cells.map((cell) => `[${join(cell)}]`).join('')).join(' ') ??
        join(pieces)
      }`,
  );
}

describe('headings', () => {
  it('are sent as their prefix and bold text, which any client can show', () => {
    assert.deepEqual(parseMarkup('## Plan'), {
      body: '## Plan',
      entities: [{ type: 'bold', offset: 3, length: 4 }],
    });
    assert.deepEqual(summarize('# A *b*\ntext\n### C'), [
      'heading1: A b',
      'text: text',
      'heading3: C',
    ]);
  });

  it('are not channels, issue numbers, escaped lines or a bot’s plain text', () => {
    for (const source of ['#general', '#123 is fixed', '# ', '####### a', 'a # b'])
      assert.deepEqual(summarize(source), [`text: ${source}`]);
    for (const source of ['\\# of users', '**# of users**', { body: '# of users' }])
      assert.deepEqual(summarize(source), ['text: # of users']);
  });
});

describe('nested lists', () => {
  it('are indented items below another item', () => {
    assert.deepEqual(summarize('- a\n  - b\n\t1. c\n- d\ntext\n  - e'), [
      'bullet: a',
      'bullet2: b',
      'number4: c',
      'bullet: d',
      'text: text\n  - e',
    ]);
  });
});

describe('tables', () => {
  it('have aligned columns, and pipes inside code or after a backslash', () => {
    const source = 'Load:\n| a | b | c |\n|:--|:-:|--:|\n| `x|y` | p\\|q |\n1 | 2 | 3 | 4\nend';
    assert.deepEqual(summarize(source), [
      'text: Load:',
      'table: [a][b][c] [x|y][p|q] [1][2][3 | 4]',
      'text: end',
    ]);
    assert.deepEqual(toBlocks(parseMarkup(source))[1]?.align, ['start', 'center', 'end']);
  });

  it('need a matching delimiter row outside code', () => {
    for (const source of ['a | b\nc | d', 'a | b\n---', 'a | b\n-|-|-', 'a\n||'])
      assert.deepEqual(summarize(source), [`text: ${source}`]);
    assert.deepEqual(summarize('```\na|b\n-|-\n```'), ['pre: a|b\n-|-']);
  });

  it('leave columns and rows past the limits as text', () => {
    assert.match(summarize(`${'a|'.repeat(21)}\n${'-|'.repeat(21)}`).join(), /^text/);
    assert.equal(summarize(`a|b\n-|-${'\n1|2'.repeat(201)}`)[1], 'text: 1|2');
  });
});

describe('cards', () => {
  it('contain other blocks', () => {
    const entities = [
      { type: 'card_red', offset: 2, length: 5 },
      { type: 'pre', offset: 6, length: 1 },
    ];
    assert.deepEqual(summarize({ body: 'a\nbad\nx\nz', entities }), [
      'text: a',
      'card_red text: bad',
      'card_red pre: x',
      'text: z',
    ]);
  });
});

describe('block markup', () => {
  it('comes back unchanged in an edit', async () => {
    const line = fc.constantFrom(
      ...[
        '# a',
        '## a _b_',
        '# **a**',
        '\\# a',
        '**# a**',
        '#a',
        '- a',
        '  - **b**',
        '   1. c',
        '> q',
      ],
      ...['| a | `b|c` |', '|:-|-:|', '', 'text', '```\n# code\n```'],
    );
    await fc.assert(
      fc.property(fc.array(line, { maxLength: 8 }), (lines) => {
        const source = lines.join('\n');
        assert.equal(toMarkup(parseMarkup(source)), source);
      }),
      { seed: deriveSeed(54), numRuns: 300 },
    );
  });

  it('never loses, repeats or reorders a letter', async () => {
    const piece = fc.constantFrom(
      ...Array.from('|\\`*:- \n'),
      '\n# ',
      '\n- ',
      '\n  - ',
      '\n-|-\n',
      'a',
      'b',
      'c',
    );
    const card = fc.record({ type: fc.constant('card'), offset: fc.nat(30), length: fc.nat(30) });
    const letters = (text: string): string => text.replace(/[^a-c]/g, '');
    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 40, size: 'max' }), card, (pieces, entity) => {
        const { body, entities } = parseMarkup(pieces.join(''));
        const blocks = toBlocks({ body, entities: [entity, ...entities] });
        assert.equal(letters(join(blocks.flatMap((block) => block.pieces))), letters(body));
      }),
      { seed: deriveSeed(54), numRuns: 1000 },
    );
  });

  it('does not number the second line of a list item', () => {
    const blocks = toBlocks({
      body: '1. a\nb',
      entities: [{ type: 'number', offset: 0, length: 6 }],
    });
    assert.deepEqual(
      blocks.map(({ mark, pieces }) => [mark, pieces.map(({ text }) => text).join('')]),
      [['1.', 'a\nb']],
    );
  });
});
