// @requires minio curl
// @covers platform/outbound/s3- services/media/adapters/s3-store.ts services/media/bucket-check.ts services/media/process-runner.ts services/recovery/backup/store/backup-location.ts
/** A mock of STS exchanges a service account's token for temporary credentials that MinIO issued. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { PutBucketVersioningCommand } from '@aws-sdk/client-s3';
import { after, before, describe, it } from 'mocha';
import sharp from 'sharp';
import { MINUTE } from '../../core/units.ts';
import { checkBucket } from '../../services/media/bucket-check.ts';
import { parseS3Access } from '../../platform/outbound/s3-access.ts';
import { createS3Client } from '../../platform/outbound/s3-client.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { createZip, ImportJobClient, makeAdmin } from '../harness/users/import-job-client.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { S3UnderTest } from './s3-under-test.ts';

describe('a bucket without fixed keys', function () {
  this.timeout(480_000);
  const store = new S3UnderTest();
  const server = new ServerUnderTest({ env: { AWS_EC2_METADATA_DISABLED: 'true' } });
  const cli = new BackupRunner(server);
  let issued = '';
  let expiresMs = 0;
  const sts = createServer((_, response) => {
    const expiry = `<Expiration>${new Date(expiresMs).toISOString()}`;
    response.end(
      issued
        .replaceAll('AssumeRoleRes', 'AssumeRoleWithWebIdentityRes')
        .replace(/<Expiration>[^<]*/, expiry),
    );
  });
  let env: Record<string, string>;
  let ana: MediaClient;
  let migrated = '';

  before(async () => {
    await store.start();
    const { origin, username, password } = new URL(store.url);
    const request = `-sS --noproxy * --aws-sigv4 aws:amz:us-east-1:sts -u ${username}:${password} -d Action=AssumeRole&Version=2011-06-15 ${origin}/`;
    issued = execFileSync('curl', request.split(' '), { encoding: 'utf8' });
    assert.match(issued, /<SessionToken>/);
    await once(sts.listen(0, '127.0.0.1'), 'listening');
    writeFileSync(join(server.root, 'token'), 'token');
    env = {
      ...{ AWS_EC2_METADATA_DISABLED: 'true', AWS_PROFILE: '', AWS_ACCESS_KEY_ID: '' },
      ...{ AWS_CONTAINER_CREDENTIALS_FULL_URI: '', AWS_CONTAINER_CREDENTIALS_RELATIVE_URI: '' },
      ...{ AWS_CONFIG_FILE: '/dev/null', AWS_SHARED_CREDENTIALS_FILE: '/dev/null' },
      AWS_ENDPOINT_URL_S3: origin,
      AWS_ENDPOINT_URL_STS: `http://127.0.0.1:${(sts.address() as AddressInfo).port}`,
      AWS_WEB_IDENTITY_TOKEN_FILE: join(server.root, 'token'),
      AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/parley',
    };
    await server.start();
    ana = await MediaClient.signUp(server, 'ana');
    migrated = await ana.upload(Buffer.from('before'), { encrypted: true });
    await server.stop();
    // A download link normally lasts at least ten minutes.
    expiresMs = Math.floor(Date.now() / 1000) * 1000 + 9 * MINUTE;
    const { code, output } = await cli.run(
      ['migrate', '--to-media-s3', `${origin}/files?credentials=aws`],
      env,
    );
    assert.equal(code, 0, output);
    await server.start(env);
  });
  after(async () => {
    await server.remove();
    await store.remove();
    sts.close();
  });

  it('serves links that expire with the credentials, and reports that expiry', async () => {
    const { url, urlExpireTimeMs } = await ana.requestOk(`GET /v1/media/${migrated}`);
    assert.equal(String(await ana.download(url)), 'before');
    const { parts } = await ana.create(Buffer.from('new'), { encrypted: true });
    assert.deepEqual(
      [Number(urlExpireTimeMs), readExpiry(url), readExpiry(parts[0]?.url)],
      [expiresMs, expiresMs, expiresMs],
    );
  });

  it('is reached by the processes for images, imports and backups', async () => {
    const create = { width: 8, height: 8, channels: 3, background: 'red' } as const;
    const image = await sharp({ create }).png().toBuffer();
    const mediaId = await ana.upload(image, { kind: 'image', mimeType: 'image/png' });
    assert.match(JSON.stringify(await ana.waitForProcessed(mediaId)), /thumbnail/);

    const jobs = new ImportJobClient(await new RestUser(server.url, 'ben').signUp(), server.url);
    await makeAdmin(server.dataDir, 'ben');
    const zip = await createZip({
      'users.json': [{ id: 'U1', name: 'cleo' }],
      'channels.json': [],
    });
    await jobs.call('CheckImportJob', { jobId: (await jobs.upload(zip)).jobId });
    const { state, error } = await jobs.waitUntilIdle();
    assert.equal(state, 'ready', error);

    const { code, output } = await cli.run(
      ['backup', 'to', 's3://files/backups?credentials=aws'],
      env,
    );
    assert.equal(code, 0, output);
  });

  it('explains a chain without credentials', async () => {
    const without = { ...env, AWS_WEB_IDENTITY_TOKEN_FILE: '' };
    const { output } = await cli.run(
      ['backup', 'list', 's3://files/backups?credentials=aws'],
      without,
    );
    assert.match(output, /chain returned no credentials: check the role/);
  });

  it('accepts a session token in its URL', async () => {
    const read = (name: string): string =>
      encodeURIComponent(new RegExp(`<${name}>([^<]*)`).exec(issued)?.[1] ?? '');
    const url = `http://${read('AccessKeyId')}:${read('SecretAccessKey')}@${new URL(store.url).host}/files`;
    assert.equal(await checkBucket(`${url}?session=${read('SessionToken')}`, ''), undefined);
    assert.match((await checkBucket(`${url}?session=old`, ''))?.fix ?? '', /session token/);
  });

  it('passes `parley doctor` with a note if it is versioned', async () => {
    const client = createS3Client(parseS3Access(new URL(store.url)), {});
    await client.send(
      new PutBucketVersioningCommand({
        Bucket: 'files',
        VersioningConfiguration: { Status: 'Enabled' },
      }),
    );
    client.destroy();
    const { output } = await cli.run(['doctor'], env);
    assert.match(output, /^services +passed/m);
    assert.match(output, /versioning is on.*lifecycle rule/);
  });
});

function readExpiry(url: unknown): number {
  const { searchParams } = new URL(String(url));
  const signed = searchParams.get('X-Amz-Date')?.replace(/(....)(..)(..T..)(..)/, '$1-$2-$3:$4:');
  return Date.parse(signed ?? '') + 1000 * Number(searchParams.get('X-Amz-Expires'));
}
