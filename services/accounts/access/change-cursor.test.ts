import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { ChangeCursor } from './change-cursor.ts';

/** Polls once per second while the database reports these horizons. Returns the horizon that each poll received. */
async function runPolls(horizons: readonly number[], failAt = -1): Promise<unknown[]> {
  const clock = new VirtualTime();
  const received: unknown[] = [];
  const readHorizon = (): Promise<number> => Promise.resolve(horizons[received.length] ?? NaN);
  const cursor = new ChangeCursor({ readHorizon, clock });
  for (const i of horizons.keys()) {
    const polling = cursor.advance((horizon) => {
      received.push(horizon);
      return i === failAt ? Promise.reject(new Error('unavailable')) : Promise.resolve();
    });
    await (i === failAt ? assert.rejects(polling, /unavailable/) : polling);
    await clock.advance(1000);
  }
  return received;
}

describe('a change cursor', () => {
  it('continues from the horizon before the previous poll', async () => {
    assert.deepEqual(await runPolls([5, 7, 7, 9]), [undefined, 5, 7, 7]);
  });

  it('skips nothing after a failed poll', async () => {
    assert.deepEqual(await runPolls([5, 7, 8, 9], 1), [undefined, 5, undefined, 8]);
  });

  it('skips nothing after a failover lowers the horizon', async () => {
    assert.deepEqual(await runPolls([9, 6, 7]), [undefined, undefined, 6]);
  });

  it('skips nothing twice a minute', async () => {
    const received = await runPolls(Array.from({ length: 60 }, (_, i) => i));
    assert.equal(received.filter((horizon) => horizon === undefined).length, 2);
  });
});
