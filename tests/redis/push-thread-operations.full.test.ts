// @requires redis
// @no-rerun
// @covers services/push/push-runtime server/threads/push- server/workers/push-
/** Operates real nodes that each have two push threads, with unread counts in Redis. The tests build on each other. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { fetchMetric } from '../harness/metrics-page.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { query } from '../migration/external-postgres.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { PUSH_TRAFFIC_ENV, PushTraffic } from '../system/push/push-traffic.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { RollingCluster } from '../upgrade/rolling-cluster.ts';
import { CURRENT_VERSION } from '../upgrade/versions.ts';
import { RedisUnderTest } from './redis-under-test.ts';

/** The nightly run sets this variable. */
const IS_CLUSTER = process.env['PUSH_THREAD_CLUSTER'] === '1';
const WAIT = { timeoutMs: 60_000, intervalMs: 250 };
/** Every push thread blocks while the file `block` exists, and throws while `crash` exists. */
const FAULT_HOOK = `
const { existsSync } = require('node:fs');
if (require('node:worker_threads').workerData?.name?.startsWith('push-'))
  setInterval(() => {
    while (existsSync(__dirname + '/block'))
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
    if (existsSync(__dirname + '/crash')) throw new RangeError('private text');
  }, 50);`;

describe('push threads with Redis', () => {
  const faults = mkdtempSync(join(tmpdir(), 'parley-faults-'));
  const redis = new RedisUnderTest();
  const cluster = new RollingCluster();
  const traffic = new PushTraffic(cluster);
  let node: ServerUnderTest;

  const countRows = async (from: string): Promise<number> =>
    (await query(cluster.postgresUrl, `select from ${from}`)).length;
  const runDoctor = async (): Promise<string> =>
    (await new BackupRunner(node).run(['doctor', '--json'])).out;
  async function run(...args: string[]): Promise<void> {
    const { code, output } = await new BackupRunner(node).run(args);
    assert.equal(code, 0, output);
  }
  async function waitForShards(count: number, threads: 'main' | 'push'): Promise<void> {
    const held = `parley_consumers.positions where consumer = 'push' and held_until > now()
      and (holder like '% push-_') = ${threads === 'push'}`;
    await waitFor(
      async () => (await countRows(held)) === count,
      `${count} shards on ${threads} threads`,
      WAIT,
    );
  }

  before(async () => {
    writeFileSync(join(faults, 'hook.cjs'), FAULT_HOOK);
    await redis.start();
    const env = {
      ...PUSH_TRAFFIC_ENV,
      ...(!IS_CLUSTER && { PARLEY_CLUSTER_NODES: '' }),
      NODE_OPTIONS: `--require ${join(faults, 'hook.cjs')}`,
      PARLEY_SHARDS: '4',
      PARLEY_PUSH_THREADS: '2',
      PARLEY_PUSH_REDIS_URL: `redis://${redis.address}`,
    };
    await cluster.start(CURRENT_VERSION, env, IS_CLUSTER ? [1, 2, 3] : [1]);
    node = cluster.nodes[0] ?? assert.fail();
    await traffic.start(300);
    await waitForShards(4, 'push');
    const settled = `parley_push.store where is_settled and name <> 'postgres'`;
    await waitFor(async () => (await countRows(settled)) === 1, 'the switch to Redis', WAIT);
  });
  after(async () => {
    await traffic.close();
    await cluster.remove();
    await redis.remove();
    rmSync(faults, { recursive: true });
  });

  it('lose no notification or count in a shard split', async () => {
    await run('shard', 'split', '--to', '8', '--yes');
    await waitForShards(8, 'push');
    await traffic.checkBadgesInPause();
    assert.doesNotMatch(await runDoctor(), /push thread|notifications/);
  });

  it('leave only a tombstone of an erased user', async () => {
    const reader = await traffic.createReader('erased');
    await traffic.waitForPushes(await traffic.send([reader], 4));
    const key = redis.runCli('KEYS', `*${toUuid('usr', reader.userId)}`).trim();
    const isErased = (): boolean => redis.runCli('HKEYS', key).trim() === 'erased';
    assert.ok(Number(redis.runCli('HLEN', key)) >= 4);
    await run('user', 'erase', reader.userId, '--yes');
    await waitFor(isErased, 'the erasure', WAIT);
    await traffic.waitForProgress();
    assert.ok(isErased());
  });

  if (IS_CLUSTER) {
    it('lose no notification or count in a drain', async () => {
      const { url } = cluster.nodes[2] ?? assert.fail();
      await run('node', 'drain', '3');
      await waitFor(
        async () => (await fetchMetric(url, 'parley_store_shards_led')) === 0,
        'the drain',
        WAIT,
      );
      await traffic.checkBadgesInPause();
      await run('node', 'undrain', '3');
    });

    it('leave their work to the main thread only while they are blocked', async () => {
      writeFileSync(join(faults, 'block'), '');
      await waitForShards(8, 'main');
      await traffic.waitForProgress();
      rmSync(join(faults, 'block'));
      await waitForShards(8, 'push');
    });
  }

  it('leave their work to the main thread in a crash loop, and doctor reports it', async () => {
    writeFileSync(join(faults, 'crash'), '');
    await waitForShards(8, 'main');
    await waitFor(
      async () => (await fetchMetric(node.url, 'parley_push_threads_failed')) === 2,
      'two failed threads',
      WAIT,
    );
    assert.match(await runDoctor(), /has turned off a push thread/);
    assert.match(node.log, /RangeError.*a push thread keeps crashing/);
    assert.doesNotMatch(node.log, /private text/);
    await traffic.stop();
    await traffic.checkBadges();
    await traffic.readAll();
  });
});
