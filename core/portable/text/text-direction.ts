/**
 * Finds the direction of a paragraph from most of its words. Browsers and phones follow its first letter instead, which
 * scrambles an Arabic sentence that starts with "iPhone", and an English sentence that starts with "شكرا".
 */

/** `auto` leaves the choice to the platform. */
export type TextDirection = 'ltr' | 'rtl' | 'auto';

/** Right-to-left scripts and directional controls. */
export const RIGHT_TO_LEFT: RegExp =
  /[\u0590-\u08ff\u200f\u202a-\u202e\u2067\ufb1d-\ufdff\ufe70-\ufefc]|[\ud802\ud803\ud83a\ud83b]/;
/** Links and mentions are not words. Two Chinese, Japanese or Korean characters count as one word. */
const WORD = /(?:https?:|www\.|@)\S+|((?=\p{L})(?:[\u2e80-\ud7ff]{1,2}|[\p{L}\p{M}'’\u200c-]+))/gu;

/** Returns the direction of most words, or of the first word in a tie. Text without words keeps `otherwise`. */
export function findMajorityDirection(text: string, otherwise: TextDirection): TextDirection {
  let lead = 0;
  let weight = 1.5;
  for (const [, word] of text.matchAll(WORD)) {
    if (word === undefined) continue;
    lead += RIGHT_TO_LEFT.test(word) ? weight : -weight;
    weight = 1;
  }
  if (lead === 0) return otherwise;
  return lead > 0 ? 'rtl' : 'ltr';
}

/** Returns `auto` for text that has nothing right-to-left in it. */
export function getTextDirection(text = ''): TextDirection {
  return RIGHT_TO_LEFT.test(text) ? findMajorityDirection(text, 'auto') : 'auto';
}

/** Returns the invisible mark that a line needs before it where the first letter decides its direction, or ''. */
export function getDirectionMark(line: string): string {
  const direction = getTextDirection(line);
  if (
    direction === 'auto' ||
    direction === findMajorityDirection(/\p{L}/u.exec(line)?.[0] ?? '', direction)
  )
    return '';
  return direction === 'rtl' ? '\u200f' : '\u200e';
}

/** Gives each line of plain text, such as a notification, the direction of most of its words. */
export function markDirection(text: string): string {
  return text.replace(/.+/g, (line) => getDirectionMark(line) + line);
}
