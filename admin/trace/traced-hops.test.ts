import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { encodeId, newRawId } from '../../core/ids.ts';
import { describeMissingTimes, traceRecipient } from './traced-hops.ts';

const USER = newRawId(1);
const MESSAGE = { sequence: 3, timeMs: 1000 };
const RECEIPT = {
  userId: encodeId('usr', USER),
  deliveredThrough: 9,
  readThrough: 9,
  deliveredTimeMs: 90_000,
  readTimeMs: 80_000,
  messageDeliveredTimeMs: 1100,
  messageReadTimeMs: 5000,
};

describe('the trace of a recipient', () => {
  it('takes the first delivery time from the log, and labels later devices', () => {
    assert.deepEqual(trace(0, [1050, 7000]), [
      'acknowledged 1100',
      'read 5000',
      'acknowledged 7000 another device',
    ]);
  });

  it('ignores the acknowledgment of a later message after a restart', () => {
    assert.deepEqual(trace(60_000, [90_000]), ['delivered 1100', 'read 5000']);
  });

  it('reports missing times as unknown', () => {
    const old = { ...RECEIPT, messageDeliveredTimeMs: 0, messageReadTimeMs: 0 };
    assert.deepEqual(trace(60_000, [90_000], old), []);
    assert.equal(describeMissingTimes([old], MESSAGE.sequence).length, 1);
    assert.deepEqual(describeMissingTimes([RECEIPT], MESSAGE.sequence), []);
  });
});

function trace(sinceTimeMs: number, ackTimes: readonly number[], receipt = RECEIPT): string[] {
  const hops = ackTimes.map((timeMs, i) => ({
    kind: 'acknowledged',
    timeMs,
    tookMs: 0,
    count: 1,
    user: USER,
    device: new Uint8Array(16).fill(i),
  }));
  const nodes = [{ node: 1, answer: { sinceTimeMs, hops, slow: [] } }];
  return traceRecipient(receipt, MESSAGE, { nodes, pushed: [] }).hops.map(
    ({ what, timeMs, text }) => `${what} ${timeMs} ${text}`.trim(),
  );
}
