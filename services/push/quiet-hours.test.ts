import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { parseQuietHours, formatQuietHours } from '../identity/quiet-hours.ts';
import { QuietHoursChecker } from './quiet-hours.ts';

const NIGHT = { from: '22:00', to: '07:00', timeZone: 'Europe/Berlin' };

describe('quiet hours', () => {
  const clock = new QuietHoursChecker();
  const at = (time: string, hours = NIGHT): boolean => clock.isQuiet(hours, Date.parse(time));

  it('follow the user’s local time, including daylight saving time', () => {
    assert.equal(at('2026-01-10T21:30Z'), true);
    assert.equal(at('2026-01-10T20:30Z'), false);
    assert.equal(at('2026-07-10T20:30Z'), true);
    assert.equal(at('2026-01-10T05:59Z'), true);
    assert.equal(at('2026-01-10T06:00Z'), false);
  });

  it('can start and end on the same day', () => {
    const noon = { from: '12:00', to: '13:30', timeZone: 'UTC' };
    assert.deepEqual(
      ['11:59', '12:00', '13:29', '13:30'].map((time) => at(`2026-01-10T${time}Z`, noon)),
      [false, true, true, false],
    );
  });

  it('are off unless they were set', () => {
    assert.equal(clock.isQuiet(undefined, 0), false);
  });

  it('are stored as one string, and errors name the invalid field', () => {
    assert.deepEqual(parseQuietHours(formatQuietHours(NIGHT)), NIGHT);
    assert.equal(parseQuietHours(formatQuietHours(null)), undefined);
    const wrong: readonly (readonly [object, RegExp])[] = [
      [{ from: '24:00' }, /quietHours\.from/],
      [{ to: '22:00' }, /quietHours\.to/],
      [{ timeZone: 'Mars/Base' }, /quietHours\.timeZone/],
    ];
    for (const [change, message] of wrong)
      assert.throws(() => formatQuietHours({ ...NIGHT, ...change }), {
        reason: 'BAD_FIELD',
        message,
      });
  });
});
