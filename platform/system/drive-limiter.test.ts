import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { createDriveMemory, DriveLimiter } from './drive-limiter.ts';

const HUNG = { reason: 'BACKEND_UNAVAILABLE', message: 'the drive is not responding' };
const respond = async (): Promise<void> => undefined;

/** The two limiters stand for two threads. */
function createDrive() {
  const time = new VirtualTime();
  const limits = { name: 'the drive', callsMax: 2, hangMs: 10_000, memory: createDriveMemory() };
  const blocked: (() => void)[] = [];
  const block = (): Promise<void> => new Promise((resolve) => void blocked.push(resolve));
  return {
    time,
    blocked,
    block,
    one: new DriveLimiter(limits, time),
    other: new DriveLimiter(limits, time),
  };
}

describe('the limit on calls to a drive', () => {
  it('holds across threads, fails calls during a hang, and cleans up after the recovery', async () => {
    const { time, blocked, block, one, other } = createDrive();
    let [discarded, closed] = [0, 0];
    const options = {
      probe: block,
      discard: () => {
        discarded++;
      },
    };
    const calls = [one, other, one, other].map((thread) =>
      assert.rejects(thread.run(block, options), HUNG),
    );
    await time.advance(9_000);
    assert.deepEqual([blocked.length, other.isHung], [2, false]);
    await time.advance(1_000);
    await Promise.all(calls);
    await assert.rejects(other.run(block, options), HUNG);
    await assert.rejects(
      one.run(async () => closed++, { probe: block, isCleanup: true }),
      HUNG,
    );
    await time.advance(60_000);
    for (const resume of blocked.splice(0)) resume();
    await waitFor(() => one.isIdle, 'the slots to be free');
    assert.deepEqual([blocked.length, discarded, closed], [0, 2, 1]);
    await other.run(respond, options);
  });

  it('mistakes neither one slow call nor a paused process for a hang', async () => {
    const { time, blocked, block, one } = createDrive();
    const slow = one.run(block, { probe: respond });
    time.skip(60_000);
    await time.advance(48_000);
    blocked.pop()?.();
    await slow;
    assert.equal(one.isHung, false);
  });

  it('fails a call that never returns, while the drive serves others', async () => {
    const { time, block, one } = createDrive();
    const stuck = assert.rejects(one.run(block, { probe: respond }), HUNG);
    await time.advance(50_000);
    await stuck;
    await one.run(respond, { probe: respond });
  });

  it('serves another thread before the backlog of a busy thread', async () => {
    const { blocked, block, one, other } = createDrive();
    for (let i = 0; i < 20; i++) void one.run(block, { probe: respond });
    let isServed = false;
    void other.run(async () => (isServed = true), { probe: respond });
    for (const resume of blocked.splice(0)) resume();
    await waitFor(() => isServed, 'the other thread');
  });
});
