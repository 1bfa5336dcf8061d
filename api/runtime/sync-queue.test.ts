import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { SyncQueue } from './sync-queue.ts';

function startStorm(clients: number) {
  const time = new VirtualTime();
  const queue = new SyncQueue({ clock: time, timers: time, limits: { roundTripMs: 0 } });
  const started: number[] = [];
  const running: (() => void)[] = [];
  for (let client = 0; client < clients; client++)
    queue.add((endTurn) => {
      started.push(client);
      running.push(endTurn);
    }, assert.ifError);
  return { time, queue, started, running };
}

describe('SyncQueue', () => {
  it('starts a lone resume immediately', () => {
    assert.deepEqual(startStorm(1).started, [0]);
  });

  it('admits a storm in order, in smaller batches once users send', async () => {
    const { time, queue, started, running } = startStorm(600);
    const batches: number[] = [];
    for (let round = 0; round < 4; round++) {
      if (round === 2) queue.onSend();
      await time.advance(100);
      batches.push(running.length);
      for (const endTurn of running.splice(0)) endTurn();
    }
    assert.deepEqual(batches, [256, 256, 64, 24]);
    assert.deepEqual(started, [...started.keys()]);
  });

  it('does not let stalled resumes block the others', async () => {
    const { time, started } = startStorm(300);
    await time.advance(1100);
    assert.equal(started.length, 300);
  });
});
