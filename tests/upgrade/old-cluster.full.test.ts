// @requires git-history
// @no-rerun
// @covers cluster/membership server/node server/startup-barrier cluster/links/outdated-nodes
// @covers platform/database/migrations broker/conversation storage-engine/ services/recovery/backup
/** Starts this version on the data and backups of a 0.6.0 cluster: three brokers, and a node that only serves. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, describe, it } from 'mocha';
import pg from 'pg';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MIGRATION_LOCK } from '../../platform/database/migrate.ts';
import { getRelease, LATEST_RELEASE } from '../../tools/releases.ts';
import { BackedUpCluster, WAIT } from '../cluster/backed-up-cluster.ts';
import { HOLD, assertStartFails, runDataset } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease, type Version } from './versions.ts';

const BROKERS = [1, 2, 3];
const GATEWAY = 4;
const NODES = [...BROKERS, GATEWAY];

describe('a cluster of version 0.6.0', function () {
  this.timeout(4 * WAIT.timeoutMs);
  let cluster: BackedUpCluster;
  let released: Version;

  function createNodes(version?: Version): void {
    const lists = {
      PARLEY_CLUSTER_NODES: cluster.list(...BROKERS),
      PARLEY_CLUSTER_GATEWAYS: cluster.list(GATEWAY),
      PARLEY_LOG_LEVEL: 'info',
    };
    cluster.create(1, { ...lists, ...cluster.storage }, version);
    for (const id of [2, 3]) cluster.create(id, { ...lists, PARLEY_ROLES: 'broker' }, version);
    cluster.create(
      GATEWAY,
      { ...lists, ...cluster.storage, PARLEY_ROLES: 'gateway,worker' },
      version,
    );
  }

  function installCurrentVersion(ids: readonly number[]): void {
    for (const id of ids) cluster.node(id).command = CURRENT_VERSION;
  }

  async function waitForLog(id: number, words: RegExp): Promise<void> {
    await waitFor(() => words.test(cluster.node(id).log), `${words} on node ${id}`, WAIT);
  }

  async function assertWhole(): Promise<void> {
    await cluster.assertTexts(GATEWAY, ['before']);
    await runDataset('check', cluster.node(1).url, cluster.root);
    await cluster.send(GATEWAY, 'after');
    await cluster.assertTexts(1, ['before', 'after']);
  }

  /** Kubernetes kills a pod whose /livez responded once and then stays silent for a minute. */
  async function startWithSlowMigration(): Promise<void> {
    const { url } = cluster.node(GATEWAY);
    const readState = async (): Promise<string> => (await fetch(`${url}/readyz`)).text();
    const waitForState = (state: RegExp): Promise<unknown> =>
      waitFor(async () => state.test(await readState().catch(String)), `${state}`, WAIT);
    const database = new pg.Client(cluster.storage['PARLEY_POSTGRES_URL']);
    await database.connect();
    const starts = [];
    try {
      await database.query('select pg_advisory_lock($1)', [MIGRATION_LOCK]);
      starts.push(cluster.start([GATEWAY]));
      await waitForState(/waiting for shards/);
      starts.push(cluster.start([1, 3]));
      await waitForState(/starting/);
      assert.equal((await fetch(`${url}/livez`)).status, 200);
    } finally {
      await database.end();
      await Promise.all(starts);
    }
  }

  beforeEach(async () => {
    cluster = new BackedUpCluster();
    released = await extractRelease(getRelease('0.6.0').commit);
    await cluster.prepare();
    createNodes(released);
    await cluster.start(NODES);
    await cluster.signUp(GATEWAY);
    await runDataset('fill', cluster.node(1).url, cluster.root);
    await cluster.send(GATEWAY, 'before');
  });
  afterEach(async function () {
    if (this.currentTest?.isFailed() === true) process.stderr.write(cluster.formatLogs());
    await cluster.remove();
  });

  it('opens whole after a stop, but serves only once every broker is upgraded', async () => {
    // Broker 3 is forgotten, and keeps running.
    const upgraded = [1, 2, GATEWAY];
    for (const id of upgraded) assert.equal(await cluster.node(id).stop(), 0);
    await assertStartFails(
      cluster.node(1),
      CURRENT_VERSION,
      /cannot be held.*stop every node/,
      HOLD,
    );
    installCurrentVersion(upgraded);
    for (const id of upgraded) cluster.node(id).spawn();

    const reason =
      /waiting for shards 0, 1, 2, 3 to confirm feature level 12: stop node 3 and start/;
    for (const id of upgraded) {
      await waitForLog(id, reason);
      const { url, readyLine } = cluster.node(id);
      const readReadiness = async (): Promise<string> => (await fetch(`${url}/readyz`)).text();
      await waitFor(async () => reason.test(await readReadiness().catch(String)), '/readyz', WAIT);
      assert.equal(readyLine, '');
    }
    assert.equal((await fetch(`${cluster.node(GATEWAY).url}/v1/meta`)).status, 503);
    await waitForLog(1, /"from":3,"why":"it runs a version before 0\.7\.0/);
    await waitForLog(3, /rejected this node: it runs a version before 0\.7\.0/);
    const doctor = await cluster.attempt(1, ['doctor']);
    assert.match(doctor.out, reason);
    assert.match(doctor.out, /upgrade that node, and keep its data directory/);

    // A node that is stopped or crashes during the wait resumes it.
    assert.equal(await cluster.node(GATEWAY).stop(), 0);
    await cluster.node(1).kill();
    await cluster.node(3).stop();
    await waitForLog(2, /start brokers 1, 3/);
    installCurrentVersion([3]);
    await startWithSlowMigration();
    await assertWhole();
  });

  it('waits for an old gateway to stop, also after a restart', async () => {
    await Promise.all(BROKERS.map((id) => cluster.node(id).stop()));
    installCurrentVersion(NODES);
    for (const id of BROKERS) cluster.node(id).spawn();
    const reason = /waiting for nodes that run a version before 0\.7\.0.* stop node 4 /;
    await waitForLog(1, reason);

    await cluster.node(1).kill();
    cluster.node(1).spawn();
    const readReadiness = (): Promise<string> =>
      fetch(`${cluster.node(1).url}/readyz`).then((response) => response.text(), String);
    await waitFor(
      async () => cluster.node(1).readyLine !== '' || reason.test(await readReadiness()),
      '/readyz',
      WAIT,
    );
    assert.equal(cluster.node(1).readyLine, '');

    await cluster.node(GATEWAY).stop();
    await cluster.start([GATEWAY]);
    await waitFor(() => cluster.node(1).readyLine !== '', 'node 1', WAIT);
    await assertWhole();
  });

  it('opens whole after a kill, and then starts without a majority of its brokers', async () => {
    await Promise.all(NODES.map((id) => cluster.node(id).kill()));
    installCurrentVersion(NODES);
    await cluster.start(NODES);
    await assertWhole();

    await Promise.all(NODES.map((id) => cluster.node(id).kill()));
    await cluster.start([2, GATEWAY]);
    for (const id of [2, GATEWAY]) assert.doesNotMatch(cluster.node(id).log, /not serving yet/);
    await cluster.start([3]);
    await cluster.assertTexts(GATEWAY, ['before', 'after']);
  });

  it('can hold its upgrade from 0.7.0, whose brokers still hand out the former level', async () => {
    const latest = await extractRelease(LATEST_RELEASE.commit);
    for (const id of NODES) {
      await cluster.node(id).stop();
      cluster.node(id).command = latest;
    }
    await cluster.start(NODES);
    await cluster.assertTexts(GATEWAY, ['before']);

    for (const id of [GATEWAY, 3]) {
      await cluster.node(id).stop();
      rmSync(cluster.node(id).dataDir, { recursive: true });
      installCurrentVersion([id]);
      await cluster.start([id], HOLD);
    }
    await cluster.waitForReplicas(BROKERS);
    await assertWhole();
  });

  it('is restored whole from its backup', async () => {
    const cli = join(released.at(-1) ?? '', '../../tools/parley.ts');
    await promisify(execFile)(process.execPath, [cli, 'backup', 'to', cluster.place], {
      env: { ...process.env, ...cluster.node(1).settings },
    });
    await cluster.loseEverything();
    createNodes();
    await cluster.run(1, ['restore', cluster.place]);
    await cluster.start(NODES);
    await waitForLog(1, /every shard is at feature level 12/);
    await cluster.waitForReplicas(BROKERS);
    await assertWhole();
  });
});
