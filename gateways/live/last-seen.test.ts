import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { newRawId } from '../../core/ids.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { LastSeen, SEEN_BATCH_MS } from './last-seen.ts';
import type { LastSeenUpdate } from '../../api/routines/ports.ts';
import { createCaller } from '../testing/scripted-protocol.ts';

function createFixture(isDown = false): {
  time: VirtualTime;
  notified: (readonly LastSeenUpdate[])[];
  seen: LastSeen;
} {
  const time = new VirtualTime();
  const notified: (readonly LastSeenUpdate[])[] = [];
  const recordSeen = (some: readonly LastSeenUpdate[]): Promise<void> => {
    notified.push(some);
    return isDown ? Promise.reject(new TypeError('away')) : Promise.resolve();
  };
  const seen = new LastSeen({
    identity: { recordSeen },
    clock: time,
    timers: time,
    log: NOOP_LOGGER,
  });
  return { time, notified, seen };
}

describe('last seen (R051)', () => {
  const ann = createCaller(newRawId(1));
  const bob = { ...createCaller(newRawId(2)), deviceId: 'dev_bob' };

  it('is reported in batches, with the latest time for each device', () => {
    const { time, notified, seen } = createFixture();
    seen.touch(ann);
    time.advanceSync(SEEN_BATCH_MS / 2);
    seen.left(ann);
    seen.touch(bob);
    assert.equal(notified.length, 0);
    time.advanceSync(SEEN_BATCH_MS);
    assert.equal(notified.length, 1);
    const [batch] = notified;
    assert.deepEqual(
      batch?.map(({ deviceId }) => deviceId),
      [ann.deviceId, bob.deviceId],
    );
    assert.equal(batch?.[0]?.timeMs, batch?.[1]?.timeMs);
  });

  it('is reported at most once a minute per device, except on disconnect', () => {
    const { time, notified, seen } = createFixture();
    for (let second = 0; second < 59; second++) {
      seen.touch(ann);
      time.advanceSync(1000);
    }
    assert.equal(notified.length, 1);
    seen.left(ann);
    time.advanceSync(SEEN_BATCH_MS);
    assert.equal(notified.length, 2);
    time.advanceSync(60_000);
    seen.touch(ann);
    time.advanceSync(SEEN_BATCH_MS);
    assert.equal(notified.length, 3);
  });

  it('is reported immediately for connected users when a gateway stops', async () => {
    const { time, notified, seen } = createFixture();
    seen.left(ann);
    await seen.flush();
    assert.deepEqual(
      notified.map((batch) => batch.map(({ deviceId }) => deviceId)),
      [[ann.deviceId]],
    );
    time.advanceSync(SEEN_BATCH_MS);
    assert.equal(notified.length, 1);
    await createFixture(true).seen.flush();
  });

  it('is dropped if it cannot be reported, and the next update is still reported', async () => {
    const { time, notified, seen } = createFixture(true);
    seen.touch(ann);
    time.advanceSync(SEEN_BATCH_MS);
    await Promise.resolve();
    seen.left(ann);
    time.advanceSync(SEEN_BATCH_MS);
    assert.equal(notified.length, 2);
  });
});
