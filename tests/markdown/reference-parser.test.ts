/**
 * Compares what a client displays for seeded Markdown with the result of marked, which shares no code with Parley's
 * parser. Both results become a list of words, each with its block and the formats of its characters.
 */
import assert from 'node:assert/strict';
import { type Block, toBlocks } from '@parley/sdk/markup';
import { Lexer, type MarkedToken, type Token } from 'marked';
import { describe, it } from 'mocha';
import { toFormattedText } from '../../api/messages/markdown.ts';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { MarkdownGenerator } from './markdown-generator.ts';

interface Piece {
  readonly text: string;
  readonly styles: readonly string[];
  readonly href?: string | undefined;
}

const STYLES: Readonly<Record<string, string>> = { strong: 'bold', em: 'italic', del: 'strike' };
const ENTITIES: Readonly<Record<string, string>> = { '&amp;': '&', '&copy;': '©', '&#35;': '#' };

function describeWords(block: string, pieces: readonly Piece[]): string[] {
  const characters = pieces.flatMap(({ text, styles, href = '' }) =>
    Array.from(text, (character) =>
      /\s/.test(character) ? ' ' : `${character}{${[...new Set(styles)].sort().join()}${href}}`,
    ),
  );
  const words = characters.join('').replaceAll('{}', '').match(/\S+/g) ?? [];
  return words.map((word) => `${block}: ${word}`);
}

function describeDisplayed(block: Block): string[] {
  const { is, pieces, mark = '', level = 0, language = '', rows = [], align = [] } = block;
  if (is === 'pre') return [`pre ${language}: ${pieces[0]?.text}`];
  if (is === 'heading') return describeWords(`heading ${level}`, pieces);
  if (is === 'table')
    return rows.flatMap((cells, row) =>
      cells.flatMap((cell, i) => describeWords(`cell ${row} ${i} ${align[i]}`, cell)),
    );
  const item = is === 'number' ? `number ${Number.parseInt(mark, 10)}` : is;
  return describeWords(level > 0 ? `nested ${item}` : item, pieces);
}

function listPieces(
  tokens: readonly Token[],
  styles: readonly string[] = [],
  href?: string,
): Piece[] {
  return (tokens as MarkedToken[]).flatMap((token): Piece[] => {
    if (token.type === 'link' || token.type === 'image')
      return listPieces(token.tokens, styles, token.href);
    if (token.type === 'codespan') return [{ text: token.text, styles: [...styles, 'code'], href }];
    if (token.type === 'br') return [{ text: '\n', styles }];
    if (token.type === 'strong' || token.type === 'em' || token.type === 'del')
      return listPieces(token.tokens, [...styles, STYLES[token.type] ?? ''], href);
    assert.ok(token.type === 'text' || token.type === 'escape', token.type);
    return [
      { text: token.text.replace(/&#?\w+;/g, (name) => ENTITIES[name] ?? name), styles, href },
    ];
  });
}

function describeReference(tokens: readonly Token[], block = 'text'): string[] {
  return (tokens as MarkedToken[]).flatMap((token): string[] => {
    if (token.type === 'space' || token.type === 'def') return [];
    if (token.type === 'hr') return [`${block}: ---`];
    if (token.type === 'code') return [`pre ${token.lang ?? ''}: ${token.text.trimEnd()}`];
    if (token.type === 'blockquote') return describeReference(token.tokens, 'quote');
    if (token.type === 'heading')
      return describeWords(`heading ${token.depth}`, listPieces(token.tokens, ['bold']));
    if (token.type === 'list')
      return token.items.flatMap((item, i) => {
        const name = token.ordered ? `number ${Number(token.start) + i}` : 'bullet';
        return describeReference(item.tokens, block === 'text' ? name : `nested ${name}`);
      });
    if (token.type === 'table')
      return [token.header, ...token.rows].flatMap((cells, row) =>
        cells.flatMap(({ tokens: cell, align }, i) => {
          const side = align === 'right' ? 'end' : align === 'center' ? align : 'start';
          return describeWords(`cell ${row} ${i} ${side}`, listPieces(cell));
        }),
      );
    assert.ok(token.type === 'paragraph' || token.type === 'text', token.type);
    return describeWords(block, listPieces(token.tokens ?? []));
  });
}

describe('generated Markdown', () => {
  it('has the same text and formatting as in a reference parser', () => {
    const generator = new MarkdownGenerator(deriveSeed(115));
    for (let run = 0; run < (IS_SOAK ? 20_000 : 300); run++) {
      const source = generator.writeDocument();
      const displayed = toBlocks(toFormattedText(source)).flatMap(describeDisplayed);
      assert.deepEqual([source, ...displayed], [source, ...describeReference(Lexer.lex(source))]);
    }
  });
});
