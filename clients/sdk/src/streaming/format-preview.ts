/**
 * Formats unfinished Markdown so that the displayed text only grows. It closes open code and emphasis, and holds back an
 * ending whose meaning depends on what follows. The server's converter does the rest.
 */
import { convertCommonMark, endsInCode } from '../../../../core/portable/markup/commonmark.ts';
import { findOpenDelimiters } from '../../../../core/portable/markup/commonmark-parser.ts';
import type { Text } from '../protocol/contract.ts';
import { normalizeLineEnds } from '../../../../core/portable/text/text-cleanup.ts';

const FENCE = /^(?:[ \t>]|[-*+] |\d{1,9}[.)] )*(?:`{3,}[^`]*|~{3,}.*)$/;
const TABLE_ROW = /^[ \t>]*\|/;
/** The start of a heading, list item, quote, rule or underline. */
const ONLY_MARKERS = /^(?:[-+*=#>\s]|\d{1,9}[.)])*\d{0,9}$/;
const FINISHED = /\\[!-/:-@[-`{-~]|(``?)[^`].*?\1|\[[^[\]]*\]\((?:[^()]|\([^()]*\))*\)/g;
/** A backtick after a letter may be an apostrophe. */
const OPEN_CODE = /(?<![`\p{sc=Latn}])``?(?!`)/u;
const OPEN_LINK =
  /!?\[(?:[^[\]]{0,200}\]?|[^[\]]{0,1000}\]\([^\s[]*(?: "[^"]*"?)?)$|<(?:h|ht|htt|https?(?::[^\s<>]*)?)?$|(?<!\S)!$|&#?\w{0,8}$/;
/** These characters may start formatting, or prevent a delimiter after them from closing. */
const UNDECIDED = /[\s*_~`\\([{\ud800-\udbff]/;
const ONLY_PUNCTUATION = /^[\s!-/:-@[-`{-~]*$/;

/** The text that can be shown, and the delimiters that close it. */
type Completion = [text: string, closers: string];

/** Converts a preview's `markdown` to the form of a message's text. */
export function formatPreview(markdown: string): Text {
  const [source, closers] = closeMarkdown(normalizeLineEnds(markdown));
  const closed = convertCommonMark(source + closers);
  // Delimiters that close nothing must not be shown.
  const isClosed = getTrailingDelimiters(source).includes(getTrailingDelimiters(closed.body));
  return isClosed ? closed : convertCommonMark(source);
}

function getTrailingDelimiters(text: string): string {
  return text.slice(trimEnd(text, /[*_~`]/).length);
}

function closeMarkdown(markdown: string): Completion {
  const lines = markdown.split('\n');
  const last = lines.pop() ?? '';
  // Unclosed code extends to the end, but its last characters may be the start of the closing fence.
  if (endsInCode(markdown))
    return [[...lines, FENCE.test(last) ? '' : trimEnd(last, UNDECIDED)].join('\n'), ''];
  const [text, closers] = FENCE.test(last) || TABLE_ROW.test(last) ? ['', ''] : closeInline(last);
  // A table's header is plain text until the line below it is complete.
  if (text === '' && TABLE_ROW.test(lines.at(-1) ?? '') && !TABLE_ROW.test(lines.at(-2) ?? ''))
    lines.pop();
  return [[...lines, text].join('\n'), closers];
}

function closeInline(line: string): Completion {
  // The mask has the line's length, but hides escapes, finished code and links from the searches below.
  const mask = line.replace(FINISHED, ({ length }) => `"${'x'.repeat(length - 2)}"`);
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
  return ONLY_MARKERS.test(shown) ? ['', ''] : [line.slice(0, shown.length), listClosers(shown)];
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
