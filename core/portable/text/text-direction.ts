/**
 * Finds the direction of a paragraph from most of its words. Browsers and phones follow its first letter instead, which
 * scrambles an Arabic sentence that starts with "iPhone", and an English sentence that starts with "شكرا".
 */
import { RIGHT_TO_LEFT } from './right-to-left.ts';

/** `auto` leaves the choice to the platform. */
export type TextDirection = 'ltr' | 'rtl' | 'auto';

/** Links and mentions are not words. A path counts as one word, and so do two Chinese, Japanese or Korean characters. */
const WORD =
  /(?:https?:|www\.|@)\S+|((?=\p{L})(?:[\u2e80-\ud7ff]{1,2}|[\p{L}\p{M}'’\u200c-]+(?:[\d./:\\_]+[A-Za-z-]+)*))/gu;
/** Isolated text, such as a sender's name, does not affect the direction around it. */
const ISOLATE = /[\u2066-\u2068][^\u2066-\u2069\n]*/g;
const LEADING_MARK = /^\s*[\u061c\u200e\u200f]/;

/**
 * Returns the direction of a leading direction mark, or else of most words, or of the first word in a tie. Text without
 * words keeps `otherwise`.
 */
export function findMajorityDirection(text: string, otherwise: TextDirection): TextDirection {
  const [mark] = LEADING_MARK.exec(text) ?? [];
  if (mark) return RIGHT_TO_LEFT.test(mark) ? 'rtl' : 'ltr';
  const lead = countLead(text.replace(ISOLATE, '')) || countLead(text);
  if (lead === 0) return otherwise;
  return lead > 0 ? 'rtl' : 'ltr';
}

/** Returns the number of right-to-left words minus the number of other words. */
function countLead(text: string): number {
  let lead = 0;
  let weight = 1.5;
  for (const [, word] of text.matchAll(WORD)) {
    if (word === undefined) continue;
    lead += RIGHT_TO_LEFT.test(word) ? weight : -weight;
    weight = 1;
  }
  return lead;
}

/** Returns `auto` for text that has nothing right-to-left in it. */
export function getTextDirection(text = ''): TextDirection {
  return RIGHT_TO_LEFT.test(text) ? findMajorityDirection(text, 'auto') : 'auto';
}

/** Returns the invisible mark that a line needs before it where the first letter decides its direction, or ''. */
export function getDirectionMark(line: string): string {
  const direction = getTextDirection(line);
  if (direction === 'auto') return '';
  const [first = ''] = /[\p{L}\u061c\u200e\u200f]/u.exec(line.replace(ISOLATE, '')) ?? [];
  if (direction === findMajorityDirection(first, 'auto')) return '';
  return direction === 'rtl' ? '\u200f' : '\u200e';
}

/** Gives each line of plain text, such as a notification, the direction of most of its words. */
export function markDirection(text: string): string {
  return text.replace(/.+/g, (line) => getDirectionMark(line) + line);
}

/** Returns "Sender: text" as plain text that takes its direction from the text, not from the name. */
export function prefixSender(sender: string, text: string): string {
  if (!RIGHT_TO_LEFT.test(sender + text)) return `${sender}: ${text}`;
  // HTML's `dir="auto"` does not skip isolated text when it looks for the first letter.
  const mark = { ltr: '\u200e', rtl: '\u200f', auto: '' }[findMajorityDirection(text, 'auto')];
  return `${mark}\u2068${sender}\u2069: ${text}`;
}
