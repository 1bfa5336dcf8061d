import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { allocateTable, SharedTable } from '../../core/collections/shared-table.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { MIB } from '../../core/units.ts';
import type { SharedCounts } from '../routines/ports.ts';
import { allocateNodeLimits, openNodeLimits, type NodeLimits } from './node-limits.ts';
import { RateLimits } from './rate-limits.ts';
import { WorkBudget } from './work-budget.ts';

const RANDOM = { bytes: randomBytes };
const LIMITS = { rateLimits: 'on', requestRate: 3, frameRate: 200, frameBurst: 0 } as const;

function createThreads<T>(create: (node: NodeLimits) => T): [T, T] {
  const memory = allocateNodeLimits(RANDOM);
  return [create(openNodeLimits(memory)), create(openNodeLimits(memory))];
}

describe('limits that gateway threads share', () => {
  const time = new VirtualTime();
  const createRates = (counts?: SharedCounts): [RateLimits, RateLimits] =>
    createThreads((node) => new RateLimits(LIMITS, time, counts, node));

  it('give a caller one window, which ends on all threads at once', () => {
    const [{ requests: a }, { requests: b }] = createRates();
    a.take('ana', 0, 2);
    assert.deepEqual(b.take('ana', 50_000), { isGranted: true, remaining: 0, resetMs: 10_000 });
    assert.equal(a.take('ana', 59_999).isGranted, false);
    assert.equal(a.take('bob', 59_999).remaining, 2);
    assert.equal(b.take('ana', 60_000).remaining, 2);
    assert.equal(a.take('ana', 60_001).remaining, 1);
  });

  it('report each request to Redis once, and pass on the total of other nodes', () => {
    let total = 1;
    const [a, b] = createRates({
      isUp: true,
      add: (counts, done) =>
        done(counts.map(({ count, restMs }) => ({ count: (total += count), restMs }))),
    });
    const granted = [a, a, b].map((one) => one.requests.take('ana', time.monotonicMs()).isGranted);
    assert.deepEqual([granted, total], [[true, true, false], 3]);
  });

  it('accept a token that another thread has verified, while its address is over the limit', async () => {
    const [{ tokens: a }, { tokens: b }] = createRates();
    const attempt = (token: string) => ({ token, address: 'proxy' });
    const reject = () => Promise.reject(new ParleyError('TOKEN_INVALID', 'unknown'));
    await a.verify(attempt('pst_good'), () => Promise.resolve());
    for (const token of ['pst_1', 'pst_2', 'pst_3'])
      await assert.rejects(a.verify(attempt(token), reject), { reason: 'TOKEN_INVALID' });
    await assert.rejects(b.verify(attempt('pst_4'), reject), { reason: 'RATE_LIMITED' });
    assert.equal(await b.verify(attempt('pst_good'), () => Promise.resolve('ok')), 'ok');
  });

  it('throttle an account that has spent its work budget on another thread', () => {
    const [a, b] = createThreads((node) => new WorkBudget(LIMITS, time, time, node.work));
    a.charge('ana', 17 * MIB);
    for (const account of ['ana', 'bob']) b.charge(account, 1);
    assert.deepEqual([b.isThrottled('ana'), b.isThrottled('bob')], [true, false]);
  });

  it('evict the earliest row of a full bucket, but not for a read', () => {
    const table = new SharedTable(allocateTable(8, RANDOM));
    const counts = [5, 1, 2, 3, 4, 6, 7, 8, 9];
    for (const count of counts) table.add(`key ${count}`, count);
    assert.deepEqual(
      counts.map((count) => table.add(`key ${count}`, 0)),
      [5, 0, 2, 3, 4, 6, 7, 8, 9],
    );
  });

  it('lose no update on real threads, which read the same monotonic clock', async () => {
    const memory = allocateTable(8, RANDOM);
    const url = new URL('../../core/collections/shared-table.ts', import.meta.url).href;
    const source = `
      const { parentPort, workerData } = require('node:worker_threads');
      parentPort.postMessage(performance.now());
      import(workerData.url).then(({ SharedTable }) => {
        const table = new SharedTable(workerData.memory);
        for (let i = 0; i < 500_000; i++) table.add('key', 1);
      });`;
    const run = async (): Promise<void> => {
      const beforeMs = performance.now();
      const worker = new Worker(source, { eval: true, workerData: { url, memory } });
      const [message] = await Promise.all([once(worker, 'message'), once(worker, 'exit')]);
      assert.ok(Number(message[0]) >= beforeMs && Number(message[0]) <= performance.now());
    };
    await Promise.all([run(), run(), run()]);
    assert.equal(new SharedTable(memory).add('key', 0), 1_500_000);
  });
});
