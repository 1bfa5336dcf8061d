import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { GIB } from '../../core/units.ts';
import { countPushThreads } from '../../platform/config/push-thread-count.ts';
import { PushLoad } from './push-threads.ts';

describe('automatic push threads', () => {
  it('start under sustained load, and not after a burst', () => {
    const load = new PushLoad();
    const counts = [0, 5000, 9000, 9100, 9300, 9500, 9700, 9700];
    assert.deepEqual(
      counts.filter((count, i) => load.hasBeenHigh(count, 2000 * i)),
      [9700, 9700],
    );
  });

  it('need spare cores and memory', () => {
    const config = {
      pushThreads: 'auto',
      memoryBytes: GIB / 2,
      roles: [],
      clusterNodes: [],
    } as const;
    const count = (cores: number, gib: number): number =>
      countPushThreads(config, { platform: 'linux', cores, memoryBytes: gib * GIB });
    assert.deepEqual(
      [count(1, 16), count(8, 1), count(2, 2), count(8, 16), count(64, 2)],
      [0, 0, 1, 3, 2],
    );
  });
});
