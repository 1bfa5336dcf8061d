/**
 * Cleans up typed or pasted text before it is stored. Only line endings and whitespace in names are changed. The caller
 * must reject malformed text.
 */

const NON_LF_LINE_END = /\r\n?|[\v\f]/g;
const BREAKS = /[\t\n\v\f\r\u0085\u2028\u2029]+/g;
/**
 * Matches a visible character. This excludes Unicode whitespace, controls and ignorable code points (zero-width
 * characters, direction marks, Hangul fillers, soft hyphens), and the few characters that render as nothing: annotation
 * marks, the blank Braille pattern, the Khitan filler and the null notehead.
 */
const VISIBLE =
  /[^\u{16fe4}\u{1d159}\p{White_Space}\p{Default_Ignorable_Code_Point}\p{Cc}\ufff9-\ufffb\u2800]/u;

/** Normalizes multiline text by replacing CR LF, CR, U+000B and U+000C with line feeds. */
export function normalizeLineEnds(text: string): string {
  // Fast path. Every message passes through here, and searching for a single character is many times faster than
  // running the regex.
  if (!text.includes('\r') && !text.includes('\v') && !text.includes('\f')) return text;
  return text.replace(NON_LF_LINE_END, '\n');
}

/** A range within a string, in UTF-16 code units. */
interface TextRange {
  readonly offset: number;
  readonly length: number;
}

/**
 * Returns the positions of these ranges after `normalizeLineEnds` has been applied. If a range starts or ends inside a CR
 * LF pair, it includes the line feed that replaces the pair.
 */
export function remapRanges<T extends TextRange>(text: string, stretches: readonly T[]): T[] {
  // Count the pairs once for all ranges, because there may be thousands of ranges and thousands of pairs.
  const pairsBefore = new Uint32Array(text.length + 1);
  for (let i = 0; i < text.length; i++)
    pairsBefore[i + 1] = (pairsBefore[i] ?? 0) + (text.startsWith('\r\n', i) ? 1 : 0);
  // Positions outside the text are rejected later.
  const moved = (place: number, from = place): number => place - (pairsBefore[from] ?? 0);
  return stretches.map((stretch) => {
    const offset = moved(stretch.offset);
    const end = stretch.offset + stretch.length;
    return { ...stretch, offset, length: moved(end, end - 1) - offset };
  });
}

/**
 * Normalizes a name. Each run of line breaks and tabs is replaced with a single space, or removed if it is at the start
 * or end of the name.
 */
export function toSingleLine(text: string): string {
  return text.replace(BREAKS, (breaks: string, at: number) => {
    const isAtAnEnd = at === 0 || at + breaks.length === text.length;
    return isAtAnEnd ? '' : ' ';
  });
}

/** Whether the text has no visible characters and therefore counts as empty. Emoji and their joiners count as visible. */
export function isBlank(text: string): boolean {
  return !VISIBLE.test(text);
}

/**
 * Returns the last grapheme cluster boundary at or before `offset`. If the first cluster extends beyond `offset`,
 * or if the engine has no `Intl.Segmenter`, as in Hermes, returns the last code point boundary instead.
 */
export function findGraphemeStart(text: string, offset: number): number {
  if (offset >= text.length) return text.length;
  // A boundary depends on the text before it and on one code point after it.
  const start =
    'Segmenter' in Intl
      ? new Intl.Segmenter().segment(text.slice(0, offset + 2)).containing(offset)?.index
      : undefined;
  if (start !== undefined && start > 0) return start;
  return (text.codePointAt(offset - 1) ?? 0) > 0xff_ff ? offset - 1 : offset;
}

/** Shortens a string to `max` code points, including the ellipsis, without splitting a grapheme cluster. */
export function truncate(text: string, max: number, ellipsis = ''): string {
  if (text.length <= max) return text;
  const points = Array.from(text.slice(0, 2 * max + 2));
  if (points.length <= max) return text;
  const end = findGraphemeStart(text, points.slice(0, max - ellipsis.length).join('').length);
  return ellipsis === '' ? text.slice(0, end) : text.slice(0, end).trimEnd() + ellipsis;
}

/** Length limits are measured in code points, not UTF-16 code units. */
export function countCodePoints(text: string): number {
  let count = 0;
  for (const _ of text) count += 1;
  return count;
}
