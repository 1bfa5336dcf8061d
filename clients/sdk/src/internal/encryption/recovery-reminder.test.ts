import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isRecoveryReminderDue } from './recovery-reminder.ts';

const DAY_MS = 86_400_000;
const NOW_MS = 20_000 * DAY_MS;

describe('the reminder to create a recovery key', () => {
  it('returns a week after its dismissal, and after a permanent dismissal by an earlier version', () => {
    const stored = [null, 'off', String(NOW_MS - 6 * DAY_MS), String(NOW_MS - 7 * DAY_MS)];
    assert.deepEqual(
      stored.map((value) => isRecoveryReminderDue(value, NOW_MS)),
      [true, true, false, true],
    );
  });
});
