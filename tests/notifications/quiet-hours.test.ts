/** Compares the push worker's and the SDK's quiet hours with the reference model, in weeks when the clocks change. */
import assert from 'node:assert/strict';
import { isQuietTime as isQuietOnDevice } from '@parley/sdk';
import { describe, it } from 'mocha';
import { isQuietTime } from '../../core/portable/messages/quiet-time.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import {
  parseQuietDays,
  parseQuietHours,
  patchQuietHours,
} from '../../services/accounts/identity/profiles/quiet-hours.ts';
import { listQuietMinutes, type ModelQuietDay } from './reference-model.ts';

const MINUTE_MS = 60_000;
const WEEK_MINUTES = 7 * 1440;
/** A zone, when its clocks change, and its offsets in minutes before and after. */
const CHANGES = [
  ['Europe/Berlin', '2026-03-29T01:00Z', 60, 120],
  ['America/New_York', '2026-11-01T06:00Z', -240, -300],
  ['America/Santiago', '2024-09-08T04:00Z', -240, -180],
  ['Australia/Lord_Howe', '2026-04-04T15:00Z', 660, 630],
] as const;

function formatMinutes(minutes: number): string {
  return minutes === 1440 ? '24:00' : new Date(minutes * MINUTE_MS).toISOString().slice(11, 16);
}

describe('quiet hours by weekday', () => {
  for (const [timeZone, change, before, after] of CHANGES)
    it(`match the model around ${change} in ${timeZone}`, () => {
      const random = seededRandom(TEST_SEED + before);
      const pickMinutes = (): number => Math.floor(random.unit() * 48) * 30;
      const pickDay = (): ModelQuietDay => {
        const [choice, from, to] = [random.unit(), pickMinutes(), pickMinutes()];
        return choice < 0.2 ? undefined : choice < 0.45 || from === to ? [0, 1440] : [from, to];
      };
      for (let round = 0; round < 10; round++) {
        const week = Array.from({ length: 7 }, pickDay).with(2, [1320, 420]);
        const quietMinutes = listQuietMinutes(week);
        const stored = patchQuietHours('', {
          quietHours: { from: '12:00', to: '13:00', timeZone },
          quietDays: week.flatMap((day, i) =>
            day ? [{ weekday: i + 1, from: formatMinutes(day[0]), to: formatMinutes(day[1]) }] : [],
          ),
        });
        const settings = { quietHours: parseQuietHours(stored), quietDays: parseQuietDays(stored) };
        for (let minutes = -WEEK_MINUTES / 2; minutes < WEEK_MINUTES / 2; minutes += 30) {
          const nowMs = Date.parse(change) + (minutes - (round % 2)) * MINUTE_MS;
          const local = nowMs / MINUTE_MS + (nowMs < Date.parse(change) ? before : after);
          // The epoch is a Thursday.
          const expected = quietMinutes.has((local + 3 * 1440) % WEEK_MINUTES);
          assert.deepEqual(
            [isQuietTime(settings, nowMs), isQuietOnDevice(settings, nowMs)],
            [expected, expected],
            `${JSON.stringify(week)} at ${nowMs}`,
          );
        }
      }
    });
});
