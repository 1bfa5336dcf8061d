import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { DAY, MINUTE } from '../../../core/units.ts';
import type { BackupPeers } from './create/backup-coordinator.ts';
import type { BackupOutcome } from './backup-job.ts';
import { BackupQueue } from './backup-queue.ts';
import type { BackupRequest } from './backup-runner.ts';
import { type BackupAct, BackupSchedule } from './backup-schedule.ts';
import type { BackupStore } from './store/backup-store.ts';
import type { Backup, BackupTest } from './contract.ts';

const PERIOD_MS = 60 * MINUTE;
const BLOCKED = { is: 'failed', why: 'node 1 is down', isBlocked: true } as const;

describe('the backup schedule and requests of two nodes', () => {
  let time: VirtualTime;
  let [root, layout] = ['', ''];
  let made: Backup[];
  let tested: BackupTest | undefined;
  let one: Node;
  let two: Node;

  const destination = {
    ...{ key: { name: 'key' }, label: 'place' },
    readNewest: async () => made.at(-1),
    readNewestTest: async () => tested,
  } as unknown as BackupStore;
  const peers = {
    listNodes: () => [1, 2],
    getCalls: (id: number) => (id === 1 ? one : two),
  } as unknown as BackupPeers;

  /** Both nodes store the only shard, and node 1 also has the files. */
  class Node {
    readonly schedule: BackupSchedule;
    readonly queue: BackupQueue;
    isStarted = true;
    skewMs = 0;
    workMs = 1000;
    failures: Partial<Record<BackupAct, BackupOutcome>> = {};
    running: BackupAct | undefined;
    #place = '';

    constructor(node: number) {
      const dataDir = join(root, String(node));
      mkdirSync(dataDir, { recursive: true });
      const clock = {
        nowMs: () => time.nowMs() + this.skewMs,
        monotonicMs: () => time.monotonicMs(),
      };
      const common = { clock, getLayout: () => layout };
      const config = { dataDir, backupMs: PERIOD_MS };
      this.schedule = new BackupSchedule({
        ...common,
        config,
        cluster: { epoch: 1 },
        log: NOOP_LOGGER,
      });
      this.queue = new BackupQueue({
        ...{ ...common, node, peers, timers: time, schedule: this.schedule, runner: this },
        start: (act, request) => this.#work(act, request, clock.nowMs()),
        adoptResults: () => this.schedule.adopt(destination),
      });
    }

    getStatus(): { place: string } {
      return { place: this.#place };
    }

    async getBackupStatus(): Promise<object> {
      assert.ok(this.isStarted);
      return {
        ...{ ...this.schedule.state, gaps: [], shardTimesMs: [0], storedShards: [0] },
        ...{ hasFiles: this === one, running: Boolean(this.running), due: this.queue.isClaiming },
      };
    }

    async stepBackup(): Promise<object> {
      await this.schedule.adopt(destination);
      return { result: '{}' };
    }

    request(place = ''): string {
      return this.queue.request({ act: 'make', place, isScheduledPlace: place === '' });
    }

    async #work(act: BackupAct, request: BackupRequest, timeMs: number): Promise<BackupOutcome> {
      assert.equal(one.running ?? two.running, undefined);
      this.running = act;
      await new Promise<void>((resolve) => time.after(this.workMs, resolve));
      [this.running, this.#place] = [undefined, request.place];
      if (this.failures[act]) return this.failures[act];
      const fields: Partial<Backup> = { id: `${made.length}`, key: 'key', stores: [], timeMs };
      const backup = { ...fields, layout: request.layout } as Backup;
      if (act === 'test') {
        tested = { timeMs, fault: '', conversations: 1, messages: 1, compared: 1 };
        return { is: 'tested', backup, test: tested, label: 'place' };
      }
      made.push(backup);
      return { is: 'made', backup, label: 'place' };
    }
  }

  async function runSchedule(minutes: number, nodes = [one, two]): Promise<void> {
    for (let i = 0; i < minutes; i++)
      await Promise.all([...nodes.map(({ queue }) => queue.runIfDue()), time.advance(MINUTE)]);
  }

  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'parley-backup-queue-'));
    [time, layout, made, tested] = [new VirtualTime(), 'first', [], undefined];
    [one, two] = [new Node(1), new Node(2)];
  });
  afterEach(() => rmSync(root, { recursive: true }));

  it('repeat a failed test once a complete backup follows an incomplete backup', async () => {
    const fields: Partial<Backup> = { id: 'incomplete', gaps: ['files are missing'] };
    const result = { backup: fields as Backup, label: 'place' };
    const test = {
      timeMs: 1,
      fault: 'files are missing',
      conversations: 0,
      messages: 0,
      compared: 0,
    };
    one.skewMs = DAY;
    one.failures = { make: { is: 'made', ...result }, test: { is: 'tested', ...result, test } };
    await runSchedule(3, [one]);
    assert.equal(one.schedule.state.test, test);
    one.failures = {};
    one.request();
    await runSchedule(3, [one]);
    assert.equal(one.schedule.hasProblem, false);
  });

  it('wait for a node that the backup needs, but not forever', async () => {
    one.isStarted = false;
    await runSchedule(5, [two]);
    assert.deepEqual([made.length, two.schedule.hasProblem], [0, false]);
    await runSchedule(1, [two]);
    assert.equal(made.length, 1);
  });

  for (const act of ['make', 'test'] as const)
    it(`report that they cannot ${act} a backup only if that lasts, and try again`, async () => {
      one.failures = { [act]: BLOCKED };
      await runSchedule(5, [one]);
      assert.equal(one.schedule.hasProblem, false);
      await runSchedule(4, [one]);
      assert.equal(one.schedule.hasProblem, true);
      one.failures = {};
      await runSchedule(10, [one]);
      assert.equal(one.schedule.hasProblem, false);
    });

  for (const act of ['make', 'test'] as const)
    it(`stop trying to ${act} a backup after three crashes, but not after clean restarts`, async () => {
      const restartDuringWork = async (isClean: boolean): Promise<void> => {
        one.workMs = DAY;
        void one.queue.runIfDue();
        await time.advance(1000);
        assert.equal(one.running, act);
        if (isClean) one.queue.stop();
        one = new Node(1);
        one.schedule.countCrash();
      };
      if (act === 'test') await runSchedule(1, [one]);
      for (const isClean of [true, true, true, false, true, false])
        await restartDuringWork(isClean);
      for (const waitMinutes of [10, 20]) {
        await restartDuringWork(false);
        await time.advance((waitMinutes - 1) * MINUTE);
        assert.deepEqual([one.schedule.due, one.schedule.hasProblem], [undefined, true]);
        await time.advance(MINUTE);
      }
      await runSchedule(1, [one]);
      assert.deepEqual([one.schedule.hasProblem, one.schedule.state.crashes[act]], [false, 0]);
    });

  it('keep a failure until a later success, also by a node whose clock is behind', async () => {
    await runSchedule(3);
    one.failures = { make: { is: 'failed', why: 'the disk is full' } };
    one.request();
    await runSchedule(3);
    assert.equal(one.schedule.state.fault, 'the disk is full');
    two.skewMs = -DAY;
    two.request();
    await time.advance(MINUTE);
    assert.equal(one.schedule.state.fault, '');
  });

  it('make one backup when a rebalance has settled, also across a restart', async () => {
    for (layout of ['first', '', 'second', 'second']) {
      await runSchedule(4);
      [one, two] = [new Node(1), new Node(2)];
    }
    assert.deepEqual(
      made.map((backup) => backup.layout),
      ['first', 'second'],
    );
  });

  it('make a backup as soon as the clocks are set back, and then keep the period', async () => {
    await runSchedule(3);
    time.wallOffsetMs = -30 * MINUTE;
    await runSchedule(1);
    assert.equal(made.length, 2);
    await runSchedule(65);
    assert.equal(made.length, 3);
  });

  it('make at most one backup per node and period if the clocks differ', async () => {
    two.skewMs = 2 * DAY;
    await runSchedule(170);
    assert.ok(made.length >= 3 && made.length <= 6, `${made.length} backups`);
  });

  it('run requests one after another, each with its own result', async () => {
    const scheduled = one.queue.runIfDue();
    await time.settle();
    const [a, b, c] = [one.request('a'), one.request('b'), two.request('c')];
    const read = (): object[] => [one.queue.getWork(a), one.queue.getWork(b), two.queue.getWork(c)];
    await time.settle();
    for (const work of read()) assert.deepEqual(work, { running: true, waiting: true });
    await Promise.all([scheduled, time.advance(MINUTE)]);
    assert.deepEqual(read(), [{ place: 'a' }, { place: 'b' }, { place: 'c' }]);
  });

  it('limit the number of requests and their wait, without recording a failure', async () => {
    one.workMs = DAY;
    const ids = Array.from({ length: 8 }, () => one.request());
    assert.throws(() => one.request(), /8 backups/);
    await time.settle();
    time.skip(PERIOD_MS);
    await time.settle();
    assert.match(one.queue.getWork(ids[7] ?? '').fault ?? '', /after 60 minutes/);
    assert.equal(one.schedule.hasProblem, false);
  });
});
