import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { S3Store } from './adapters/s3-store.ts';
import { checkBucket } from './bucket-check.ts';

describe('a bucket with incomplete permissions', function () {
  this.timeout(60_000);
  const { env } = process;
  const denied = '<Error><Code>AccessDenied</Code></Error>';
  let [content, host, directory] = ['', '', ''];
  const deletions: string[] = [];
  const respond = (method: string, url: string, body: string): [number, string] => {
    if (url.startsWith('/sts')) return [403, `<ErrorResponse>${denied}</ErrorResponse>`];
    if (url.startsWith('/denied')) return [403, denied];
    if (url.startsWith('/revoked')) return [403, '<Error><Code>InvalidAccessKeyId</Code></Error>'];
    if (url.startsWith('/expired')) return [400, '<Error><Code>ExpiredToken</Code></Error>'];
    if (method === 'DELETE') deletions.push(url);
    if (method === 'HEAD') return [url.startsWith('/unlistable') ? 403 : 404, ''];
    if (method === 'PUT') content = body;
    if (method === 'GET' && !url.includes('uploadId')) return [200, content];
    const part = `<Part><PartNumber>1</PartNumber><Size>${content.length}</Size></Part>`;
    return [200, `<Result><UploadId>1</UploadId>${part}</Result>`];
  };
  const server = createServer((request, response) => {
    void text(request).then((body) => {
      const [status, reply] = respond(request.method ?? '', request.url ?? '', body);
      return response.writeHead(status, { connection: 'close' }).end(reply);
    });
  });

  before(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    directory = mkdtempSync(join(tmpdir(), 'parley-role-'));
    writeFileSync(join(directory, 'token'), 'token');
    // The chain must reach nothing but the mock.
    process.env = {
      AWS_EC2_METADATA_DISABLED: 'true',
      AWS_CONFIG_FILE: '/dev/null',
      AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
      AWS_ENDPOINT_URL_STS: `http://${host}/sts`,
      AWS_WEB_IDENTITY_TOKEN_FILE: join(directory, 'token'),
      AWS_ROLE_ARN: 'arn:aws:iam::123456789012:role/parley',
    };
  });
  after(async () => {
    process.env = env;
    rmSync(directory, { recursive: true });
    await once(server.close(), 'close');
  });

  it('keeps no pieces if it cannot be listed', async () => {
    const { pieces } = new S3Store(`http://k:s@${host}/denied`, Date.now);
    assert.equal(await pieces.list('key'), undefined);
  });

  it('distinguishes a rejection by STS from a rejection by the bucket', async () => {
    const url = `http://${host}/files?credentials=aws`;
    // After AccessDenied, the server stops checking the owner of the bucket.
    await assert.rejects(new S3Store(url, Date.now).readMarker(), /\(RoleNotAssumed\)/);
    assert.match((await checkBucket(url, ''))?.fix ?? '', /trust policy/);
    assert.match((await checkBucket(`http://k:s@${host}/denied`, ''))?.fix ?? '', /allow the key/);
  });

  const probe = (bucket: string): Promise<void> =>
    new S3Store(`http://k:s@${host}/${bucket}`, Date.now).probe();

  it('fails the probe if the key has lost its access', async () => {
    await assert.rejects(probe('revoked'), /unavailable \(InvalidAccessKeyId\)/);
    await assert.rejects(probe('expired'), /unavailable \(ExpiredToken\)/);
    await assert.rejects(probe('denied'), /unavailable \(AccessDenied\)/);
  });

  it('passes the probe without a marker, and leaves no upload behind', async () => {
    deletions.length = 0;
    await probe('files');
    await probe('unlistable');
    await waitFor(() => deletions.length > 0, 'the end of the upload');
    assert.match(deletions.join(), /^\/unlistable\/probe-.*uploadId=1/);
  });

  it('notes a key that gets 403 for missing objects', async () => {
    assert.equal(await checkBucket(`http://k:s@${host}/files`, ''), undefined);
    const found = await checkBucket(`http://k:s@${host}/unlistable`, '');
    assert.match(found?.fix ?? '', /s3:ListBucket/);
  });
});
