import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { compileCatalog } from './catalog.ts';
import { withLatinDigits } from './digits.ts';

describe('digits', () => {
  it('are Latin in the times and counts of Egyptian Arabic', () => {
    const time = new Date(2026, 0, 1, 9, 41).toLocaleTimeString(withLatinDigits('ar-EG'));
    assert.match(time, /^9:41:00\sص$/);
    const catalog = compileCatalog('ar-EG', { 'total(count: number)': '{count, number}' });
    assert.equal((catalog as { total(count: number): string }).total(25), '25');
  });

  it('leave other locales as they are', () => {
    assert.equal(withLatinDigits('de-AT'), 'de-AT');
  });
});
