import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { EpochFence } from './epoch-fence.ts';

describe('the epoch fence', () => {
  let time: VirtualTime;
  let recorded: number;
  let database: 'up' | 'down' | 'frozen';
  let reads: number;
  let exits: number;
  let logged: string[];

  beforeEach(() => {
    [time, recorded, database, reads, exits, logged] = [new VirtualTime(), 0, 'up', 0, 0, []];
  });

  function createFence({ isRecovered = false, isBroker = true } = {}): EpochFence {
    const record = (message: string): void => void logged.push(message);
    return new EpochFence({
      cluster: { clusterId: Uint8Array.of(0xab), epoch: 5, isRecovered },
      isBroker,
      epochs: {
        read: async () => {
          reads++;
          if (database === 'down') throw new Error('connection refused');
          return database === 'frozen' ? new Promise(() => undefined) : recorded;
        },
        raise: async (_, epoch) => void (recorded = Math.max(recorded, epoch)),
        stop: () => Promise.resolve(),
      },
      timers: time,
      log: { ...NOOP_LOGGER, warn: record, error: record },
      shutDown: () => {
        exits++;
      },
    });
  }

  it('stops an outdated broker before it starts, with the reason and the way back', async () => {
    recorded = 6;
    await createFence().start();
    assert.equal(exits, 1);
    assert.match(logged.join(), /recovered without this node.*start it empty.*cluster_id = 'ab'/);
  });

  it('stops a running gateway within two seconds of a recovery, once', async () => {
    await createFence({ isBroker: false }).start();
    await time.advance(10_000);
    assert.deepEqual([exits, recorded], [0, 0]);
    recorded = 6;
    await time.advance(2000);
    assert.equal(exits, 1);
    assert.match(logged.join(), /stop the old brokers, and restart this node/);
    await time.advance(10_000);
    assert.equal(exits, 1);
  });

  it('records the epoch of a recovered node, and again after the database is restored', async () => {
    await createFence({ isRecovered: true }).start();
    assert.equal(recorded, 5);
    recorded = 3;
    await time.advance(10_000);
    assert.deepEqual([exits, recorded], [0, 5]);
  });

  it('keeps the node running during a database outage, warns once, and applies afterwards', async () => {
    [database, recorded] = ['down', 6];
    await createFence().start();
    await time.advance(60_000);
    assert.deepEqual([exits, logged.length], [0, 1]);
    database = 'up';
    await time.advance(2000);
    assert.equal(exits, 1);
  });

  it('delays startup by three seconds at most if the database is frozen', async () => {
    database = 'frozen';
    const started = createFence().start();
    await time.advance(3000);
    await started;
    assert.equal(exits, 0);
  });

  it('ignores a check in progress and stops polling when the node stops', async () => {
    recorded = 6;
    const fence = createFence();
    const started = fence.start();
    fence.stop();
    await started;
    await time.advance(10_000);
    assert.deepEqual([exits, reads], [0, 1]);
  });
});
