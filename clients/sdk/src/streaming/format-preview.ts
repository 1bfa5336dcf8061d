/**
 * Formats unfinished Markdown so that the displayed text only grows. It closes open code and emphasis, and holds back an
 * ending whose meaning depends on what follows. The server's converter does the rest.
 */
import { convertPlainMarkdown } from '../../../../core/portable/markup/dialects.ts';
import { findOpenDelimiters } from '../../../../core/portable/markup/parser.ts';
import type { Text } from '../protocol/contract.ts';
import { normalizeLineEnds } from '../../../../core/portable/text/text-cleanup.ts';

const FENCE = /^[ \t]*(`{3,}|~{3,}(?!~))[^`]*$/;
/** The converter also accepts a fence after other text, such as a list marker. */
const BEFORE_FENCE = /^(?!\s*```)(?:(?!```).)+(?=`{3,}[\w#+-]*\s*$)/;
/** Such a line more often mentions a fence, or closes an unrecognized one, than opens a block. */
const PROSE_AND_BARE_FENCE = /^[-*+>\d.)\s]*[^-*+>\d.)\s`~].*```\s*$/;
const TABLE_ROW = /^[ \t]*\|/;
const ONLY_MARKER = /^\s*(?:#{1,6}|[-+•>]|\d{1,9}[.)]?)?$/;
const CODE_OR_LINK = /(``?)[^`].*?\1|\[[^[\]]*\]\((?:[^()]|\([^()]*\))*\)/g;
/** A backtick after a letter may be an apostrophe. */
const OPEN_CODE = /(?<![`\p{sc=Latn}])``?(?!`)/u;
const OPEN_LINK =
  /!?\[(?:[^[\]]{0,200}\]?|[^[\]]{0,1000}\]\([^\s[]*(?: "[^"]*"?)?)$|<(?:h|ht|htt|https?(?::[^\s<>]*)?)?$|(?<!\S)!$/;
/** These characters may start formatting, or prevent a delimiter after them from closing. */
const UNDECIDED = /[\s*_~`\\([{\ud800-\udbff]/;
const ONLY_PUNCTUATION = /^[\s!-/:-@[-`{-~]*$/;

/** The text that can be shown, and the delimiters that close it. */
type Completion = [text: string, closers: string];

interface OpenFence {
  readonly line: number;
  readonly fence: string;
  /** The line without any text before the fence. */
  readonly opening: string;
}

/** Converts a preview's `markdown` to the form of a message's text. */
export function formatPreview(markdown: string): Text {
  const [source, closers] = closeMarkdown(normalizeLineEnds(markdown).trimStart());
  const closed = convertPlainMarkdown(source + closers);
  // Delimiters that close nothing must not be shown.
  const isClosed = getTrailingDelimiters(source).includes(getTrailingDelimiters(closed.body));
  return isClosed ? closed : convertPlainMarkdown(source);
}

function getTrailingDelimiters(text: string): string {
  return text.slice(trimEnd(text, /[*_~`]/).length);
}

function closeMarkdown(markdown: string): Completion {
  const lines = markdown.split('\n');
  const last = lines.pop() ?? '';
  const open = findOpenFence(lines);
  if (open !== undefined) return closeFence([...lines, last], open);
  const [text, closers] =
    FENCE.test(last) || TABLE_ROW.test(last)
      ? ['', '']
      : closeInline(BEFORE_FENCE.exec(last)?.[0] ?? last);
  // A table's header is plain text until the line below it is complete.
  if (text === '' && TABLE_ROW.test(lines.at(-1) ?? '') && !TABLE_ROW.test(lines.at(-2) ?? ''))
    lines.pop();
  return [[...lines, text].join('\n'), closers];
}

/** Returns the start of the code block that these lines leave open. */
export function findOpenFence(lines: readonly string[]): OpenFence | undefined {
  let open: OpenFence | undefined;
  for (const [line, text] of lines.entries()) {
    const opening = text.replace(BEFORE_FENCE, '');
    const fence = PROSE_AND_BARE_FENCE.test(text) ? undefined : FENCE.exec(opening)?.[1];
    if (open === undefined) open = fence === undefined ? undefined : { line, fence, opening };
    else if (text.trimEnd().endsWith(open.fence)) open = undefined;
  }
  return open;
}

function closeFence(lines: readonly string[], { line, fence }: OpenFence): Completion {
  const code = trimEnd(lines.slice(line + 1).join('\n'), UNDECIDED);
  if (code === '') return closeMarkdown(lines.slice(0, line + 1).join('\n'));
  return [[...lines.slice(0, line + 1), code].join('\n'), `\n${fence}`];
}

function closeInline(line: string): Completion {
  // The mask has the line's length, but hides finished code and links from the searches below.
  const mask = line.replace(CODE_OR_LINK, ({ length }) => `"${'x'.repeat(length - 2)}"`);
  const code = OPEN_CODE.exec(mask);
  const link = OPEN_LINK.exec(mask.slice(0, code?.index));
  let shown = trimEnd(mask.slice(0, link?.index), UNDECIDED);
  if (code !== null && !ONLY_PUNCTUATION.test(shown.slice(code.index))) {
    const closers = code[0] + listClosers(`${mask.slice(0, code.index)}"x"`);
    return [line.slice(0, shown.length), closers];
  }
  // Delimiters around punctuation alone are not formatting.
  const empty = findOpenDelimiters(shown).find(({ to }) => ONLY_PUNCTUATION.test(shown.slice(to)));
  shown = trimEnd(shown.slice(0, empty?.from ?? code?.index), UNDECIDED);
  return ONLY_MARKER.test(shown) ? ['', ''] : [line.slice(0, shown.length), listClosers(shown)];
}

function listClosers(line: string): string {
  return findOpenDelimiters(line).reduce((closers, { delimiters }) => delimiters + closers, '');
}

/** A regular expression that is anchored only at the end would take quadratic time. */
function trimEnd(text: string, character: RegExp): string {
  let end = text.length;
  while (character.test(text.charAt(end - 1))) end -= 1;
  return text.slice(0, end);
}
