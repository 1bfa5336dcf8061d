import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { parseBackupLocation } from '../backup-location.ts';
import type { BackupStorage } from '../contract.ts';
import { testBackupStorage } from './backup-storage-contract.ts';
// The AWS library sets a global when it is first loaded, which should not be mistaken for a test leaking one.
import './s3-storage.ts';

describe('backups in a directory', () => {
  let directory: string;
  before(() => (directory = mkdtempSync(join(tmpdir(), 'parley-storage-'))));
  after(() => rmSync(directory, { recursive: true }));
  testBackupStorage(() => parseBackupLocation(directory, {}));
});

for (const status of [204, 404])
  describe(`backups in a bucket that returns ${status} for deleting a missing object`, () => {
    const objects = new Map<string, Buffer>();
    const respond = (method: string, url: URL, body: Buffer): [number, string | Buffer] => {
      const [, bucket, ...path] = url.pathname.split('/');
      const key = path.join('/');
      if (bucket !== 'bucket') return [404, '<Error><Code>NoSuchBucket</Code></Error>'];
      if (key === '') {
        const entries = [...objects]
          .filter(([name]) => name.startsWith(url.searchParams.get('prefix') ?? ''))
          .map(
            ([name, { length }]) => `<Contents><Key>${name}</Key><Size>${length}</Size></Contents>`,
          );
        return [200, `<ListBucketResult>${entries.join('')}</ListBucketResult>`];
      }
      if (method === 'PUT') objects.set(key, body);
      if (method === 'DELETE' && (objects.delete(key) || status === 204)) return [204, ''];
      const found = objects.get(key);
      if (found === undefined) return [404, '<Error><Code>NoSuchKey</Code></Error>'];
      return [200, method === 'GET' ? found : ''];
    };
    const server = createServer((request, response) => {
      void buffer(request).then((body) => {
        const [code, content] = respond(
          request.method ?? '',
          new URL(request.url ?? '', 'http://127.0.0.1'),
          body,
        );
        return response.writeHead(code, { connection: 'close' }).end(content);
      });
    });
    const open = (bucket = 'bucket'): Promise<BackupStorage> =>
      parseBackupLocation(
        `http://key:secret@127.0.0.1:${(server.address() as AddressInfo).port}/${bucket}`,
        {},
      );
    before(() => once(server.listen(0, '127.0.0.1'), 'listening'));
    after(() => once(server.close(), 'close'));

    testBackupStorage(open);

    it('reports a missing bucket', async () => {
      await assert.rejects((await open('other')).remove('file'), /NoSuchBucket/);
    });
  });
