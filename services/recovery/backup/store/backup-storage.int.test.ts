import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, promises as fs, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { getSystemErrorName } from 'node:util';
import { after, afterEach, before, describe, it } from 'mocha';
import { BackupKey } from './backup-key.ts';
import { parseBackupLocation } from './backup-location.ts';
import { BackupStore, DamagedPartError } from './backup-store.ts';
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

for (const [kind, errno] of Object.entries({ EIO: -5, EBADMSG: -74, EUCLEAN: -117 }))
  describe(`backups on a disk that returns ${kind}`, () => {
    const { readFile, stat } = fs;
    const manifest = 'backups/20260101T000000.000Z.json';
    let store: BackupStore;
    let part: string;
    const breakFiles = (ending: string): void => {
      const error = Object.assign(new Error(kind), { errno, code: getSystemErrorName(errno) });
      Object.assign(fs, {
        readFile: (path: string) =>
          path.endsWith(ending) ? Promise.reject(error) : readFile(path),
        stat: (path: string) => (path.endsWith(ending) ? Promise.reject(error) : stat(path)),
      });
      syncBuiltinESMExports();
    };
    before(async () => {
      const storage = await parseBackupLocation(mkdtempSync(join(tmpdir(), 'parley-storage-')), {});
      store = new BackupStore(storage, new BackupKey(new Uint8Array(32), 'key'));
      await store.claim('cluster 1');
      part = await store.store(Buffer.from('part'));
      await storage.write(manifest, Buffer.from('{}'));
      await store.flush();
    });
    afterEach(() => {
      Object.assign(fs, { readFile, stat });
      syncBuiltinESMExports();
    });
    after(() => rmSync(store.label, { recursive: true }));

    it('reports an unreadable part as damaged', async () => {
      breakFiles(part);
      await assert.rejects(store.read(part, 'a file'), DamagedPartError);
      assert.ok((await store.parts()).has(part));
    });

    it('still lists an unreadable manifest', async () => {
      breakFiles(manifest);
      assert.deepEqual((await store.list()).damaged, [manifest]);
    });

    it('opens without a readable owner file', async () => {
      breakFiles('backups.json');
      assert.equal(await store.readOwner(), undefined);
    });

    it('reports an outage if no file is readable', async () => {
      breakFiles('');
      const outage = { reason: 'BACKEND_UNAVAILABLE' };
      await assert.rejects(store.read(part, 'a file'), outage);
      await assert.rejects(store.list(), outage);
      await assert.rejects(store.readOwner(), outage);
    });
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
