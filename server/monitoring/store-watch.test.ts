import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'mocha';
import { TestCluster } from '../../broker/runtime/testing/test-cluster.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { StoreWatch, type WatchedShard } from './store-watch.ts';
import { CUT_OFF } from '../../cluster/links/cut-off.ts';

function createShards(...shards: readonly Partial<WatchedShard>[]): readonly WatchedShard[] {
  return shards.map((more, shard) => ({
    shard,
    leader: 0,
    isAbsent: false,
    engineState: 'own',
    ...more,
  }));
}

describe('the readiness of a broker', () => {
  let time: VirtualTime;
  let report: () => readonly WatchedShard[];
  let isDiskLow: boolean;
  let sent: (readonly string[])[];

  beforeEach(() => {
    [time, isDiskLow, sent] = [new VirtualTime(), false, []];
    report = () => createShards({ leader: 1 }, { leader: 2 });
  });

  async function startWatch(isClustered = true): Promise<StoreWatch> {
    const watch = new StoreWatch({
      isClustered,
      timers: time,
      store: { isDiskLow: async () => isDiskLow, report: async () => ({ shards: report() }) },
      gateway: () => ({ setStoreWarnings: async (warnings) => void sent.push(warnings) }),
    });
    await watch.start();
    return watch;
  }

  it('follows the quorum of a real store, as a leader and as a follower', async () => {
    const cluster = await TestCluster.create(3, { limits: { shards: 2 } });
    cluster.times.push(time);
    report = () => cluster.node(1).store.report().shards;
    await cluster.until(() => report().every(({ leader }) => leader !== 0));
    assert.deepEqual(new Set(report().map(({ leader }) => leader === 1)), new Set([true, false]));
    const watch = await startWatch();
    assert.deepEqual(watch.notReady, []);
    const reconnect = cluster.isolate(1);
    await cluster.until(() => watch.notReady.includes(CUT_OFF));
    reconnect();
    await cluster.until(() => watch.notReady.length === 0 && watch.warnings.length === 0);
  });

  it('allows three seconds for elections, but none at startup', async () => {
    const watch = await startWatch();
    report = () => createShards({}, {});
    await time.advance(3000);
    assert.deepEqual(watch.notReady, []);
    await time.advance(1000);
    assert.deepEqual(watch.notReady, [CUT_OFF]);
    assert.deepEqual((await startWatch()).notReady, [CUT_OFF]);
  });

  it('only warns while some of its shards have a leader', async () => {
    report = () => createShards({ leader: 1 }, {}, { isAbsent: true });
    const watch = await startWatch();
    await time.advance(5000);
    assert.deepEqual(watch.notReady, []);
    assert.deepEqual(sent, [[`no leader for 1 of this node's 2 shards: run "parley doctor"`]]);
  });

  it('uses the leaders of other nodes’ shards only if it stores none itself', async () => {
    report = () => createShards({}, { leader: 2, isAbsent: true });
    assert.deepEqual((await startWatch()).notReady, [CUT_OFF]);
    report = () => createShards({ isAbsent: true }, { leader: 2, isAbsent: true });
    assert.deepEqual((await startWatch()).notReady, []);
  });

  it('is unaffected by a log engine outage', async () => {
    report = () => createShards({ engineState: 'away' });
    assert.deepEqual((await startWatch()).notReady, []);
  });

  it('reports only the disk on a standalone server, and clears the warning', async () => {
    [report, isDiskLow] = [() => createShards({}), true];
    const watch = await startWatch(false);
    assert.deepEqual(watch.notReady, []);
    isDiskLow = false;
    await time.advance(2000);
    assert.deepEqual(sent, [['the disk is nearly full: sends are rejected'], []]);
  });
});
