import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { toAsciiDigits } from './digits.ts';
import { normalizeCode, normalizeNumber } from './typed-input.ts';

/** The digits 0 to 9 of each decimal numbering system that ICU knows. */
const DIGIT_SETS = Intl.supportedValuesOf('numberingSystem')
  .map((numberingSystem) => new Intl.NumberFormat('en', { numberingSystem }))
  .map((format) => Array.from({ length: 10 }, (_, digit) => format.format(digit)))
  .filter((digits) => /^\p{Nd}+$/u.test(digits.join('')));
const GAPS = [
  '',
  ' ',
  '-',
  '–',
  '−',
  'ー',
  'ｰ',
  '\u00a0',
  '\u3000',
  '\n',
  '\u200b',
  '\u200f',
  '\u2066',
  '\ufeff',
  '\u00ad',
];

describe('typed input', () => {
  it('has the digits that ICU formats, in every script', () => {
    assert.ok(DIGIT_SETS.length > 50);
    for (const digits of DIGIT_SETS) assert.equal(toAsciiDigits(digits.join('')), '0123456789');
  });

  it('yields the same code in any mix of scripts, widths and separators', async () => {
    const character = fc.oneof(
      fc.tuple(fc.nat(9), fc.constantFrom(...DIGIT_SETS)).map(([n, set]) => [`${n}`, set[n]]),
      fc.constantFrom(['a', 'a'], ['a', 'ａ'], ['Z', 'Z'], ['Z', 'Ｚ']),
    );
    await fc.assert(
      fc.property(fc.array(fc.tuple(character, fc.constantFrom(...GAPS))), (parts) => {
        const typed = parts.map(([[, written], gap]) => `${written}${gap}`).join('');
        assert.equal(normalizeCode(typed), parts.map(([[meant]]) => meant).join(''));
      }),
    );
  });

  it('yields the same number as each locale formats it', async () => {
    const locales = fc.constantFrom('ar-EG', 'fa', 'en-u-nu-deva', 'ja-u-nu-fullwide');
    await fc.assert(
      fc.property(locales, fc.integer(), (locale, hundredths) => {
        const value = hundredths / 100;
        assert.equal(normalizeNumber(value.toLocaleString(locale)), value.toLocaleString('en'));
      }),
    );
  });

  it('does not turn other symbols into digits of a number', () => {
    for (const text of ['10⁶', '1½', 'Ⅻ']) assert.equal(normalizeNumber(text), text);
  });
});
