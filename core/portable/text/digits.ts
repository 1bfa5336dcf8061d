const DIGIT = /\p{Nd}/u;
const NON_ASCII_DIGITS = /(?![0-9])\p{Nd}/gu;

/** Replaces the decimal digits of every script with `0` to `9`. */
export function toAsciiDigits(text: string): string {
  return text.replace(NON_ASCII_DIGITS, (digit) => {
    // Unicode encodes every set of decimal digits as a contiguous run from 0 to 9.
    const code = digit.codePointAt(0) ?? 0;
    let before = 0;
    while (DIGIT.test(String.fromCodePoint(code - before - 1))) before++;
    return String(before % 10);
  });
}
