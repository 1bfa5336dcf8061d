// @requires minio openssl seaweedfs
// @covers services/media/adapters services/media/upload-pieces
/**
 * Tests file storage in an S3-compatible store. Clients upload and download directly, using URLs that the store itself
 * verifies.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { createServer, request as forward } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import sharp from 'sharp';
import { findFreePort } from '../../core/testing/free-port.ts';
import { ISO_POSITION, mp4WithLocation } from '../../core/testing/geotagged.ts';
import { checkBucket } from '../../services/media/bucket-check.ts';
import { parseBackupLocation } from '../../services/recovery/backup/store/backup-location.ts';
import { S3Store } from '../../services/media/adapters/s3-store.ts';
import { installSdk, getReleasedTarball } from '../compat/packed-sdk.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { MediaClient, sha256, createRandomBytes } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { testUploadPieces } from '../system/media/upload-pieces-contract.ts';
import { S3UnderTest, type S3Product } from './s3-under-test.ts';

const MIB = 1024 * 1024;
/** A script that uploads a two-part file. It takes the server's URL and the recipient as arguments. */
const SDK_UPLOAD = `
import { createClient, memoryStore } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { mediaFiles } from '@parley/sdk/media';
const url = process.argv[1];
const auth = createAuth({ url });
await auth.signUp({ username: 'released', password: 'correct horse battery' });
const media = mediaFiles();
const client = createClient({ url, credential: auth.credential, store: memoryStore(), media });
await client.start();
const chat = client.direct(process.argv[2]);
await chat.send({}, { files: [{ blob: new Blob(['x'.repeat(9e6)]), plain: true }] }).accepted;
await client.stop();
`;

for (const product of ['MinIO with a private CA', 'SeaweedFS'] as const)
  describe(`files in ${product} (R062, R063, R066)`, () => testFiles(product));

