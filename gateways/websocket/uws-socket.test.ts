import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { DEFAULT_LIMITS } from '../testing/default-limits.ts';
import { computeIdleTimeoutS } from './uws-socket.ts';

describe('an idle connection on the fast port', () => {
  it('stays open between pings, whatever their interval', () => {
    for (const [pingIntervalMs, pingTimeoutMs] of [
      [25_000, 10_000],
      [100, 100],
      [120_000, 10_000],
      [300_000, 300_000],
    ] as const) {
      const seconds = computeIdleTimeoutS({ ...DEFAULT_LIMITS, pingIntervalMs, pingTimeoutMs });
      assert.ok(seconds * 1000 > pingIntervalMs + pingTimeoutMs + 10_000, `${pingIntervalMs}`);
      assert.ok(seconds <= 960, 'the library takes no more');
    }
  });
});
