import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ParleyError } from '../../../core/errors.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { BackgroundThrottle } from './background-throttle.ts';

/** Creates a node that has been handling sends at the given rate for one second. */
async function createNode(rowsPerSecond: number, cores = 2, idleShare = 0.5) {
  const time = new VirtualTime();
  const store = { rowsPerSecond, rows: 0, isAway: false };
  time.every(50, () => (store.rows += store.rowsPerSecond / 20));
  const getRowCount = (): Promise<number> =>
    store.isAway
      ? Promise.reject(new ParleyError('BACKEND_UNAVAILABLE', 'the store is starting'))
      : Promise.resolve(store.rows);
  const getCpuTimes = () => ({
    idleMs: time.monotonicMs() * idleShare,
    totalMs: time.monotonicMs(),
  });
  const way = new BackgroundThrottle({
    getRowCount,
    getCpuTimes,
    cores,
    clock: time,
    timers: time,
  });
  await way.pause(0);
  await time.advance(1_000);
  /** Measures the pause after a step. */
  const restMs = async (workedMs: number): Promise<number> => {
    const beganMs = time.monotonicMs();
    const ended = way.pause(workedMs).then(() => time.monotonicMs() - beganMs);
    await time.advance(31_000);
    return ended;
  };
  return { time, store, way, restMs };
}

describe('background work throttling', () => {
  it('does not pause at up to 2,000 sends per second per core, however long the steps take', async () => {
    assert.equal(await (await createNode(4_000)).restMs(60_000), 0);
    assert.equal(await (await createNode(16_000, 8)).restMs(60_000), 0);
  });

  it('reduces the share of time as sends increase, but never below one fortieth', async () => {
    assert.equal(await (await createNode(5_500)).restMs(100), 100);
    assert.equal(await (await createNode(7_000)).restMs(100), 3_900);
    const full = await createNode(100_000);
    assert.equal(await full.restMs(100), 3_900);
    assert.equal(full.way.restedMs, 3_900);
  });

  it('starts at a third of the rate if the CPU is saturated', async () => {
    for (const [rate, idleShare, expected] of [
      [3_000, 0.05, 3_900],
      [3_000, 0.3, 0],
      [1_000, 0, 0],
    ] as const) {
      const { restMs } = await createNode(rate, 2, idleShare);
      await restMs(0);
      assert.equal(await restMs(100), expected);
    }
  });

  it('resumes within half a minute', async () => {
    assert.equal(await (await createNode(10_000)).restMs(5_000), 30_000);
  });

  it('resumes full speed as soon as the sends stop', async () => {
    const { time, store, restMs } = await createNode(10_000);
    time.after(1_000, () => (store.rowsPerSecond = 0));
    assert.equal(await restMs(100), 1_250);
    assert.equal(await restMs(100), 0);
  });

  it('does not block on an unresponsive store or after a stop', async () => {
    const unavailable = await createNode(10_000);
    unavailable.store.isAway = true;
    assert.equal(await unavailable.restMs(100), 0);
    const { time, way, restMs } = await createNode(10_000);
    time.after(600, () => way.stop());
    assert.equal(await restMs(100), 750);
  });
});
