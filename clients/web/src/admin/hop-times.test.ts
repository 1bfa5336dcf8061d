import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { stepsOf } from './hop-times.ts';

describe('the times of a trace', () => {
  it('each hop has the time since the one before, not what it measured itself', () => {
    const hops = [{ timeMs: 133 }, { timeMs: 10_620 }, { timeMs: 10_674, tookMs: 33 }];
    assert.deepEqual(stepsOf(hops), ['', '+10.5 s', '+54 ms']);
  });

  it('the first of a recipient has the time since the log took the message', () => {
    assert.deepEqual(stepsOf([{ timeMs: 961_000 }], 1000), ['+16 min']);
  });
});
