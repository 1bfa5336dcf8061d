// @requires minio
// @covers services/recovery/backup cli/backup server/workers/backup
// @no-rerun
/** Tests backups in an S3-compatible store. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { testBackupStorage } from '../../services/recovery/backup/store/backup-storage-contract.ts';
// The AWS library sets a global when it is first loaded.
import '../../services/recovery/backup/store/s3-storage.ts';
import { parseBackupLocation } from '../../services/recovery/backup/store/backup-location.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { S3UnderTest } from './s3-under-test.ts';

describe('backups in an S3 store', () => {
  const store = new S3UnderTest();
  let server: ServerUnderTest;
  let kit: BackupRunner;
  let to: string;

  before(async () => {
    await store.start();
    to = `${store.url}/backups`;
    server = new ServerUnderTest();
    kit = new BackupRunner(server);
    await server.start();
  });
  after(async () => {
    await server.remove();
    await store.remove();
  });

  it('are created, listed and restored without revealing any secret', async () => {
    const ana = await MediaClient.signUp(server, 'ana');
    const { code, output } = await kit.run(['backup', 'to', to]);
    assert.equal(code, 0, output);
    assert.match(output, /in s3:\/\/127\.0\.0\.1:\d+\/files\/backups: /);
    assert.ok(!output.includes('parley-test-secret'));
    const keys = await store.listKeys();
    assert.ok(keys.length > 5 && keys.every((key) => key.startsWith('backups/')), String(keys));
    await server.stop();
    renameSync(server.dataDir, `${server.dataDir}-lost`);
    // Use the same variable names as the AWS tools.
    const { origin, username, password, pathname } = new URL(to);
    const environment = {
      AWS_ENDPOINT_URL: origin,
      AWS_ACCESS_KEY_ID: username,
      AWS_SECRET_ACCESS_KEY: password,
    };
    const restored = await kit.run(['restore', `s3:/${pathname}`], environment);
    assert.equal(restored.code, 0, restored.output);
    await server.start();
    assert.equal((await ana.request('GET /v1/users/me')).status, 200);
  });

  it('receive a later revocation, which a restore applies after a crash', async () => {
    const settings = { PARLEY_BACKUP_TO: to };
    await server.stop();
    await server.start(settings);
    const bob = await MediaClient.signUp(server, 'bob');
    for (const command of [
      ['backup', 'to'],
      ['user', 'disable', 'bob'],
    ])
      assert.equal((await kit.run(command, settings)).code, 0);
    const disabledMs = Date.now();
    await MediaClient.signUp(server, 'cyd');
    const gauge = 'parley_revocations_complete_timestamp_seconds';
    await waitFor(
      async () => 1000 * (await fetchMetric(server.url, gauge)) > disabledMs,
      'the copy',
    );
    await server.killAll();
    renameSync(server.dataDir, `${server.dataDir}-crashed`);
    const { code, output } = await kit.run(['restore'], settings);
    assert.equal(code, 0, output);
    assert.match(output, /account disabled \(1\)[^]*log is complete up to/);
    await server.start();
    assert.ok([401, 403].includes(Number((await bob.request('GET /v1/users/me')).status)));
  });

  it('report problems with instructions for fixing them', async () => {
    const stderr = async (place: string): Promise<string> =>
      (await kit.run(['backup', 'to', place])).output;
    assert.match(
      await stderr(to.replace('/files/', '/none/')),
      /NoSuchBucket\): create the bucket/,
    );
    assert.match(
      await stderr(to.replace('-secret@', '-wrong@')),
      /secret does not match the access key/,
    );
    assert.match(await stderr(to.replace('parley-test:', 'other:')), /unknown access key/);
  });

  testBackupStorage(() => parseBackupLocation(`${store.url}/contract`, {}));
});
