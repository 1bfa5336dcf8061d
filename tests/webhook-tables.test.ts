/** The server writes a Slack table as text, and the client parses that text again. */
import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { before, describe, it } from 'mocha';
import { EmojiNames } from '../core/markup/emoji-names.ts';
import { deriveSeed } from '../core/testing/test-seed.ts';
import { toMessages } from '../gateways/rest/hooks/slack-message.ts';

type Cell = readonly { readonly text: string; readonly href?: string }[];
interface Parser {
  readonly toBlocks: (text: unknown) => readonly { readonly rows?: readonly (readonly Cell[])[] }[];
}

/** The client belongs to another TypeScript project. */
const PARSER = new URL('../clients/sdk/src/markup/blocks.ts', import.meta.url).href;
const UNITS = ['a', '|', '\\', '\n', ' ', '---', '# ', '- ', '`', '👍', 'https://a.example/'];
const EMOJI = new EmojiNames();

const rich = (type: string, element: object): object => ({
  type: 'rich_text',
  elements: [{ type, elements: [element] }],
});
const FORMS: readonly ((text: string) => unknown)[] = [
  (text) => text || null,
  (text) => ({ type: 'raw_text', text }),
  (text) => rich('rich_text_preformatted', { type: 'text', text }),
  (text) => rich('rich_text_section', { type: 'text', text, style: { bold: true } }),
];

describe('a webhook’s table', () => {
  let parser: Parser;
  before(async () => {
    parser = (await import(PARSER)) as Parser;
  });

  it('keeps every cell in its row and column', async () => {
    const cell = fc.record({
      text: fc.string({ unit: fc.constantFrom(...UNITS), maxLength: 4 }),
      form: fc.constantFrom(...FORMS),
    });
    const size = { minLength: 1, maxLength: 4 };
    await fc.assert(
      fc.property(fc.array(fc.array(cell, size), size), (rows) => {
        const table = {
          type: 'table',
          rows: rows.map((row) => row.map(({ text, form }) => form(text))),
        };
        const [message] = toMessages(
          { blocks: [table, table], attachments: [{ text: 'a | b' }] },
          EMOJI,
        );
        const width = Math.max(...rows.map((row) => row.length));
        const expected = rows.map((row, i) =>
          Array.from({ length: i === 0 ? width : row.length }, (_, at) =>
            (row[at]?.text ?? '').replaceAll('\n', ' ').trim(),
          ),
        );
        const shown = parser
          .toBlocks(message)
          .map((block) =>
            block.rows?.map((row) => row.map((pieces) => pieces.map(({ text }) => text).join(''))),
          );
        assert.deepEqual(shown.filter(Boolean), [expected, expected]);
      }),
      { seed: deriveSeed(78), numRuns: 300 },
    );
  });

  it('keeps a pipe in a URL', () => {
    const url = 'https://a.example/?q=a|b';
    const [message] = toMessages({ blocks: [{ type: 'table', rows: [[url]] }] }, EMOJI);
    assert.equal(parser.toBlocks(message)[0]?.rows?.[0]?.[0]?.[0]?.href, url);
  });
});
