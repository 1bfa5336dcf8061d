import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isQuietTime, type QuietDay } from './quiet-time.ts';

const NIGHT = { from: '22:00', to: '07:00', timeZone: 'Europe/Berlin' };
const ALL_DAY = { from: '00:00', to: '24:00' };

function check(times: readonly string[], quietDays: QuietDay[] = [], quietHours = NIGHT): string {
  return times
    .map((time) => (isQuietTime({ quietHours, quietDays }, Date.parse(time)) ? 'quiet' : 'loud'))
    .join(' ');
}

describe('quiet hours', () => {
  it('follow the user’s local time, including daylight saving time', () => {
    assert.equal(
      check(['2026-01-10T20:30Z', '2026-01-10T21:30Z', '2026-07-10T20:30Z']),
      'loud quiet quiet',
    );
    assert.equal(check(['2026-01-10T05:59Z', '2026-01-10T06:00Z']), 'quiet loud');
  });

  it('can start and end on the same day', () => {
    const times = ['11:59', '12:00', '13:29', '13:30'].map((time) => `2026-01-10T${time}Z`);
    const noon = { from: '12:00', to: '13:30', timeZone: 'UTC' };
    assert.equal(check(times, [], noon), 'loud quiet quiet loud');
  });

  it('are off unless they were set', () => {
    assert.equal(isQuietTime({ quietHours: undefined }, 0), false);
  });

  it('belong to the weekday on which they start', () => {
    const friday = [{ weekday: 5, from: '23:00', to: '09:00' }];
    const times = ['09T03:00', '09T22:30', '09T23:00', '10T08:59', '10T09:00', '10T23:30'];
    assert.equal(
      check(
        times.map((time) => `2026-01-${time}+01:00`),
        friday,
      ),
      'loud loud quiet quiet loud loud',
    );
  });

  it('continue from a quiet weekend into Monday morning only if Monday has overnight hours', () => {
    const weekend = [6, 7].map((weekday) => ({ weekday, ...ALL_DAY }));
    const times = ['09T23:59', '10T00:00', '11T23:59', '12T06:59', '12T07:00'].map(
      (time) => `2026-01-${time}+01:00`,
    );
    assert.equal(check(times, weekend), 'loud quiet quiet loud loud');
    assert.equal(
      check(times, [...weekend, { weekday: 1, ...NIGHT }]),
      'loud quiet quiet quiet loud',
    );
  });

  it('cover an hour that occurs twice, and end in an hour that is skipped', () => {
    const saturday = [{ weekday: 6, from: '22:00', to: '02:30' }];
    const autumn = ['02:15+02:00', '02:45+02:00', '02:15+01:00', '02:30+01:00'];
    assert.equal(
      check(
        autumn.map((time) => `2026-10-25T${time}`),
        saturday,
      ),
      'quiet loud quiet loud',
    );
    assert.equal(
      check(['2026-03-29T01:59+01:00', '2026-03-29T03:00+02:00'], saturday),
      'quiet loud',
    );
  });
});
