import assert from 'node:assert/strict';
import { afterEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../core/monitoring/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { Job, type JobOptions, listJobMetrics, listStalls, STEP_MS_MAX } from './job.ts';
import { QueueJob } from './queue-job.ts';

describe('a job', () => {
  const name = 'testing a job';
  const time = new VirtualTime();
  let logged: string[];
  let job: Job;

  function start(run: JobOptions['run']): void {
    logged = [];
    const write = (line: string): number => logged.push(line);
    job = new Job({
      name,
      table: undefined,
      run,
      timers: time,
      log: { ...NOOP_LOGGER, info: write, warn: write },
    });
    job.start();
  }

  afterEach(() => job.stop());

  it('backs off, counts every failure, and logs only the first and the recovery', async () => {
    const startMs = time.monotonicMs();
    const turns: number[] = [];
    start(async () => {
      if (turns.push(time.monotonicMs() - startMs) < 5) throw new Error('failed');
    });
    await time.advance(5_000);
    assert.deepEqual([listStalls(0).has(name), listStalls(Infinity).has(name)], [true, false]);
    await time.advance(60_000);
    assert.deepEqual(turns, [0, 1_000, 3_000, 7_000, 11_000]);
    assert.deepEqual(logged, [`${name} is delayed; messaging is not affected`, `${name} resumed`]);
    const samples = listJobMetrics().filter(({ labels }) => labels?.['task'] === name);
    assert.deepEqual(
      samples.map(({ value }) => value),
      [4, 0],
    );
  });

  for (const [retryMsMax, delayMs] of [
    [2_000, 0],
    [60_000, 4_000],
  ] as const)
    it(`retries ${delayMs} ms after an outage if its backoff can reach ${retryMsMax} ms`, async () => {
      let [isDown, doneMs] = [true, 0];
      const run = async () => {
        if (isDown) assert.fail();
        else doneMs = time.monotonicMs();
      };
      job = new Job({
        name: 'retrying',
        table: 'users',
        retryMsMax,
        run,
        timers: time,
        log: NOOP_LOGGER,
      });
      job.start();
      await time.advance(64_000);
      const endMs = time.monotonicMs();
      isDown = false;
      job.retryAfterOutage();
      await time.settle();
      await time.advance(5_000);
      assert.equal(doneMs - endMs, delayMs);
    });

  it('reports the type and origin of an unexpected error, but not its message', async () => {
    start(async () => void Buffer.alloc(1).toString('secret\n    at /secret.ts:1:1' as 'hex'));
    await time.settle();
    assert.match(
      listStalls(0).get(name) ?? '',
      /^internal server error \(TypeError, ERR_UNKNOWN_ENCODING, job\.test\.ts:\d+\)$/,
    );
  });

  it('finds the origin in the stack trace of a bundle, which has no columns', async () => {
    const stack = `Error: secret
    at send (services/push/sender.ts:12)
    at call (/parley/node_modules/redis/index.js:3:4)`;
    start(() => Promise.reject(Object.assign(new Error('secret'), { stack })));
    await time.settle();
    assert.equal(listStalls(0).get(name), 'internal server error (Error, sender.ts:12)');
  });

  it('reports an item that keeps failing midway, until a retry gets much further', async () => {
    let failsAfterMinutes = 3;
    job = new QueueJob({
      ...{ name, table: undefined, concurrency: 1, clock: time, timers: time, log: NOOP_LOGGER },
      getQueue: () => ({
        findDue: async (skipped) => (skipped.length === 0 ? 'a' : undefined),
        claim: async () => ({ item: 0 }),
        filterPending: async (keys) => keys,
      }),
      async work(_, checkpoint) {
        for (let minute = 0; minute < failsAfterMinutes && !job.isStopped; minute++) {
          await new Promise<void>((resolve) => time.after(60_000, resolve));
          checkpoint();
        }
        throw new Error('failed');
      },
    });
    job.start();
    let reports = '';
    for (let minute = 0; minute < 25; minute++) {
      if (minute === 12) failsAfterMinutes = Infinity;
      await time.advance(60_000);
      reports += Number(listStalls(0).has(name));
    }
    await Promise.all([job.stop(), time.advance(60_000)]);
    assert.match(reports, /^0+1{10,}0+$/);
  });

  it('runs again if it was woken during a turn', async () => {
    let turns = 0;
    start(async () => {
      if (++turns === 1) job.wake();
    });
    await time.advance(60_000);
    assert.equal(turns, 2);
  });

  it('hangs only during a turn', async () => {
    const isHung = (): boolean => listStalls(0, performance.now() + STEP_MS_MAX + 1).has(name);
    start(async () => undefined);
    assert.equal(isHung(), true);
    await time.settle();
    assert.equal(isHung(), false);
  });
});
