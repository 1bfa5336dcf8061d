import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { formatHopTimes } from './hop-times.ts';

describe('trace timings', () => {
  it("show each hop's time since the previous hop instead of its own measurement", () => {
    const hops = [{ timeMs: 133 }, { timeMs: 10_620 }, { timeMs: 10_674, tookMs: 33 }];
    assert.deepEqual(formatHopTimes(hops), ['', '+10.5 s', '+54 ms']);
  });

  it("show a recipient's first hop as the time since the log accepted the message", () => {
    assert.deepEqual(formatHopTimes([{ timeMs: 961_000 }], 1000), ['+16 min']);
  });
});
