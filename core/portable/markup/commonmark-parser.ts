/**
 * Configures markdown-it for generated Markdown: CommonMark with tables and strike-through, and without HTML. The added
 * rules keep the work linear in the length of the source, and never drop text (docs/decisions/0187).
 */
import MarkdownIt, { type StateBlock, type StateInline, type Token } from 'markdown-it';
import { findLiteral, readDisplayFormula, readLiteral } from './commonmark-literals.ts';
import { findLinkEnd, toSafeHref } from './links.ts';
import { encodeSpaces, isLinkable } from './link-target.ts';
import { matchAt, UNSPACED_SCRIPTS } from './parser.ts';

type Parser = InstanceType<typeof MarkdownIt>;
type BlockRule = (state: StateBlock, from: number, to: number, isProbe: boolean) => boolean;

/** A quote takes one level, and a list two. Deeper markers stay text. */
const LEVELS_MAX = 16;
/** Each quote scans all following lines that lack a `>`, in case they continue it. Beyond this many, such a line ends it. */
const LAZY_LINES_MAX = 1_000;
const CELL_SEPARATOR = /((?<!\\)\|)/;
/** After a space, the tag is more likely the subject of the text. */
const BREAK_TAG = /(?<=\S)<br ?\/?>/iy;
const SHALLOW_ITEM = /^ {2}(?:[-*+]|\d{1,9}[.)]) /m;
const NUMBER_MARKER = /^\d{1,9}[.)] /m;
const UNDERSCORE = 0x5f;
const SCHEME_END = /(?<=(?<![a-z\d])(https?)):\/\//iy;
const FULL_WIDTH_OR_ARABIC = /[\uff01-\uff60\p{sc=Arab}]/u;

let parser: Parser | undefined;

/** A table is a `table` token followed by `inline` tokens for its cells, `cell_gap` tokens and `table_end`. */
export function parseCommonMark(source: string): Token[] {
  parser ??= createParser();
  return parser.parse(indentSublists(source, parser), { lazyLines: 0 });
}

/** Models often indent a list by two spaces under a numbered item, where CommonMark requires the width of the marker. */
function indentSublists(source: string, markdown: Parser): string {
  if (!SHALLOW_ITEM.test(source) || !NUMBER_MARKER.test(source)) return source;
  const tokens: Token[] = [];
  markdown.block.parse(source, markdown, { lazyLines: 0 }, tokens);
  const items = tokens.filter(({ type, level }) => type === 'list_item_open' && level === 1);
  const itemLines = new Set(items.map(({ map }) => map?.[0]));
  let [width, shift] = [0, 0];
  const lines = source.split('\n').map((line, i) => {
    if (/^ ?\S/.test(line))
      [width, shift] = [itemLines.has(i) ? (NUMBER_MARKER.exec(line)?.[0].length ?? 0) : 0, 0];
    else if (width > 0 && itemLines.has(i) && SHALLOW_ITEM.test(line)) shift = width - 2;
    return line === '' ? line : ' '.repeat(shift) + line;
  });
  return lines.join('\n');
}

