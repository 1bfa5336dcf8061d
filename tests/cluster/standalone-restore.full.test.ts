// @group cluster
// @covers services/recovery/backup cli/backup server/workers/backup
// @no-rerun
/** Backs up one cluster node, then runs that backup, which contains the cluster map, as a standalone server. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, describe, it } from 'mocha';
import type { ClusterProcess } from '../harness/cluster-process.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { useSharedCluster } from './shared-cluster.ts';

const SENT = 30;

describe('a backup of one of three nodes', () => {
  let cluster: ClusterProcess;
  let server: ServerUnderTest;
  useSharedCluster((started) => {
    cluster = started;
    const PARLEY_KEY_FILE = `${cluster.dataDir}.key`;
    server = new ServerUnderTest({ env: { PARLEY_NODE_ID: '2', PARLEY_KEY_FILE } });
  });
  after(() => server.remove());

  it('contains the accounts and the messages that other nodes acknowledged, and can run standalone', async () => {
    const ana = await MediaClient.signUp(cluster, 'backup_sender');
    const bob = await MediaClient.signUp(cluster, 'backup_reader');
    for (let i = 0; i < SENT; i++)
      await ana.requestOk(`POST /v1/conversations/direct:${bob.userId}/messages`, {
        body: { message: { text: { body: `message ${i}` } } },
      });
    const kit = new BackupRunner(server);
    // As an operator would, pass only the node's directory and none of its other settings.
    const node = { PARLEY_DATA_DIR: join(cluster.dataDir, 'node-2'), PARLEY_NODE_ID: '1' };
    const made = await kit.run(['backup', 'to', kit.place], node);
    assert.equal(made.code, 0, made.output);
    assert.match(made.output, /\/backups: .* \d+ accounts/);
    // The path may name a node's folder, as in backups by 0.3.0.
    const restored = await kit.run(['restore', join(kit.place, 'node-2')]);
    assert.equal(restored.code, 0, restored.output);
    await server.start();
    const here = bob.withServer(server);
    const { messages } = await here.requestOk(
      `GET /v1/conversations/direct:${ana.userId}/messages`,
    );
    assert.equal((messages as readonly unknown[]).length, SENT);
  });
});
