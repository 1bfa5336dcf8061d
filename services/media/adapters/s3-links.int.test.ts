import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, beforeEach, describe, it } from 'mocha';
import { S3Store } from './s3-store.ts';

describe('ending the links of a file in a bucket', () => {
  /** Maps paths to sizes. */
  const objects = new Map<string, number>();
  const denied = '<Error><Code>AccessDenied</Code></Error>';
  const respond = ({ method, url = '', headers }: IncomingMessage): [number, string, number?] => {
    const [path = '', query = ''] = url.split('?');
    const size = objects.get(path);
    if (query.includes('partNumber')) return [501, '<Error><Code>NotImplemented</Code></Error>'];
    if (query.includes('upload')) return [200, '<Result><UploadId>1</UploadId></Result>'];
    if (method === 'DELETE') objects.delete(path);
    if (method === 'PUT')
      objects.set(path, objects.get(`/${String(headers['x-amz-copy-source'])}`) ?? 0);
    if (method === 'DELETE' || method === 'PUT') return [200, '<CopyObjectResult/>'];
    if (path.endsWith('/forbidden')) return [403, denied];
    if (size !== undefined) return method === 'HEAD' ? [200, '', size] : [200, 'content'];
    if (path.startsWith('/unlistable')) return [403, denied];
    return [404, '<Error><Code>NoSuchKey</Code></Error>'];
  };
  const server = createServer((request, response) => {
    void text(request).then(() => {
      const [status, body, length = body.length] = respond(request);
      const headers = { connection: 'close', 'content-length': length };
      return response.writeHead(status, headers).end(body);
    });
  });
  const open = (bucket: string): S3Store =>
    new S3Store(
      `http://k:s@127.0.0.1:${(server.address() as AddressInfo).port}/${bucket}`,
      Date.now,
    );
  const file = { key: 'held', uploadId: '', sizeBytes: 7 };

  before(() => once(server.listen(0, '127.0.0.1'), 'listening'));
  beforeEach(() => objects.clear());
  after(() => once(server.close(), 'close'));

  // Without s3:ListBucket, Amazon S3 returns 403 for a missing object.
  it('lets a restore keep an ordinary file if the key may not list the bucket', async () => {
    objects.set('/unlistable/held', file.sizeBytes);
    await open('unlistable').setLinksEnabled(file, true);
    assert.deepEqual([...objects.keys()], ['/unlistable/held']);
  });

  it('still finds a moved file if the key may not list the bucket', async () => {
    const store = open('unlistable');
    objects.set('/unlistable/held.unlinked', file.sizeBytes);
    assert.ok(await store.has(file));
    assert.equal(await text(store.read(file)), 'content');
    await store.setLinksEnabled(file, false);
  });

  it('does not report a forbidden file as missing', async () => {
    const [store, forbidden] = [open('files'), { ...file, key: 'forbidden' }];
    const unavailable = { reason: 'BACKEND_UNAVAILABLE' };
    await assert.rejects(store.has(forbidden), unavailable);
    await assert.rejects(text(store.read(forbidden)), unavailable);
    await assert.rejects(store.setLinksEnabled(forbidden, false), unavailable);
    assert.equal(await store.has(file), false);
  });

  // Google Cloud Storage has no UploadPartCopy.
  it('moves a file in a store that cannot copy parts', async () => {
    for (const sizeBytes of [7, 2 ** 30]) {
      objects.set('/files/held', sizeBytes);
      await open('files').setLinksEnabled({ ...file, sizeBytes }, false);
      assert.deepEqual([...objects], [['/files/held.unlinked', sizeBytes]]);
    }
  });
});
