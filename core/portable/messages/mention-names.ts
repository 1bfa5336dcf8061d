/** Decides where the name after an `@` can end, and which names are equal. The composer and the server must agree. */
import { matchAt, UNSPACED_SCRIPTS } from '../markup/parser.ts';
import { normalizeUnicode } from '../text/normalize-unicode.ts';

export const MENTION_UNITS_MAX = 50;
/** Matches at positions in the middle of a word, where a name cannot end. */
const NAME_CONTINUES = /[._-]*[\p{L}\p{N}]|\p{M}/uy;

/** A mention ignores case and character width, but not accents. */
export function foldMention(name: string): string {
  return normalizeUnicode(name, 'NFKC').toLowerCase();
}

/** In languages written without spaces, a word such as a Japanese honorific or a Korean particle can directly follow a name. */
export function isNameBoundary(line: string, end: number): boolean {
  const next = matchAt(NAME_CONTINUES, line, end)?.[0];
  return next === undefined || (UNSPACED_SCRIPTS.test(next) && !/\p{M}/u.test(next));
}
