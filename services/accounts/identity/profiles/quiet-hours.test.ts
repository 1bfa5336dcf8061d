import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { seededRandom } from '../../../../core/testing/seeded-random.ts';
import { TEST_SEED } from '../../../../core/testing/test-seed.ts';
import { parseQuietDays, parseQuietHours, patchQuietHours } from './quiet-hours.ts';

const NIGHT = { from: '22:00', to: '07:00', timeZone: 'Europe/Berlin' };
const SUNDAY = { weekday: 7, from: '00:00', to: '24:00' };
const WEEKLY = '22:00 07:00 Europe/Berlin ,,,,,,000140';

describe('stored quiet hours', () => {
  it('are one string that starts with the range', () => {
    assert.equal(patchQuietHours('', { quietHours: NIGHT }), '22:00 07:00 Europe/Berlin');
    assert.equal(patchQuietHours('', { quietHours: NIGHT, quietDays: [SUNDAY] }), WEEKLY);
    assert.deepEqual([parseQuietHours(WEEKLY), parseQuietDays(WEEKLY)], [NIGHT, [SUNDAY]]);
    assert.deepEqual([parseQuietHours(''), parseQuietDays('')], [undefined, []]);
  });

  it('keep any week, and fit the column with the longest time zone name', () => {
    const random = seededRandom(TEST_SEED);
    const pickTime = (): string =>
      new Date(Math.floor(random.unit() * 1440) * 60_000).toISOString().slice(11, 16);
    const quietHours = { ...NIGHT, timeZone: 'America/Argentina/ComodRivadavia' };
    for (let i = 0; i < 200; i++) {
      const quietDays = [1, 2, 3, 4, 5, 6, 7]
        .map((weekday) => ({ weekday, from: pickTime(), to: i % 9 === 0 ? '24:00' : pickTime() }))
        .filter(({ from, to }) => from !== to && random.unit() < 0.8);
      const stored = patchQuietHours('', { quietHours, quietDays: quietDays.toReversed() });
      assert.deepEqual([parseQuietHours(stored), parseQuietDays(stored)], [quietHours, quietDays]);
      assert.ok(stored.length <= 100, stored);
    }
  });

  it('keep the weekdays unless a client without them changes the range or turns it off', () => {
    assert.equal(patchQuietHours(WEEKLY, {}), WEEKLY);
    assert.equal(patchQuietHours(WEEKLY, { quietHours: NIGHT }), WEEKLY);
    const moved = patchQuietHours(WEEKLY, { quietHours: { ...NIGHT, timeZone: 'UTC' } });
    assert.deepEqual(parseQuietDays(moved), [SUNDAY]);
    assert.equal(
      patchQuietHours(WEEKLY, { quietHours: { ...NIGHT, to: '08:00' } }),
      '22:00 08:00 Europe/Berlin',
    );
    assert.equal(patchQuietHours(WEEKLY, { quietDays: [] }), '22:00 07:00 Europe/Berlin');
    assert.equal(patchQuietHours(WEEKLY, { quietHours: null }), '');
  });

  it('reject invalid input with an error that names the field', () => {
    const wrong: readonly (readonly [object, RegExp])[] = [
      [{ quietHours: { ...NIGHT, from: '24:00' } }, /quietHours\.from/],
      [{ quietHours: { ...NIGHT, to: '22:00' } }, /quietHours\.to/],
      [{ quietHours: { ...NIGHT, to: '24:00' } }, /quietHours\.to/],
      [{ quietHours: { ...NIGHT, timeZone: 'Mars/Base' } }, /quietHours\.timeZone/],
      [{ quietDays: [{ ...SUNDAY, weekday: 0 }] }, /days\[0\]\.weekday/],
      [{ quietDays: [SUNDAY, SUNDAY] }, /days\[1\]\.weekday/],
      [{ quietDays: [{ ...SUNDAY, to: '00:00' }] }, /days\[0\]\.to/],
      [{ quietDays: [{ ...SUNDAY, from: '24:00' }] }, /days\[0\]\.from/],
      [{ quietHours: null, quietDays: [SUNDAY] }, /also set quietHours/],
    ];
    for (const [patch, message] of wrong)
      assert.throws(() => patchQuietHours(WEEKLY, patch), { reason: 'BAD_FIELD', message });
  });
});