function testFiles(product: S3Product): void {
  const store = new S3UnderTest(product);
  const hasChecksums = product !== 'SeaweedFS';
  let server: ServerUnderTest;
  let ana: MediaClient;
  let bob: MediaClient;

  before(async () => {
    await store.start();
    server = new ServerUnderTest({ env: { PARLEY_MEDIA_S3_URL: store.url, ...store.trust } });
    await server.start();
    ana = await MediaClient.signUp(server, 'ana');
    bob = await MediaClient.signUp(server, 'bob');
  });
  after(async () => {
    await server.remove();
    await store.remove();
  });

  it('uploads a multipart file directly to the store, even after a disconnect', async () => {
    const bytes = createRandomBytes(20 * MIB);
    const { origin } = new URL(store.url);
    const begun = await ana.create(bytes, { mimeType: 'video/mp4' }, [1]);
    const [first] = begun.parts;
    assert.ok(first !== undefined);
    assert.equal(new URL(first.url).origin, origin);
    assert.equal(await ana.putPart(first, bytes, begun.partBytes), 200);
    const later = await ana.openUpload(begun.mediaId, bytes);
    assert.deepEqual(
      later.parts.map(({ number }) => number),
      [2, 3],
    );
    for (const part of later.parts)
      assert.equal(await ana.putPart(part, bytes, later.partBytes), 200);
    const whole = await ana.requestOk(`POST /v1/media/${begun.mediaId}:complete`, {});
    assert.equal(new URL(String(whole['url'])).origin, origin);
    assert.ok((await ana.download(whole['url'])).equals(bytes));
    const range = await ana.fetch(whole['url'], { range: 'bytes=100-199' });
    assert.equal(range.status, 206);
    assert.ok(Buffer.from(await range.arrayBuffer()).equals(bytes.subarray(100, 200)));
  });

  it('accepts only the bytes that the link was issued for', async () => {
    const bytes = createRandomBytes(1000);
    const { mediaId, parts, partBytes } = await ana.create(bytes);
    const [part] = parts;
    assert.ok(part !== undefined);
    if (!hasChecksums) {
      assert.equal(await ana.putPart(part, createRandomBytes(1000), partBytes), 200);
      const changed = [{ number: 1, sha256: sha256(createRandomBytes(1)).toString('base64') }];
      const reopened = await ana.request(`POST /v1/media/${mediaId}/parts`, { parts: changed });
      assert.equal(reopened.body['reason'], 'CHECKSUM_MISMATCH');
      const completed = await ana.request(`POST /v1/media/${mediaId}:complete`, {});
      assert.equal(completed.body['reason'], 'CHECKSUM_MISMATCH');
      for (const again of (await ana.openUpload(mediaId, bytes)).parts) {
        assert.ok(
          (await ana.putPart(again, createRandomBytes(2000), 2000)) >= 400,
          'more than was announced',
        );
        assert.equal(await ana.putPart(again, bytes, partBytes), 200);
      }
      const whole = await ana.requestOk(`POST /v1/media/${mediaId}:complete`, {
        sha256: sha256(sha256(bytes)).toString('base64'),
      });
      assert.ok((await ana.download(whole['url'])).equals(bytes));
      return;
    }
    assert.equal(await ana.putPart(part, createRandomBytes(1000), partBytes), 400);
    const other = createRandomBytes(1000);
    const value = sha256(other).toString('base64');
    const headers = [{ name: 'x-amz-checksum-sha256', value }];
    assert.equal(await ana.putPart({ ...part, headers }, other, partBytes), 403);
    assert.equal(
      await ana.putPart({ ...part, headers: [] }, bytes, partBytes),
      400,
      'a signed header',
    );
    assert.ok(
      (await ana.putPart(part, createRandomBytes(2000), 2000)) >= 400,
      'more than was announced',
    );
  });

  testUploadPieces(
    () => server,
    async () => (await store.listKeys()).filter((key) => key.startsWith('pieces/')).length,
  );

  it('removes old pieces that no upload has cleaned up', async () => {
    const { pieces } = new S3Store(store.url, Date.now);
    const key = crypto.randomUUID();
    await pieces.put(key, 7, createRandomBytes(10));
    await pieces.put('chess', 1, createRandomBytes(10));
    await pieces.removeOrphans(Date.now() - 3_600_000);
    assert.deepEqual(await pieces.list(key), [{ position: 7, sizeBytes: 10 }]);
    await pieces.removeOrphans(Date.now() + 3_600_000);
    assert.deepEqual(await pieces.list(key), []);
    assert.equal(await pieces.read(key, 7), undefined);
    assert.equal((await pieces.list('chess'))?.length, 1, 'other data in the bucket');
    await pieces.remove('chess', 1);
  });

  it('rejects tampered links', async () => {
    const mediaId = await ana.upload(createRandomBytes(1000), { name: 'ä.mp4' });
    const { url } = await ana.requestOk(`GET /v1/media/${mediaId}`);
    const { headers } = await ana.fetch(url);
    assert.equal(headers.get('content-type'), 'video/mp4');
    assert.match(headers.get('content-disposition') ?? '', /^inline; /);
    const other = String(url).replace('inline', 'attachment');
    assert.notEqual(other, url);
    assert.equal((await ana.fetch(other)).status, 403);
    assert.equal((await ana.fetch(String(url).split('?')[0])).status, 403);
  });

  it('issues no link once the message is deleted, and removes a file that its owner deletes', async () => {
    const mediaId = await ana.upload(createRandomBytes(1000));
    const sent = await ana.send(`direct:${bob.userId}`, mediaId);
    const { url } = await bob.requestOk(`GET /v1/media/${mediaId}`);
    assert.equal((await bob.fetch(url)).status, 200);
    const message = `/v1/conversations/${String(sent['conversationId'])}/messages/${String(sent['sequence'])}`;
    await ana.requestOk(`DELETE ${message}`);
    assert.equal((await bob.request(`GET /v1/media/${mediaId}`)).status, 404);
    const before = await store.listKeys();
    await ana.requestOk(`DELETE /v1/media/${mediaId}`);
    assert.equal((await store.listKeys()).length, before.length - 1);
    assert.equal((await bob.fetch(url)).status, 404);
  });

  it('converts a photo from a form, and removes the location of a video', async () => {
    const create = { width: 40, height: 30, channels: 3, background: 'teal' } as const;
    const photo = new File([await sharp({ create }).png().toBuffer()], 'a.png', {
      type: 'image/png',
    });
    const image = await ana.waitForProcessed(await ana.uploadForm(photo));
    assert.equal(image['kind'], 'image', server.log);
    assert.equal((await sharp(await ana.download(image['url'])).metadata()).width, 40);
    const bytes = mp4WithLocation(createRandomBytes(100_000));
    const video = await ana.download((await ana.waitForProcessed(await ana.upload(bytes)))['url']);
    assert.deepEqual([video.length, video.includes(ISO_POSITION)], [bytes.length, false]);
  });

  it('gives a CDN one link for several minutes, which it may cache until the link expires', async () => {
    let nowMs = Date.now();
    const files = new S3Store(store.url, () => nowMs);
    const file = await storeFile(files, 'cached');
    const expiresMs = Math.floor(nowMs / 1000) * 1000 + 600_000;
    const shown = { mimeType: 'text/plain', name: '', isInline: false, expiresMs, isViaCdn: true };
    const link = await files.createLink(file, shown);
    nowMs += 90_000;
    assert.equal(await files.createLink(file, shown), link);
    const signedAt = new Date(expiresMs - 900_000).toISOString().replaceAll(/[-:]|\.000/g, '');
    assert.equal(new URL(link).searchParams.get('X-Amz-Date'), signedAt);
    const { headers } = await fetch(link);
    assert.equal(headers.get('cache-control'), 'public, immutable');
    assert.equal(headers.get('expires'), new Date(expiresMs).toUTCString());
  });

  it('ends the links of a file that must stay, and removes it later', async () => {
    const files = new S3Store(store.url, Date.now);
    const keys = await store.listKeys();
    const file = await storeFile(files, 'held');
    const content = await buffer(files.read(file));
    const expiresMs = Date.now() + 600_000;
    const shown = { mimeType: 'text/plain', name: '', isInline: false, expiresMs };
    const link = await files.createLink(file, shown);
    for (const isEnabled of [false, false, true, false]) {
      await files.setLinksEnabled(file, isEnabled);
      assert.equal((await fetch(link)).status, isEnabled ? 200 : 404);
      assert.ok(await files.has(file));
      assert.deepEqual(await buffer(files.read(file)), content);
    }
    await files.remove(file);
    assert.deepEqual(await store.listKeys(), keys);
  });

  it('the test upload leaves nothing behind, and reports a wrong bucket, key or port', async () => {
    const keys = await store.listKeys();
    assert.equal(await checkBucket(store.url, 'https://chat.example.org'), undefined);
    assert.deepEqual(await store.listKeys(), keys);
    const fixFor = async (url: string): Promise<string> => (await checkBucket(url, ''))?.fix ?? '';
    assert.match(await fixFor(store.url.replace('-secret@', '-wrong@')), /key and the secret/);
    assert.match(
      await fixFor(store.url.replace(/:\d+\//, `:${await findFreePort()}/`)),
      /is running/,
    );
    // SeaweedFS creates the bucket automatically if it does not exist.
    if (hasChecksums) assert.match(await fixFor(`${store.url}-none`), /create the bucket/);
  });

  if (hasChecksums) return;

  it('stores the files of backups and snapshots', async () => {
    const place = await parseBackupLocation(`${store.url}/backups`, {});
    const bytes = createRandomBytes(100_000);
    await place.write('parts/one', bytes);
    assert.ok(bytes.equals((await place.read('parts/one')) ?? new Uint8Array(0)));
    const listed = [];
    for await (const file of place.list('parts')) listed.push(file);
    assert.deepEqual(listed, [{ name: 'parts/one', bytes: bytes.length }]);
    await place.remove('parts/one');
    assert.equal(await place.read('parts/one'), undefined);
  });

  it('accepts an upload from the released SDK', async () => {
    const cwd = await installSdk(getReleasedTarball(), server.root);
    const keys = await store.listKeys();
    const program = ['--input-type=module', '-e', SDK_UPLOAD, server.url, bob.userId];
    await promisify(execFile)(process.execPath, program, { cwd });
    assert.equal((await store.listKeys()).length, keys.length + 1);
  });

  // Cloudflare R2 behaves this way: https://github.com/Alos-no/Cloudflare.NET/pull/43
  it('works with a store that returns 501 for a part with a SHA-256', async () => {
    const url = new URL(store.url);
    const { port } = url;
    let rejected = 0;
    const proxy = createServer((request, response) => {
      const { method, url: path, headers } = request;
      if (method === 'OPTIONS') return void response.writeHead(403).end();
      if (headers['x-amz-checksum-sha256'] === undefined)
        return void request.pipe(
          forward({ host: '127.0.0.1', port, method, path, headers }, (answer) =>
            answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
          ),
        );
      rejected++;
      request.resume();
      response.writeHead(501).end('<Error><Code>NotImplemented</Code></Error>');
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    url.port = String((proxy.address() as AddressInfo).port);
    try {
      const files = new S3Store(url.href, Date.now);
      const file = await storeFile(files, 'unchecked');
      assert.equal(String(await buffer(files.read(file))), 'content');
      assert.ok(rejected > 0);
      // Media.Complete may be called again after the store has already assembled the file.
      assert.equal((await files.listParts(file)).length, 1);
      await files.finish(file);
      // The proxy has no CORS rules.
      assert.match((await checkBucket(url.href, 'https://chat.example.org'))?.cause ?? '', /CORS/);
    } finally {
      proxy.close().closeAllConnections();
    }
  });

  // Mocha runs nested suites last, so this must be the last suite.
  describe('after the store has stopped', () => {
    it('`parley doctor` reports the bucket', async () => {
      await store.remove();
      const { out } = await new BackupRunner(server).run(['doctor']);
      assert.match(out, /PARLEY_MEDIA_S3_URL\): the connection was refused/);
      assert.ok(!out.includes('parley-test-secret'));
    });
  });
}

async function storeFile(files: S3Store, key: string): Promise<Parameters<S3Store['finish']>[0]> {
  const body = Buffer.from('content');
  const file = { key, uploadId: await files.begin(key), sizeBytes: body.length };
  const part = { number: 1, sizeBytes: body.length, sha256: sha256(body) };
  const { url, headers } = await files.createPartLink(file, part, Date.now() + 600_000);
  assert.equal((await fetch(url, { method: 'PUT', headers, body })).status, 200);
  await files.finish(file);
  return file;
}
