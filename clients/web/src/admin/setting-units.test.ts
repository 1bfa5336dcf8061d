import assert from 'node:assert/strict';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { LANGUAGES } from '@parley/sdk/portable/i18n/languages';
import { formatQuantity, parseQuantity, translateSize } from './setting-units.ts';

describe('setting units', () => {
  it('format and parse durations and sizes', () => {
    assert.equal(formatQuantity(172_800_000, 'ms', 'en'), '2 days');
    assert.equal(formatQuantity(64e6, 'bytes', 'en'), '64 MB');
    assert.equal(parseQuantity(' 1,5 Stunden ', 'ms', 'de'), 5_400_000);
    assert.equal(parseQuantity('١٫٥ h', 'ms', 'ar'), 5_400_000);
    assert.equal(parseQuantity('64mib', 'bytes', 'en'), 2 ** 26);
  });

  it('parse unit names in the user’s language and in English', () => {
    for (const [language, text] of [
      ['es', '2 días'],
      ['fr', '2 jour'],
      ['ru', '48 часов'],
      ['ru', '2 days'],
      ['ja', '2日'],
      ['ar', 'يومان'],
    ] as const)
      assert.equal(parseQuantity(text, 'ms', language), 172_800_000, text);
  });

  it('accept a size in the unit that the console displays', () => {
    for (const language of Object.keys(LANGUAGES))
      for (const [unit, size] of Object.entries({
        kilobyte: 1e3,
        megabyte: 1e6,
        gigabyte: 1e9,
        terabyte: 1e12,
      }))
        for (const count of [1, 1.5, 2, 64]) {
          const text = new Intl.NumberFormat(language, { style: 'unit', unit }).format(count);
          assert.equal(parseQuantity(text, 'bytes', language), count * size, text);
        }
    assert.equal(translateSize('1,5 ГБ', 'ru'), '1.5 GB');
    for (const text of ['default', '0', '5', 'Go', '2 GiB', '1,000 Go'])
      assert.equal(translateSize(text, 'fr'), text);
  });

  it('reject ambiguous and invalid durations', () => {
    for (const text of [
      '',
      '30',
      'days',
      '6 m',
      '1,000 days',
      '-1 day',
      '5 MB',
      '99999999999 years',
    ])
      assert.equal(parseQuantity(text, 'ms', 'en'), undefined, text);
  });

  it('parse every formatted value exactly, in every language', async () => {
    const scales = fc.constantFrom(1, 1000, 1024, 60_000, 3_600_000, 86_400_000, 31_536e6, 2 ** 30);
    await fc.assert(
      fc.property(fc.nat(5000), scales, (count, scale) => {
        for (const base of ['ms', 'bytes'] as const)
          for (const language of Object.keys(LANGUAGES))
            assert.equal(
              parseQuantity(formatQuantity(count * scale, base, language), base, language),
              count * scale,
            );
      }),
    );
  });
});
