import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { bytesParser, countParser, quantityParser, shareParser, formatSize } from './amounts.ts';

describe('parsing amounts', () => {
  const users = countParser({ min: 1, max: 1e10 });

  it('accepts a count in all common forms', () => {
    const forms = ['2000000', '2M', '2m', ' 2 million ', '2e6', '2E+6', '2,000k', '0.002bn'];
    for (const text of [...forms, '2,000,000', '2.000.000', '2_000_000', '2 000 000', "2'000'000"])
      assert.equal(users(text), 2e6, text);
    for (const text of ['1.1k', '١٫١k', '١٬١٠٠', '११००', '１．１ｋ'])
      assert.equal(users(text), 1100, text);
  });

  it('rejects an invalid or ambiguous count with the reason', () => {
    const refused = [
      ['', /Expected a number/],
      ['many', /Expected a number/],
      ['10⁶', /Expected a number/],
      ['0x10', /Expected a number/],
      ['-5', /not be negative/],
      ['0', /at least 1\./],
      ['1e999', /at most 10,000,000,000/],
      ['2.5', /whole number/],
      ['1,5M', /a point for decimals/],
      ['10,00', /digits in threes/],
      ['5.000', /Use 5000/],
      ['2MB', /Unknown unit "mb"/],
      ['2constructor', /Unknown unit/],
    ] as const;
    for (const [text, cause] of refused) assert.throws(() => users(text), cause, text);
  });

  it('accepts units for shares, sizes and times, and reports a missing unit', () => {
    assert.deepEqual(['20%', '20 %', '0.2', '.2'].map(shareParser(0)), [0.2, 0.2, 0.2, 0.2]);
    assert.throws(() => shareParser(0)('20'), /Use 20% or 0\.2/);
    assert.throws(() => shareParser(0)('120%'), /at most 100%/);
    const memory = bytesParser({ min: 2e9, max: 1e14 });
    assert.deepEqual(['16GB', '16 g', '16GiB'].map(memory), [16e9, 16e9, 2 ** 34]);
    assert.throws(() => memory('16'), /such as 16GB/);
    assert.throws(() => memory('512MB'), /at least 2 GB/);
    assert.equal(quantityParser({ min: 0, max: 9 }, 'ms')('1.5 ms'), 1.5);
    assert.deepEqual([200, 1.5e9, 2e12].map(formatSize), ['200 bytes', '1.5 GB', '2 TB']);
  });
});