/** Returns the emphasis delimiters that more text on this line could close, outermost first. */
export function findOpenDelimiters(line: string): OpenDelimiters[] {
  parser ??= createParser();
  const state = new parser.inline.State(line, parser, {}, []);
  const open: OpenDelimiters[] = [];
  let literalEnd = 0;
  for (const { index: from, 0: run } of line.matchAll(/\*+|_+|~~+|\$|:\/\//g)) {
    if (from < literalEnd) continue;
    literalEnd = from + findLiteral(line, from).length;
    if (from < literalEnd || run === '$') continue;
    if (run === '://') {
      const closers = open.map(({ delimiters }) => delimiters);
      literalEnd = findLinkEnd(line, from + run.length, closers);
      continue;
    }
    const { can_open: canOpen, can_close: canClose } = state.scanDelims(from, run[0] !== '_');
    let rest = run;
    for (let last = open.at(-1); canClose && last?.delimiters[0] === run[0]; last = open.at(-1)) {
      if (last === undefined || rest === '' || (canOpen && last.delimiters !== rest)) break;
      [last.delimiters, rest] = [
        last.delimiters.slice(rest.length),
        rest.slice(last.delimiters.length),
      ];
      if (last.delimiters === '') open.pop();
    }
    // A single asterisk inside a word is more often a multiplication.
    if (canOpen && rest === run && !(canClose && run === '*') && open.length < LEVELS_MAX)
      open.push({ delimiters: run, from, to: from + run.length });
  }
  return open;
}

interface OpenDelimiters {
  delimiters: string;
  readonly from: number;
  readonly to: number;
}

function createParser(): Parser {
  const created = new MarkdownIt({ maxNesting: LEVELS_MAX + 4 });
  // The writer needs to see definitions and escapes.
  created.disable(['strip_references', 'text_join']);
  const { block, inline } = created;
  const [probeTable, readParagraph] = new MarkdownIt('zero')
    .enable('table')
    .block.ruler.getRules('') as [BlockRule, BlockRule];
  block.ruler.at(
    'table',
    (state, from, to, isProbe) =>
      probeTable(state, from, to, true) &&
      // Without a pipe, the second line underlines a heading.
      readLine(state, from + 1).includes('|') &&
      (isProbe || readTable(state, from, to)),
    { alt: ['paragraph', 'reference'] },
  );
  // markdown-it would drop the text beyond its own nesting limit.
  const enforceLimits: BlockRule = (state, from, to, isProbe) =>
    isProbe
      ? state.parentType === 'blockquote' && countLazyLine(state) > LAZY_LINES_MAX
      : state.level >= LEVELS_MAX && readParagraph(state, from, to, false);
  block.ruler.before('table', 'limits', enforceLimits, { alt: ['blockquote'] });
  block.ruler.before('fence', 'formula', readDisplayFormula, { alt: ['paragraph'] });
  inline.ruler.at('linkify', readBareUrl);
  inline.ruler.before('escape', 'literal', readLiteral);
  inline.ruler.at('html_inline', readBreakTag);
  inline.State = class extends inline.State {
    override scanDelims(from: number, canSplitWord: boolean) {
      const run = super.scanDelims(from, canSplitWord);
      const sides = this.src.charAt(from - 1) + this.src.charAt(from + run.length);
      const isJoined = canSplitWord && run.length > 1 && /^\S\S$/.test(sides) && joinsWords(sides);
      return isJoined ? { ...run, can_open: true, can_close: true } : run;
    }
  };
  // A link or definition with any other target stays text.
  created.validateLink = isLinkable;
  created.normalizeLink = encodeSpaces;
  created.normalizeLinkText = (url) => url;
  return created;
}

/** Beside these characters, `**` also works next to punctuation, as in `**注意：**API`. */
function joinsWords(characters: string): boolean {
  return UNSPACED_SCRIPTS.test(characters) || FULL_WIDTH_OR_ARABIC.test(characters);
}

function countLazyLine({ env }: StateBlock): number {
  return (env['lazyLines'] = Number(env['lazyLines']) + 1);
}

/**
 * Keeps the layout of the rows, which clients parse again. markdown-it's own rule drops a row's extra cells, and adds
 * up to 100,000 missing ones.
 */
function readTable(state: StateBlock, from: number, to: number): true {
  const endsTable = (line: number): boolean => {
    const indent = (state.sCount[line] ?? 0) - state.blkIndent;
    if (indent < 0 || indent >= 4 || !readLine(state, line).includes('|')) return true;
    return state.md.block.ruler.getRules('blockquote').some((rule) => rule(state, line, to, true));
  };
  const { parentType } = state;
  state.parentType = 'table';
  state.line = from + 2;
  while (state.line < to && !endsTable(state.line)) state.line++;
  state.parentType = parentType;
  state.push('table', '', 0).map = [from, state.line];
  const columns = countCells(readLine(state, from));
  for (let line = from; line < state.line; line++) {
    const row = readLine(state, line);
    if (line > from) state.push('cell_gap', '', 0).content = '\n';
    // Extra cells usually come from a pipe in code, which stays intact if the row is parsed as a whole.
    for (const part of countCells(row) > columns ? [row] : row.split(CELL_SEPARATOR)) {
      const cell = line === from + 1 || part === '|' ? '' : part.trim();
      const start = cell === '' ? part.length : part.indexOf(cell);
      if (start > 0) state.push('cell_gap', '', 0).content = part.slice(0, start);
      if (cell === '') continue;
      Object.assign(state.push('inline', '', 0), { content: cell, children: [] });
      state.push('cell_gap', '', 0).content = part.slice(start + cell.length);
    }
  }
  state.push('table_end', '', 0);
  return true;
}

/** Omits the markers of the line's containers. */
function readLine(state: StateBlock, line: number): string {
  return state.getLines(line, line + 1, Infinity, false).trim();
}

function countCells(row: string): number {
  return row.replace(/^\||(?<!\\)\|$/g, '').split(/(?<!\\)\|/).length;
}

function readBreakTag(state: StateInline, isProbe: boolean): boolean {
  const [tag] = matchAt(BREAK_TAG, state.src, state.pos) ?? [];
  if (tag === undefined || isProbe) return false;
  state.push('break_tag', '', 0).content = tag;
  state.pos += tag.length;
  return true;
}

/** Reads a bare URL as one token, so that its underscores and asterisks are not emphasis. */
function readBareUrl(state: StateInline, isProbe: boolean): boolean {
  const { src, pos } = state;
  if (src[pos] !== ':' || isProbe || state.linkLevel > 0 || state.posMax < src.length) return false;
  const scheme = matchAt(SCHEME_END, src, pos)?.[1];
  if (scheme === undefined || !state.pending.endsWith(scheme)) return false;
  // Delimiters are paired later. URLs often end with an underscore, so it needs evidence of an opener.
  const recent = state.delimiters.slice(-LEVELS_MAX);
  const closers = recent.length === 0 ? [] : ['*', '~~'];
  if (recent.findLast(({ marker }) => marker === UNDERSCORE)?.open) closers.push('_');
  const end = findLinkEnd(src, pos + '://'.length, closers);
  // A final backslash escapes what follows.
  state.pos = src[end - 1] === '\\' ? end - 1 : end;
  state.pending = state.pending.slice(0, -scheme.length);
  const url = state.md.utils.unescapeMd(scheme + src.slice(pos, state.pos));
  const isLink = isLinkable(url) && toSafeHref(url) !== undefined;
  if (isLink) state.push('link_open', 'a', 1).attrSet('href', url);
  state.pending += url;
  if (isLink) state.push('link_close', 'a', -1);
  return true;
}
