import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { GIB } from '../../core/units.ts';
import { countPushThreads } from '../../platform/config/push-thread-count.ts';
import { ConnectionCheck, PushLoad } from './push-threads.ts';

describe('automatic push threads', () => {
  it('start under sustained load, and not after a burst', () => {
    const load = new PushLoad();
    const counts = [0, 5000, 9000, 9100, 9300, 9500, 9700, 9700];
    assert.deepEqual(
      counts.filter((count, i) => load.hasBeenHigh(count, 2000 * i)),
      [9700, 9700],
    );
  });

  it('need three spare database connections each', async () => {
    const spare = [5, 6, 0];
    const countSpareConnections = async (): Promise<number> => spare.shift() ?? 0;
    const check = new ConnectionCheck(countSpareConnections, 2, NOOP_LOGGER);
    for (const minutes of [0, 9, 10, 30])
      assert.equal(await check.hasEnough(minutes * 60_000), minutes >= 10);
  });

  it('need spare cores and memory, also on a broker in a cluster', () => {
    const config = {
      pushThreads: 'auto',
      memoryBytes: GIB / 2,
      roles: ['broker'],
      clusterNodes: ['1=a:1', '2=b:1', '3=c:1'],
    } as const;
    const count = (cores: number, gib: number): number =>
      countPushThreads(config, { platform: 'linux', cores, memoryBytes: gib * GIB });
    assert.deepEqual(
      [count(1, 16), count(8, 1), count(2, 2), count(8, 16), count(64, 2)],
      [0, 0, 1, 3, 2],
    );
  });
});
