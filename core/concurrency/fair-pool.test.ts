import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import { describe, it } from 'mocha';
import { FairPool } from './fair-pool.ts';

/** The first letter of a job's name is its owner. */
function createFixture(limits: { slots: number; slotsPerOwner?: number; waitingMax: number }) {
  const pool = new FairPool({ ...limits, createFullError: () => new Error('full') });
  const started: string[] = [];
  const failed: string[] = [];
  const running: Array<() => void> = [];
  const add = (job: string, signal?: AbortSignal): void => {
    const work = (): Promise<void> => {
      started.push(job);
      return new Promise((resolve) => void running.push(resolve));
    };
    pool.run(job.charAt(0), work, signal).catch(() => failed.push(job));
  };
  const drain = async (): Promise<void> => {
    for (const finish of running) {
      finish();
      await setImmediate();
    }
  };
  return { pool, started, failed, add, drain };
}

describe('FairPool', () => {
  it('lets owners take turns', async () => {
    const { add, drain, started } = createFixture({ slots: 1, waitingMax: 10 });
    for (const job of ['a1', 'a2', 'a3', 'a4', 'b1', 'b2', 'c1']) add(job);
    await drain();
    assert.deepEqual(started, ['a1', 'a2', 'b1', 'c1', 'a3', 'b2', 'a4']);
  });

  it('keeps slots free for other owners', async () => {
    const { add, drain, started } = createFixture({ slots: 3, slotsPerOwner: 2, waitingMax: 10 });
    for (const job of ['a1', 'a2', 'a3', 'b1']) add(job);
    assert.deepEqual(started, ['a1', 'a2', 'b1']);
    await drain();
    assert.equal(started.at(-1), 'a3');
  });

  it('rejects the owner with the most jobs when the queue is full', async () => {
    const { add, drain, started, failed } = createFixture({ slots: 1, waitingMax: 3 });
    for (const job of ['a1', 'a2', 'a3', 'a4', 'a5', 'b1']) add(job);
    await drain();
    assert.deepEqual(failed, ['a5', 'a4']);
    assert.deepEqual(started, ['a1', 'a2', 'b1', 'a3']);
  });

  it('frees the place of an aborted job at once', async () => {
    const { add, drain, started, failed } = createFixture({ slots: 1, waitingMax: 1 });
    const closed = new AbortController();
    add('a1', closed.signal);
    add('a2', closed.signal);
    closed.abort();
    add('a3');
    await drain();
    assert.deepEqual({ started, failed }, { started: ['a1', 'a3'], failed: ['a2'] });
  });

  it('frees the slot of a job that fails', async () => {
    const { pool } = createFixture({ slots: 1, waitingMax: 0 });
    await assert.rejects(
      pool.run('a', () => Promise.reject(new Error('broken'))),
      /broken/,
    );
    assert.equal(await pool.run('a', async () => 1), 1);
  });
});
