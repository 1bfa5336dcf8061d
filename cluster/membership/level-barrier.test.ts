import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { REAL_TIMERS } from '../../platform/system/real-time.ts';
import { waitForMinimumLevel, type LevelBarrierOptions } from './level-barrier.ts';

const ROUNDS_MAX = 200;

/** Runs the barrier on a node of a cluster with brokers 2 and 3 and gateway 4. Time passes without waiting. */
function runBarrier(options: Partial<LevelBarrierOptions>): Promise<void> {
  let [nowMs, rounds] = [0, 0];
  return waitForMinimumLevel({
    hasOldData: false,
    countShards: () => 2,
    readLocalLevels: async () => [],
    confirmShard: async () => undefined,
    listOtherNodes: () => [2, 3, 4],
    isBroker: (node) => node < 4,
    fetchNodeLevel: async () => 12,
    onWaiting: async (reason) => assert.fail(reason),
    isStopping: () => ++rounds > ROUNDS_MAX,
    clock: { monotonicMs: () => (nowMs += 500) },
    timers: { ...REAL_TIMERS, after: (_, fire) => REAL_TIMERS.after(0, fire) },
    log: NOOP_LOGGER,
    ...options,
  });
}

const reject = (): Promise<never> => Promise.reject(new ParleyError('SHARD_UNAVAILABLE', 'down'));

describe('the level barrier', () => {
  it('passes without any other node if the local replicas have the level', async () => {
    let calls = 0;
    const call = (): Promise<never> => {
      calls++;
      return reject();
    };
    await runBarrier({
      readLocalLevels: async () => [12, 13],
      confirmShard: call,
      fetchNodeLevel: call,
    });
    assert.equal(calls, 0);
  });

  it('waits for a shard below the level, and names the brokers that it needs', async () => {
    const reasons: string[] = [];
    await runBarrier({
      readLocalLevels: async () => [12, 11],
      confirmShard: async () => (reasons.length > 0 ? undefined : reject()),
      fetchNodeLevel: async (node) => (node === 2 && reasons.length === 0 ? 11 : reject()),
      onWaiting: async (reason) => void reasons.push(reason),
    });
    assert.deepEqual(reasons, [
      'waiting for shard 1 to confirm feature level 12: stop node 2 and start this version there, and start broker 3',
    ]);
  });

  it('waits for an old gateway to stop, because it shares the accounts database', async () => {
    const reasons: string[] = [];
    await runBarrier({
      hasOldData: true,
      fetchNodeLevel: async (node) => (node === 4 && reasons.length === 0 ? 11 : reject()),
      onWaiting: async (reason) => void reasons.push(reason),
    });
    assert.match(
      reasons.join(),
      /^waiting for nodes that run a version before 0\.7\.0.* stop node 4 /,
    );
  });

  it('also checks the shards that a split adds during the wait', async () => {
    const checked = new Set<number>();
    await runBarrier({
      countShards: () => (checked.size === 0 ? 128 : 256),
      confirmShard: async (shard) => void checked.add(shard),
    });
    assert.equal(checked.size, 256);
  });

  it('ends when the node stops, although a leader never responds', async () => {
    let isStopping = false;
    const barrier = runBarrier({
      confirmShard: () => new Promise(() => undefined),
      onWaiting: async () => void (isStopping = true),
      isStopping: () => isStopping,
    });
    await assert.rejects(barrier, /stopped while it waited/);
  });
});
