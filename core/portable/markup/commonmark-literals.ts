/**
 * Recognizes the notation that models write without escapes. CommonMark would remove its backslashes, asterisks and
 * underscores, and a message does not keep its source.
 */
import type { StateBlock, StateInline } from 'markdown-it';
import { DUNDER, matchAt } from './parser.ts';

/** Each search stops at the next opening delimiter. A single `$` follows Pandoc's rule, which excludes prices. */
const FORMULA =
  /\$\$(?:[^$`\\]|\\[^])+\$\$|(?<![\w$])\$(?!\s)(?:[^$`\\\n]|\\.)+(?<!\s)\$(?!\w)|\\\((?:[^`\\]|\\[^()])+\\\)|\\\[(?:[^`\\]|\\[^[\]])+\\\]/y;
/** In text without its escapes, these distinguish a formula from escaped brackets or shell variables. */
const LATEX = /[\\^]|_\{|\w\*\w|^(?:\$\$)? *\n/;
/** Matches the delimiters in `2*3`, `src/**` before a slash, `docs/_static` and `C:\me\.ssh`. */
const IN_NUMBER_OR_PATH =
  /(?<=\d)\*+(?=\d)|(?<=\/)\*\*\/(?!\*\*)\*?|(?<=[a-z\d]\/)_+[a-z\d][\w/]*|\\\.(?<=\b[a-z]:(?:\\[\w.-]{1,60}){1,10}\\\.)/iy;
/** `__Name__` is a bold word. */
const CAPITALIZED = /^__[A-Z][a-z]/;
const DISPLAY_CLOSERS = new Map([
  ['$$', '$$'],
  ['\\[', '\\]'],
]);

/** Returns the text at this position that must stay as written, or ''. */
export function findLiteral(source: string, at: number): string {
  const [formula] = matchAt(FORMULA, source, at) ?? [];
  if (formula !== undefined && LATEX.test(formula.replace(/\\[^a-z]/gi, ''))) return formula;
  const [name = ''] = matchAt(DUNDER, source, at) ?? matchAt(IN_NUMBER_OR_PATH, source, at) ?? [];
  return CAPITALIZED.test(name) && source[at - 1] !== '/' ? '' : name;
}

export function readLiteral(state: StateInline, isProbe: boolean): boolean {
  // A probe searches for the end of a link's label, which a formula must not hide.
  const literal = isProbe ? '' : findLiteral(state.src, state.pos);
  if (literal === '' || state.pos + literal.length > state.posMax) return false;
  state.pending += literal;
  state.pos += literal.length;
  return true;
}

/** Reads a formula on its own lines as one paragraph, so that a line such as `=` or `- x` starts no heading or list. */
export function readDisplayFormula(
  state: StateBlock,
  from: number,
  to: number,
  isProbe: boolean,
): boolean {
  const read = (first: number, last = first): string =>
    state.getLines(first, last + 1, state.blkIndent, false).trim();
  const closer = DISPLAY_CLOSERS.get(read(from));
  if (closer === undefined) return false;
  let last = from + 1;
  for (; ; last++) {
    if (last >= to || (state.sCount[last] ?? 0) < state.blkIndent) return false;
    const line = read(last);
    if (line.endsWith(closer)) break;
    if (line === '' || DISPLAY_CLOSERS.has(line)) return false;
  }
  if (isProbe) return true;
  state.line = last + 1;
  state.push('paragraph_open', 'p', 1).map = [from, state.line];
  Object.assign(state.push('inline', '', 0), { content: read(from, last), children: [] });
  state.push('paragraph_close', 'p', -1);
  return true;
}
