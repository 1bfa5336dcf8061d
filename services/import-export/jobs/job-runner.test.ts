import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import type { Job, JobExit } from './contract.ts';
import { JobRunner } from './job-runner.ts';
import { LEASE_MS } from './job-table.ts';

/** One stored job whose process never finishes. */
class JobFixture {
  readonly time = new VirtualTime();
  processes = 0;
  isDatabaseDown = false;
  job: Job = {
    ...{ jobId: 'job', state: 'checking', details: { fileName: 'a.zip' } },
    file: { key: 'job', uploadId: '', sizeBytes: 1 },
    progress: { step: '', done: 0, total: 0 },
  };

  async startNode(node: number): Promise<JobRunner> {
    const update = async (change: Partial<Job>): Promise<boolean> => {
      if (this.isDatabaseDown) throw new Error('the database is down');
      this.job = { ...this.job, ...change };
      return true;
    };
    const runner = new JobRunner({
      ...{ node, clock: this.time, timers: this.time, log: NOOP_LOGGER },
      whenDue: (fire) => this.time.every(LEASE_MS, fire),
      files: { remove: async () => undefined },
      table: {
        claim: async () => (this.job.state === 'checking' ? this.job : undefined),
        renew: () => update({}),
        setAttempts: ({ details }, _, attempts) => update({ details: { ...details, attempts } }),
        move: (_, state, details) => update({ state, details }),
        sweep: async () => undefined,
      },
      startProcess: () => {
        this.processes++;
        let kill = (): void => undefined;
        const exited = new Promise<JobExit>((resolve) => {
          kill = () => resolve({ signal: 'SIGKILL', memoryFailure: '' });
        });
        return { exited, kill };
      },
    });
    runner.start();
    await this.time.settle();
    return runner;
  }
}

describe('the attempts of an import job', () => {
  it('end after three nodes have crashed', async () => {
    const fixture = new JobFixture();
    for (let node = 1; node <= 5; node++) await fixture.startNode(node);
    assert.equal(fixture.processes, 3);
    assert.match(fixture.job.details.error ?? '', /failed 3 times.*enough memory/);
  });

  it('are not used up by clean restarts', async () => {
    const fixture = new JobFixture();
    for (let i = 0; i < 5; i++) await (await fixture.startNode(1)).stop();
    assert.deepEqual([fixture.processes, fixture.job.state], [5, 'checking']);
  });

  it('are not used up by database outages', async () => {
    const fixture = new JobFixture();
    const runner = await fixture.startNode(1);
    for (let i = 0; i < 4; i++) {
      fixture.isDatabaseDown = true;
      await fixture.time.advance(LEASE_MS);
      fixture.isDatabaseDown = false;
      runner.wake();
      await fixture.time.settle();
    }
    assert.deepEqual([fixture.processes, fixture.job.state], [5, 'checking']);
  });
});
