/** Tests the S3 adapters against a bucket that accepts connections and never responds. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { S3Storage } from '../services/recovery/backup/store/s3-storage.ts';
import { S3Store } from '../services/media/adapters/s3-store.ts';
import { VirtualTime } from '../core/testing/virtual-time.ts';
import { waitFor } from '../core/testing/wait-for.ts';
import { StoreHealth } from '../services/media/store-health.ts';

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
    await assert.rejects(store.probe(), isTimeout);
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

describe('a bucket that hangs and recovers', () => {
  const file = { key: 'file', uploadId: '', sizeBytes: 1 };
  const held: ServerResponse[] = [];
  let [probeStatus, isHolding, sockets] = [404, true, 0];
  const bucket = createServer(({ url = '' }, response) => {
    if (url.includes('X-Amz-Signature')) response.writeHead(probeStatus).end();
    else if (isHolding) sockets = held.push(response);
    else response.writeHead(404).end();
  });
  before(() => once(bucket.listen(0, '127.0.0.1'), 'listening'));
  after(() => bucket.close().closeAllConnections());

  it('gets 50 connections from all clients, and no calls while its probe fails', async () => {
    const url = `http://key:secret@127.0.0.1:${(bucket.address() as AddressInfo).port}/media`;
    const time = new VirtualTime();
    const health = new StoreHealth(new S3Store(url, Date.now), time, time);
    const calls = [health.files, new S3Store(url, Date.now)].flatMap((store) =>
      Array.from({ length: 30 }, () => store.has(file)),
    );
    await waitFor(() => sockets >= 50, 'a full pool');
    assert.equal(await health.check(), undefined, 'a busy pool is not an outage');
    probeStatus = 403;
    await new S3Store(url, Date.now, { deadlineMs: 500 }).probe();
    probeStatus = 504;
    time.skip(1_000);
    await waitFor(() => health.outage !== undefined, 'the outage');
    await assert.rejects(health.files.has(file), /HTTP 504/);
    await assert.rejects(buffer(health.files.read(file)), /HTTP 504/);
    assert.equal(sockets, 50);
    [probeStatus, isHolding] = [200, false];
    for (const response of held) response.writeHead(404).end();
    await Promise.all(calls);
    time.skip(1_000);
    await waitFor(() => health.outage === undefined, 'the recovery');
    assert.equal(await health.files.has(file), false);
  });
});
