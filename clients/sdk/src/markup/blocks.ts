/**
 * Splits formatted text into blocks for display. Each block contains whole lines and is made up of pieces that each
 * have a single style. The work is linear in the message's size, and a budget bounds the result.
 */
import type { Entity } from '../protocol/contract.ts';
import { divideFormattedClusters } from '../../../../core/portable/text/long-clusters.ts';
import { EntityIndex, type Layer, type Span } from './entity-index.ts';
import type { LinkFinder } from '../../../../core/portable/markup/links.ts';
import { LINE_MARKERS } from '../../../../core/portable/markup/parser.ts';
import { COST, type Rendering, type Segment, splitSegments } from './segments.ts';
import { type Alignment, findTable, type Table } from './table.ts';

export interface Block {
  readonly is: 'text' | 'pre' | 'quote' | 'bullet' | 'number' | 'heading' | 'table';
  readonly pieces: readonly Segment[];
  /** For a numbered list item, the number that the author typed. */
  readonly mark?: string;
  readonly language?: string;
  /** For code with a language, its fraction of all such code in the message. */
  readonly share?: number;
  /** The level of a heading, or the indentation of a nested list item in spaces. */
  readonly level?: number;
  /** The cells of a table, starting with its header row. */
  readonly rows?: readonly (readonly (readonly Segment[])[])[];
  readonly align?: readonly Alignment[];
  /** The card that contains the block. */
  readonly card?: Entity;
}

export interface FormattedText {
  readonly body: string;
  readonly entities?: readonly Entity[];
  /** Without this, only addresses with a scheme become links. */
  readonly findShortLinks?: LinkFinder | undefined;
}

/** Enough for a table with 1,000 cells. See `COST` for the unit. */
const MESSAGE_BUDGET = 2_500;
/** The browser lays out a separate box wherever right-to-left text ends, as it does for an element. */
const DIRECTION_CHANGE = /[\u0590-\u08ff]\s?[\w\u00c0-\u058f]/g;
/** In spaces. Items that are indented further do not nest deeper. */
const INDENT_MAX = 32;
const NESTED_ITEM = /^([ \t]+)([-*+•]|\d{1,9}[.)]) /;

export function toBlocks(text: FormattedText): Block[] {
  const index = new EntityIndex(divideFormattedClusters(text));
  const rendering = { index, findShortLinks: text.findShortLinks, budget: MESSAGE_BUDGET };
  rendering.budget -= index.body.match(DIRECTION_CHANGE)?.length ?? 0;
  const blocks = splitAround(
    rendering,
    { from: 0, to: index.body.length },
    {
      layer: 'card',
      outside: (span) => splitBlocks(rendering, span),
      inside: (span, card) => {
        rendering.budget -= COST.box;
        return splitBlocks(rendering, span).map((block) => ({ ...block, card }));
      },
    },
  );
  const measureCode = ({ language, pieces }: Block): number =>
    language ? (pieces[0]?.text.length ?? 0) : 0;
  const total = blocks.reduce((sum, block) => sum + measureCode(block), 0);
  return blocks.map((block) =>
    block.language ? { ...block, share: measureCode(block) / total } : block,
  );
}

interface SplitOptions {
  readonly layer: Layer;
  readonly outside: (span: Span, previous?: Block) => Block[];
  readonly inside: (span: Span, entity: Entity) => Block[];
}

/** Converts each of the layer's entities in the span with `inside`, and the text between them with `outside`. */
function splitAround(
  rendering: Rendering,
  span: Span,
  { layer, outside, inside }: SplitOptions,
): Block[] {
  const { index } = rendering;
  const blocks: Block[] = [];
  let at = span.from;
  for (
    let from = at;
    from < span.to && rendering.budget > 0;
    from = index.findEdge({ from, to: span.to })
  ) {
    const entity = index.find(layer, from);
    // Other clients may send overlapping blocks. The first one wins.
    if (entity === undefined || index.toSpan(entity).from !== from) continue;
    blocks.push(...outside({ from: at, to: from }, blocks.at(-1)));
    at = Math.min(index.toSpan(entity).to, span.to);
    blocks.push(...inside({ from, to: at }, entity));
  }
  return [...blocks, ...outside({ from: at, to: span.to }, blocks.at(-1))];
}

function splitBlocks(rendering: Rendering, span: Span): Block[] {
  return splitAround(rendering, span, {
    layer: 'block',
    outside: (between, previous) => splitPlain(rendering, between, previous),
    inside: (inside, entity) => entityToBlocks(rendering, inside, entity),
  });
}

