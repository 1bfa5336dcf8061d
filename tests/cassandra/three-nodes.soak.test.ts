// @requires java-17 jdk linux maven openssl
// @no-rerun
/** Three real Cassandra nodes: two in the data center `near`, and one in `far`. The tests build on each other. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { copyFileSync } from 'node:fs';
import { join } from 'node:path';
import cassandra from 'cassandra-driver';
import { after, afterEach, before, describe, it } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkHistoryTable, openHistoryTable } from '../../platform/data-directory/open-history.ts';
import type { CassandraTable } from '../../storage-engine/archive/cassandra-table.ts';
import { EncryptedArchive } from '../../storage-engine/archive/encrypted-archive.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { CassandraUnderTest } from './cassandra-under-test.ts';

const PATIENCE = { timeoutMs: 90_000, intervalMs: 500 };
const SECRET = randomBytes(32);
const FAR = 2;

describe('history in three Cassandra nodes', () => {
  let nodes: CassandraUnderTest[] = [];
  let admin: cassandra.Client;
  const tables: CassandraTable[] = [];
  const written = new Map<Uint8Array, Uint8Array>();

  const getUrl = (options = '', keyspace = 'history'): string =>
    `cassandra://${nodes.map(({ host }) => host).join()}/${keyspace}?dc=near${options}`;
  const diagnose = async (url = getUrl()): Promise<string> =>
    (await checkHistoryTable(url, true))?.cause ?? '';
  const freeze = (...frozen: number[]): void =>
    nodes.forEach((node, i) => node.setFrozen(frozen.includes(i)));
  const succeeds = (work: Promise<unknown>): Promise<boolean> =>
    work.then(
      () => true,
      () => false,
    );

  async function connect(url = getUrl()): Promise<EncryptedArchive> {
    const table = await openHistoryTable(url, () => true);
    assert.ok(table);
    tables.push(table);
    return new EncryptedArchive(table, SECRET);
  }

  async function write(archive: EncryptedArchive, count = 10): Promise<void> {
    for (let i = 0; i < count; i++) {
      const segment = new Uint8Array(randomBytes(2000));
      written.set(await archive.write(segment), segment);
    }
  }

  /** A read that waited for a silent node would fail at its deadline. */
  async function readAll(archive: EncryptedArchive): Promise<void> {
    for (const [key, segment] of written) assert.deepEqual(await archive.read(key), segment);
  }

  /** Waits until every node reaches all replicas, and has a copy of every record. */
  async function repair(): Promise<void> {
    const consistency = cassandra.types.consistencies.all;
    for (const host of admin.hosts.values()) {
      const scan = () => admin.execute('SELECT * FROM history.segments', [], { host, consistency });
      await waitFor(() => succeeds(scan()), `all replicas from ${host.address}`, PATIENCE);
    }
  }

  const createKeyspace = (name: string, factors: string): Promise<unknown> =>
    admin.execute(
      `CREATE KEYSPACE ${name} WITH replication = {'class': 'NetworkTopologyStrategy', ${factors}}`,
    );

  before(async () => {
    nodes = await CassandraUnderTest.prepareCluster(['near', 'near', 'far']);
    await Promise.all(nodes.map((node, i) => node.start(i === FAR ? 'periodic' : 'batch')));
    const seed = nodes[0]?.host ?? '';
    admin = new cassandra.Client({
      contactPoints: [seed],
      protocolOptions: { port: Number(seed.split(':')[1]), maxVersion: 4 },
      socketOptions: { readTimeout: PATIENCE.timeoutMs },
      policies: {
        loadBalancing: new cassandra.policies.loadBalancing.RoundRobinPolicy(),
        reconnection: new cassandra.policies.reconnection.ConstantReconnectionPolicy(1000),
      },
    });
    await admin.connect();
    await waitFor(() => admin.hosts.length === 3, 'three nodes', PATIENCE);
    await waitFor(
      () => succeeds(createKeyspace('history', "'near': 2, 'far': 1")),
      'both data centers',
      PATIENCE,
    );
    // Version 0.3.0 created the table with the default speculative_retry.
    await admin.execute('CREATE TABLE history.segments (id blob PRIMARY KEY, record blob)');
    await repair();
  });
  afterEach(async () => {
    freeze();
    for (const table of tables.splice(0)) await table.close();
    await repair();
  });
  after(async () => {
    await admin?.shutdown();
    await Promise.all(nodes.map((node) => node.remove()));
  });

  it('does not trust a silent node whose setting no broker has read', async () => {
    await write(await connect(getUrl('&unsynced=allow')));
    const query =
      "SELECT speculative_retry FROM system_schema.tables WHERE keyspace_name = 'history'";
    for (const host of admin.hosts.values())
      await waitFor(
        async () => (await admin.execute(query, [], { host })).first().get(0) === 'ALWAYS',
        'the table upgrade',
        PATIENCE,
      );
    freeze(FAR);
    await assert.rejects(write(await connect()), /cannot be checked on 127.0.0.3:\d+ \(far\):/);
  });

  it('reads but does not archive while a node in another data center syncs periodically', async () => {
    const archive = await connect();
    await assert.rejects(write(archive), /before they are synced on 127.0.0.3:\d+ \(far\):/);
    await readAll(archive);
    freeze(FAR);
    assert.match(await diagnose(), /^archiving is paused.* synced on 127.0.0.3/);
  });

  it('checks the replication factor and durable_writes, and ignores data centers without replicas', async () => {
    await createKeyspace('single', "'near': 1");
    await assert.rejects(write(await connect(getUrl('', 'single'))), /single replica/);
    const allowed = getUrl('&unreplicated=allow', 'single');
    assert.equal(await diagnose(allowed), '');
    await admin.execute('ALTER KEYSPACE single WITH durable_writes = false');
    await assert.rejects(write(await connect(allowed)), /durable_writes is false/);
  });

  it('archives once every node syncs, and finds records that the nearest replica lacks', async () => {
    const archive = await connect();
    await assert.rejects(write(archive), /commitlog_sync/);
    await nodes[FAR]?.kill();
    await write(await connect(getUrl('&unsynced=allow')));
    await nodes[FAR]?.start();
    await waitFor(() => succeeds(write(archive)), 'archiving', PATIENCE);
    const far = await connect(getUrl().replace('near', 'far'));
    await write(far, 1);
    await readAll(far);
  });

  it('reads and writes while one node is silent, even on a new connection', async () => {
    const connected = await connect();
    await write(connected);
    freeze(0);
    for (const archive of [connected, await connect()]) {
      await readAll(archive);
      await write(archive);
    }
  });

  it('reads without a quorum, but never reports a record as missing', async () => {
    const archive = await connect(getUrl().replace('near', 'far'));
    await write(archive, 1);
    await repair();
    freeze(0, 1);
    await waitFor(() => succeeds(readAll(archive)), 'reads from one data center', PATIENCE);
    for (let i = 0; i < 3; i++) await assert.rejects(archive.read(randomBytes(32)), /Cassandra/);
    await readAll(archive);
  });

  it('declares an outage only after several failures, and recovers from it', async () => {
    const archive = await connect();
    await write(archive, 1);
    freeze(0, 1, 2);
    await assert.rejects(readAll(archive), /no node responded in time/);
    freeze();
    await readAll(archive);
    freeze(0, 1, 2);
    for (let i = 0; i < 3; i++)
      await assert.rejects(readAll(archive), { reason: 'BACKEND_UNAVAILABLE' });
    freeze();
    await assert.rejects(readAll(archive), { reason: 'BACKEND_UNAVAILABLE' });
    await waitFor(() => succeeds(readAll(archive)), 'the end of the outage', PATIENCE);
  });

  describe('behind three brokers', () => {
    const env: Record<string, string> = { PARLEY_SHARDS: '2', PARLEY_RATE_LIMITS: 'off' };
    const restored = new ServerUnderTest({ env });
    const cli = new BackupRunner(restored);
    let cluster: ClusterProcess;
    let ana: RestUser;
    let direct = '';
    let sent = 0;

    async function send(count: number): Promise<void> {
      for (let i = 0; i < count; i++)
        assert.ok(Number((await ana.sendText(direct, `message ${++sent}`))['status']) < 300);
    }

    async function waitForBrokers(metric: string, expected: number): Promise<void> {
      for (const { url } of cluster.nodes)
        await waitFor(
          async () => (await fetchMetric(url, `parley_store_history_${metric}`)) === expected,
          metric,
          PATIENCE,
        );
    }

    /** Runs a command on a node of the cluster, or on the restored server. */
    async function run(args: readonly string[], node?: number): Promise<string> {
      const more =
        node === undefined ? {} : { PARLEY_DATA_DIR: join(cluster.dataDir, `node-${node}`) };
      const { out, output } = await cli.run(args, more);
      return out + output;
    }

    before(async () => {
      await createKeyspace('chat', "'near': 1");
      env['PARLEY_HISTORY_URL'] = getUrl('', 'chat');
      cluster = await ClusterProcess.start({ ...env, PARLEY_HISTORY_ARCHIVE_AFTER_MS: '1000' }, 3);
      env['PARLEY_KEY_FILE'] = join(restored.root, 'key');
      copyFileSync(`${cluster.dataDir}.key`, env['PARLEY_KEY_FILE']);
      ana = await new RestUser(cluster.url, 'ana').signUp();
      direct = `direct:${(await new RestUser(cluster.url, 'bob').signUp()).userId}`;
    });
    after(() => Promise.all([cluster?.remove(), restored.remove()]));

    it('keeps history on the brokers until the keyspace is replicated', async () => {
      await send(230);
      await waitForBrokers('stalled', 1);
      assert.match(await run(['doctor'], 2), /archiving is paused, because .* single replica/);
      await waitForBrokers('moved_total', 0);
      await admin.execute(
        "ALTER KEYSPACE chat WITH replication = {'class': 'NetworkTopologyStrategy', 'near': 2, 'far': 1}",
      );
      await waitForBrokers('moved_total', 1);
    });

    it('backs up during an outage, reports the gap until it is filled, and again in a restore', async () => {
      const gap = /\b1 segment of archived history could not be copied/;
      assert.match(await run(['backup', 'to', cli.place], 1), /Backup from/);
      await send(128);
      await waitForBrokers('moved_total', 2);
      freeze(0, 1, 2);
      await send(1);
      assert.match(await run(['backup', 'to', cli.place], 2), gap);
      freeze();
      await repair();
      assert.match(await run(['backup', 'test', cli.place], 3), /missing or corrupt segments: 1\b/);

      await createKeyspace('empty', "'near': 2");
      const original = getUrl('', 'chat');
      env['PARLEY_HISTORY_URL'] = getUrl('', 'empty');
      assert.match(await run(['restore', cli.place]), /Cassandra lack 1 segment/);

      env['PARLEY_HISTORY_URL'] = original;
      assert.doesNotMatch(await run(['backup', 'to', cli.place], 3), gap);
      assert.match(await run(['backup', 'test', cli.place], 1), /passed/);
      await cluster.remove();

      env['PARLEY_HISTORY_URL'] = getUrl('', 'empty');
      assert.match(
        await run(['restore', cli.place, '--history-only']),
        /Restored 1 history segment/,
      );
      await restored.start();
      const reader = new RestUser(restored.url, 'ana');
      reader.token = ana.token;
      const found = new Set<string>();
      for (let end = sent + 1; end > 1; end -= 100) {
        const page = await reader.request(
          'GET',
          `/v1/conversations/${direct}/messages?limit=100&before=${end}`,
        );
        assert.equal(page['status'], 200, JSON.stringify(page));
        for (const [text] of JSON.stringify(page).matchAll(/message \d+/g)) found.add(text);
      }
      assert.equal(found.size, sent);
    });
  });
});
