// @requires minio
// @covers services/recovery/backup/create/stored- services/recovery/backup/restore/restore-files
// @no-rerun
/** Tests that uploaded files move between a bucket and a directory through a backup. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { PART_BYTES } from '../../services/media/ports.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { createRandomBytes, MediaClient } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { S3UnderTest } from './s3-under-test.ts';

describe('backups of uploaded files in an S3 store', () => {
  const store = new S3UnderTest();
  const env: Record<string, string> = {};
  const server = new ServerUnderTest({ env });
  const cli = new BackupRunner(server);

  before(() => store.start());
  after(async () => {
    await server.remove();
    await store.remove();
  });

  it('are encrypted, and restore into the bucket or a directory', async () => {
    env['PARLEY_MEDIA_S3_URL'] = store.url;
    await server.start();
    const ana = await MediaClient.signUp(server, 'ana');
    const content = createRandomBytes(PART_BYTES + 1000);
    const mediaId = await ana.upload(content, { mimeType: 'application/octet-stream' });
    await ana.waitForProcessed(mediaId);
    await cli.create();
    for (const entry of readdirSync(cli.place, { recursive: true, withFileTypes: true }))
      if (entry.isFile())
        assert.ok(
          !readFileSync(join(entry.parentPath, entry.name)).includes(content.subarray(0, 32)),
        );
    await ana.requestOk(`DELETE /v1/media/${mediaId}`);
    for (const url of [store.url, '']) {
      await server.stop();
      rmSync(server.dataDir, { recursive: true });
      env['PARLEY_MEDIA_S3_URL'] = url;
      const { out, output } = await cli.run(['restore', cli.place, '--json']);
      assert.match(out, /"restoredFiles":1\b/, output);
      await server.start();
      assert.ok(
        content.equals(
          await ana.download((await ana.requestOk(`GET /v1/media/${mediaId}`))['url']),
        ),
      );
    }
  });
});
