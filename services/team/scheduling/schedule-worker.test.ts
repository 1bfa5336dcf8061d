import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError, type Reason } from '../../../core/errors.ts';
import { getRetryDelay } from './schedule-worker.ts';

const HOUR_MS = 3_600_000;

function isRetried(
  reason: Reason,
  ages: { lateMs: number; delayedMs: number },
  isNotice = false,
): boolean {
  const claim = { dueTimeMs: -ages.lateMs, isNotice, isFirstAttempt: true };
  const times = { nowMs: 0, delayTimeMs: -ages.delayedMs };
  return getRetryDelay(claim, new ParleyError(reason, ''), times) !== undefined;
}

describe('a rejected item', () => {
  it('fails after an hour of a temporary error, but not at its first error after downtime', () => {
    assert.ok(isRetried('BACKEND_UNAVAILABLE', { lateMs: HOUR_MS, delayedMs: HOUR_MS }));
    assert.ok(!isRetried('BACKEND_UNAVAILABLE', { lateMs: 2 * HOUR_MS, delayedMs: HOUR_MS }));
    assert.ok(isRetried('BACKEND_UNAVAILABLE', { lateMs: 48 * HOUR_MS, delayedMs: 0 }));
    assert.ok(isRetried('SLOW_MODE', { lateMs: 48 * HOUR_MS, delayedMs: 48 * HOUR_MS }));
  });

  it('is retried for 30 days if it is a notice', () => {
    assert.ok(isRetried('CONVERSATION_CLOSED', { lateMs: 29 * 24 * HOUR_MS, delayedMs: 0 }, true));
    assert.ok(!isRetried('CONVERSATION_CLOSED', { lateMs: 31 * 24 * HOUR_MS, delayedMs: 0 }, true));
  });
});
