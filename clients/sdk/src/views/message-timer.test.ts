import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { applyMessageTimer } from './message-timer.ts';

describe('the message timer', () => {
  it('is added only to content that the server cannot time, unless the server would reject it', () => {
    const info = { messageTimerMs: 5_000, encrypted: true };
    const silent = { silent: true };
    assert.deepEqual(applyMessageTimer({}, info, undefined), {});
    assert.deepEqual(applyMessageTimer(silent, { ...info, encrypted: false }, undefined), silent);
    assert.equal(applyMessageTimer(silent, info, undefined).expireAfterMs, 5_000);
    assert.equal(applyMessageTimer(silent, info, new Set(['expiry'])).expireAfterMs, 5_000);
    assert.deepEqual(applyMessageTimer(silent, info, new Set()), silent);
  });
});
