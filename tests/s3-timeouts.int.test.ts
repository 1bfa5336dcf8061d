/** Tests the S3 adapters against a bucket that accepts connections and never responds. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { S3Storage } from '../services/recovery/backup/adapters/s3-storage.ts';
import { S3Store } from '../services/media/adapters/s3-store.ts';

const TIMEOUT_MS = 50;

function isTimeout(thrown: Error & { readonly reason?: string }): boolean {
  assert.equal(thrown.reason, 'BACKEND_UNAVAILABLE');
  assert.ok(thrown.cause instanceof Error);
  assert.equal(thrown.cause.name, 'TimeoutError');
  return true;
}

describe('a bucket that never responds', () => {
  let bucket: Server;
  let host: string;

  before(async () => {
    bucket = createServer(({ url = '' }, response) => {
      if (url.includes('stalled')) response.writeHead(200, { 'content-length': 100 }).write('<');
    }).listen(0, '127.0.0.1');
    await once(bucket, 'listening');
    const address = bucket.address();
    assert.ok(typeof address === 'object' && address !== null);
    host = `127.0.0.1:${address.port}`;
  });

  after(() => {
    bucket.closeAllConnections();
    bucket.close();
  });

  it('fails the deletion of a file instead of blocking all later deletions', async () => {
    const store = new S3Store(`http://key:secret@${host}/media`, () => 0, {
      deadlineMs: TIMEOUT_MS,
    });
    await assert.rejects(store.remove({ key: 'file', uploadId: '', sizeBytes: 1 }), isTimeout);
  });

  it('fails a download and a listing whose body stalls', async () => {
    const store = new S3Store(`http://key:secret@${host}/media`, () => 0, {
      deadlineMs: TIMEOUT_MS,
    });
    const file = { key: 'stalled', uploadId: 'id', sizeBytes: 100 };
    await assert.rejects(buffer(store.read(file)), isTimeout);
    await assert.rejects(store.listParts(file), isTimeout);
  });

  it('fails a backup instead of blocking it', async () => {
    const credentials = { accessKeyId: 'key', secretAccessKey: 'secret', sessionToken: '' };
    const location = { endpoint: `http://${host}`, region: 'us-east-1', bucket: 'b', folder: '' };
    const place = new S3Storage({ ...credentials, ...location }, 'backups', TIMEOUT_MS);
    await assert.rejects(place.write('part', Uint8Array.of(1)), isTimeout);
    await assert.rejects(place.read('stalled'), isTimeout);
  });
});
