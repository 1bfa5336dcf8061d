/** Reads numbers and codes as the keyboard of any language types them, and as documents and emails paste them. */
import { toAsciiDigits } from './digits.ts';
import { normalizeUnicode } from './normalize-unicode.ts';

const INVISIBLE = /\p{Default_Ignorable_Code_Point}/gu;
const FULL_WIDTH = /[\uff01-\uff5e]/g;
const FULL_WIDTH_OFFSET = 0xfee0;
/** The hyphen key types `ー` in a Japanese input method, and the Arabic tatweel looks like a hyphen. */
const CODE_SEPARATORS = /[\s\p{Pd}−ーـ.。]/gu;

/**
 * Removes invisible characters, and replaces full-width characters with ASCII. Unlike NFKC, it keeps superscripts and
 * fractions, so that `10⁶` does not become `106`.
 */
export function normalizeTyped(text: string): string {
  return text
    .replace(INVISIBLE, '')
    .replace(FULL_WIDTH, (wide) => String.fromCharCode(wide.charCodeAt(0) - FULL_WIDTH_OFFSET));
}

/** Returns a number, duration, date or time with ASCII digits and punctuation. The caller validates the result. */
export function normalizeNumber(text: string): string {
  return toAsciiDigits(normalizeTyped(text))
    .replace(/[\p{Pd}−]|ー(?=\d)/gu, '-')
    .replace(/[٬،、]/g, ',')
    .replace(/[٫。]/g, '.');
}

/** Returns the characters of a code without its separators, and with ASCII digits. The caller validates the result. */
export function normalizeCode(text: string): string {
  return toAsciiDigits(normalizeUnicode(normalizeTyped(text), 'NFKC')).replace(CODE_SEPARATORS, '');
}
