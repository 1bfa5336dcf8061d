// @covers services/backup cli/backup server/workers/backup
// @no-rerun
/** Backs up five nodes with three replicas per shard, tests each backup, and restores all of them as a new cluster. */
import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { ClusterProcess } from '../../bench/cluster-process.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../server/postgres/embedded-postgres.ts';
import { BackupRunner } from '../system/backup-runner.ts';
import { MediaClient } from '../system/media-client.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';
import { WAIT_MS } from './three-brokers.ts';

const NODES = [1, 2, 3, 4, 5];
const REPLICAS = 3;
const PEERS = 8;
const SENT = 4;

describe('backups of five nodes with three replicas', function () {
  this.timeout(4 * WAIT_MS);
  const root = mkdtempSync(join(tmpdir(), 'parley-backups-'));
  const place = join(root, 'backups');
  const PARLEY_KEY_FILE = join(root, 'key');
  const postgres = new EmbeddedPostgres({ dataDir: join(root, 'accounts') });
  const operator = new ServerUnderTest({ env: { PARLEY_KEY_FILE } });
  const restored: ServerUnderTest[] = [];
  const peers: MediaClient[] = [];
  let cluster: ClusterProcess;
  let ana: MediaClient;

  /** Returns the command's standard error output, and fails unless the command succeeds. */
  async function run(node: ServerUnderTest, args: readonly string[], more = {}): Promise<string> {
    const { code, output } = await new BackupRunner(node).run(args, more);
    assert.equal(code, 0, output);
    return output;
  }

  before(async () => {
    cluster = await ClusterProcess.start(
      { PARLEY_CLUSTER_REPLICAS: String(REPLICAS) },
      NODES.length,
    );
    copyFileSync(`${cluster.dataDir}.key`, PARLEY_KEY_FILE);
    ana = await MediaClient.signUp(cluster, 'ana');
    for (let i = 0; i < PEERS; i++) peers.push(await MediaClient.signUp(cluster, `peer${i}`));
    for (const { userId } of peers)
      for (let i = 0; i < SENT; i++)
        await ana.requestOk(`POST /v1/conversations/direct:${userId}/messages`, {
          body: { message: { text: { body: `message ${i}` } } },
        });
  });
  after(async () => {
    await Promise.all([operator, ...restored].map((node) => node.remove()));
    await Promise.all([cluster.remove(), postgres.stop()]);
    rmSync(root, { recursive: true, force: true });
  });

  it('are each compared with the cluster in the shards that their node stores', async () => {
    let compared = 0;
    for (const id of NODES) {
      // As an operator would, pass only the node's directory and none of its other settings.
      const node = { PARLEY_DATA_DIR: join(cluster.dataDir, `node-${id}`) };
      const made = await run(operator, ['backup', 'to', place], node);
      assert.match(made, new RegExp(`/node-${id}: .* ${PEERS + 1} accounts`));
      const tested = await run(operator, ['backup', 'test', place], node);
      const passed =
        /passed on .*: (\d+) conversations?, \1 compared; not in this backup: \d+ shards/;
      compared += Number(passed.exec(tested)?.[1] ?? assert.fail(tested));
    }
    // The first shard has more replicas.
    assert.ok(compared >= REPLICAS * PEERS, `${compared} conversations were compared`);
  });

  it('restore the accounts and all messages when the nodes are recovered together', async () => {
    await cluster.remove();
    mkdirSync(join(root, 'accounts'));
    const addresses: string[] = [];
    for (const id of NODES) addresses.push(`${id}=127.0.0.1:${await findFreePort()}`);
    const all = {
      PARLEY_KEY_FILE,
      PARLEY_CLUSTER_NODES: addresses.join(','),
      PARLEY_POSTGRES_URL: formatPostgresUrl(await postgres.start()),
      PARLEY_MEDIA_DIR: join(root, 'media'),
    };
    for (const id of NODES) {
      const PARLEY_ROLES = id === 1 ? 'broker,gateway' : 'broker';
      const node = new ServerUnderTest({
        env: { ...all, PARLEY_ROLES, PARLEY_NODE_ID: String(id) },
      });
      restored.push(node);
      assert.match(await run(node, ['restore', place]), /stores only some of the conversations/);
    }
    const [first] = restored;
    assert.ok(first !== undefined);
    const recover = ['recover', '--force', '--survivors', NODES.join(',')];
    const { output } = await new BackupRunner(first).run(recover);
    const epoch = /add --epoch (\d+)/.exec(output)?.[1] ?? assert.fail(output);
    for (const node of restored) await run(node, [...recover, '--epoch', epoch]);
    await Promise.all(restored.map((node) => node.start({}, WAIT_MS)));
    for (const peer of peers) {
      const list = `GET /v1/conversations/direct:${ana.userId}/messages`;
      const user = peer.withServer(first);
      await waitFor(async () => (await user.request(list)).status === 200, 'the shard to serve', {
        timeoutMs: WAIT_MS,
      });
      const { messages } = await user.requestOk(list);
      assert.equal((messages as readonly unknown[]).length, SENT);
    }
  });
});