/** Finds the blocks that have no entity type: headings, nested list items and tables. */
function splitPlain(rendering: Rendering, span: Span, previous: Block | undefined): Block[] {
  const { index } = rendering;
  const { body } = index;
  const blocks: Block[] = [];
  const split = (part: Span): Segment[] => splitSegments(rendering, part);
  let at = span.from;
  const endText = (to: number): void => {
    // Line breaks directly before or after a block are treated as part of that block.
    const start = at > 0 && body.charAt(at) === '\n' ? at + 1 : at;
    const end = to < body.length && body.charAt(to - 1) === '\n' ? to - 1 : to;
    if (start < end) blocks.push({ is: 'text', pieces: split({ from: start, to: end }) });
  };
  const add = ({ from, to }: Span, textFrom: number, block: Omit<Block, 'pieces'>): void => {
    endText(from);
    rendering.budget -= COST.line;
    blocks.push({ ...block, pieces: split({ from: textFrom, to }) });
    at = to;
  };
  const lines = splitLines(body, span);
  for (const [i, line] of lines.entries()) {
    if (rendering.budget <= 0) break;
    const { from, to } = line;
    if (from < at || from === to || /[^\n]/.test(body.charAt(from - 1))) continue;
    const [prefix = '', indent = '', mark = ''] = NESTED_ITEM.exec(body.slice(from, to)) ?? [];
    const heading = index.findHeading(from)?.offset;
    if (heading !== undefined && heading < to) {
      const level = body.indexOf(' ', from) - from;
      add(line, heading, { is: 'heading', level });
    } else if (prefix !== '' && from === at + 1 && isListItem(blocks.at(-1) ?? previous)) {
      add(line, from + prefix.length, {
        is: mark.length > 1 ? 'number' : 'bullet',
        mark,
        level: Math.min(indent.replaceAll('\t', '    ').length, INDENT_MAX),
      });
    } else {
      const table = findTable(index, lines, i);
      if (table === undefined) continue;
      endText(from);
      const block = tableToBlock(rendering, table);
      blocks.push(block);
      // The delimiter line follows the header, and is not a row.
      at = lines[i + block.rows.length]?.to ?? span.to;
    }
  }
  endText(span.to);
  return blocks;
}

export function isListItem(block: Block | undefined): boolean {
  return block?.is === 'bullet' || block?.is === 'number';
}

/** Omits the rows past the budget. */
function tableToBlock(rendering: Rendering, table: Table): Block & Required<Pick<Block, 'rows'>> {
  const rows: Segment[][][] = [];
  rendering.budget -= COST.box;
  for (const cells of table.rows) {
    rendering.budget -= 1 + cells.length;
    rows.push(cells.map((cell) => splitSegments(rendering, cell).map(unescapePipes)));
    if (rendering.budget <= 0) break;
  }
  const pieces = rows.flat().flatMap((cell) => [{ text: ' ', styles: [] }, ...cell]);
  return { is: 'table', rows, align: table.align, pieces: pieces.slice(1) };
}

function unescapePipes(piece: Segment): Segment {
  return { ...piece, text: piece.text.replaceAll('\\|', '|') };
}

function entityToBlocks(rendering: Rendering, span: Span, entity: Entity): Block[] {
  const is = entity.type as 'pre' | 'quote' | 'bullet' | 'number';
  const { language } = entity;
  const { body } = rendering.index;
  if (is === 'pre') {
    rendering.budget -= COST.box;
    const pieces = [{ text: body.slice(span.from, span.to), styles: [] }];
    return [{ is, ...(language ? { language } : {}), pieces }];
  }
  const lines: Block[] = [];
  for (const line of splitLines(body, span)) {
    rendering.budget -= COST.line;
    const [mark = ''] = LINE_MARKERS[is].exec(body.slice(line.from, line.to)) ?? [];
    const to = rendering.budget > 0 ? line.to : span.to;
    const pieces = splitSegments(rendering, { from: line.from + mark.length, to });
    // A line without a marker continues the previous item.
    const item = mark === '' && lines.at(-1)?.mark ? lines.pop() : undefined;
    lines.push(
      item
        ? { ...item, pieces: [...item.pieces, { text: '\n', styles: [] }, ...pieces] }
        : { is, pieces, mark: mark.trim() },
    );
    if (to === span.to) break;
  }
  if (is !== 'quote') return lines;
  const pieces = lines.flatMap((line, i) =>
    i === 0 ? line.pieces : [{ text: '\n', styles: [] }, ...line.pieces],
  );
  return [{ is, pieces }];
}

function splitLines(body: string, { from, to }: Span): Span[] {
  let at = from;
  return body
    .slice(from, to)
    .split('\n')
    .map(({ length }) => {
      const line = { from: at, to: at + length };
      at = line.to + 1;
      return line;
    });
}
