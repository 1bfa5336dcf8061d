import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, it } from 'mocha';
import { alwaysEncrypts } from '../../platform/outbound/s3-access.ts';
import { checkBucket, checkBucketEncryption } from './bucket-check.ts';

describe('the bucket check', () => {
  // https://github.com/gobackup/gobackup/issues/268, https://github.com/treeverse/lakeFS/issues/3613
  for (const code of ['PathStyleDomainForbidden', 'SecondLevelDomainForbidden'])
    it(`explains ${code}`, async () => {
      const store = createServer((_, response) =>
        response.writeHead(403).end(`<Error><Code>${code}</Code><Message>No</Message></Error>`),
      ).listen(0, '127.0.0.1');
      await once(store, 'listening');
      const { port } = store.address() as AddressInfo;
      const found = await checkBucket(`http://key:secret@127.0.0.1:${port}/media`, '');
      store.closeAllConnections();
      store.close();
      assert.match(found?.fix ?? '', /path-style/);
    });
});

describe('the check of a bucket’s encryption', () => {
  const toError = (code: string): string => `<Error><Code>${code}</Code></Error>`;
  const denied = [403, toError('AccessDenied')] as const;

  /** `setting` is the response to GetBucketEncryption. */
  async function check(setting: readonly [number, string], objectHeaders = {}): Promise<string> {
    const objects = new Set<string>();
    const store = createServer((request, response) => {
      const { method, url = '' } = request.resume();
      const [path = ''] = url.split('?');
      if (method === 'POST' && url.includes('uploadId')) objects.add(path);
      if (method === 'DELETE' && !url.includes('uploadId')) objects.delete(path);
      if (url.includes('?encryption')) response.writeHead(setting[0]).end(setting[1]);
      else if (method === 'HEAD') response.writeHead(200, objectHeaders).end();
      else response.end('<R><UploadId>1</UploadId><Part><PartNumber>1</PartNumber></Part></R>');
    }).listen(0, '127.0.0.1');
    await once(store, 'listening');
    const { port } = store.address() as AddressInfo;
    const found = await checkBucketEncryption(`http://key:secret@127.0.0.1:${port}/media`);
    store.close().closeAllConnections();
    assert.deepEqual([...objects], []);
    assert.notEqual(found && found.isAdvice === true, false);
    return found === undefined ? 'encrypted' : `${found.cause}: ${found.fix}`;
  }

  it('trusts the header of a written object, without the permission to read the setting', async () => {
    assert.equal(await check(denied, { 'x-amz-server-side-encryption': 'AES256' }), 'encrypted');
  });

  it('recognizes the providers that always encrypt by their host names', () => {
    const hosts = ['a1.eu.r2.cloudflarestorage.com', 'storage.googleapis.com'];
    assert.deepEqual(hosts.map(alwaysEncrypts), [true, true]);
    assert.ok(!hosts.some((host) => alwaysEncrypts(`${host}.example`)));
  });

  it('warns if the bucket has no default encryption', async () => {
    const missing = toError('ServerSideEncryptionConfigurationNotFoundError');
    assert.match(await check([404, missing]), /does not encrypt.*: enable the bucket’s default/);
  });

  it('reports any other response as unknown', async () => {
    assert.match(await check(denied), /is unknown.*: allow s3:GetEncryptionConfiguration/);
    assert.match(await check([501, toError('NotImplemented')]), /is unknown.*NotImplemented/);
    assert.match(await check([200, '<ListBucketResult/>']), /is unknown.*did not confirm/);
  });
});
