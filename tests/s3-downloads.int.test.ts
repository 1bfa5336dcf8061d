/** Tests backups against a bucket that interrupts downloads, or reports missing objects as forbidden. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Readable } from 'node:stream';
import { after, before, describe, it } from 'mocha';
import { S3Storage } from '../services/recovery/backup/store/s3-storage.ts';
import type { BackupNode } from '../services/recovery/backup/backup-node.ts';
import { checkRestoreTargets } from '../services/recovery/backup/restore/restore-database-checks.ts';
import {
  storeFiles,
  type StoreFilesOptions,
} from '../services/recovery/backup/create/stored-files.ts';
import type { Database } from '../platform/database/database.ts';
import { readId } from '../platform/database/rows.ts';
import { S3Store } from '../services/media/adapters/s3-store.ts';

const CONTENT = 'contents';

describe('an unreliable bucket', () => {
  const requested = new Set<string>();
  const server = createServer(({ url = '' }, response) => {
    if (/^\/unlistable\/(?!present)/.test(url))
      response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>');
    else if (url.includes('interrupted') && !requested.has(url))
      response
        .writeHead(200, { 'content-length': CONTENT.length })
        .write('c', () => response.socket?.end());
    else response.end(CONTENT);
    requested.add(url);
  });
  let host: string;

  before(async () => {
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const address = server.address();
    assert.ok(typeof address === 'object' && address !== null);
    host = `127.0.0.1:${address.port}`;
  });
  after(() => {
    server.closeAllConnections();
    server.close();
  });

  function createNode(bucket: string): BackupNode {
    const store = new S3Store(`http://key:secret@${host}/${bucket}`, () => 0);
    return {
      openFiles: async () => ({ store, secret: new Uint8Array(32) }),
    } as unknown as BackupNode;
  }

  /** Returns the number of files whose contents were copied. */
  async function backUp(bucket: string, keys: readonly string[]): Promise<number> {
    let copied = 0;
    const options = {
      node: createNode(bucket),
      backups: { store: async () => String(copied++) },
      known: new Map(),
      throttle: { wait: async () => undefined },
      addFile: async () => undefined,
    } as unknown as StoreFilesOptions;
    const files = keys.map((key) => ({
      mediaId: readId('med', { id: randomUUID() }, 'id'),
      file: { key, uploadId: '', sizeBytes: CONTENT.length },
    }));
    await storeFiles(
      options,
      { query: async () => [] } as unknown as Database,
      Readable.from(files),
    );
    return copied;
  }

  it('yields a backup part after an interrupted download', async () => {
    const credentials = { accessKeyId: 'key', secretAccessKey: 'secret', sessionToken: '' };
    const location = { endpoint: `http://${host}`, region: 'us-east-1', bucket: 'b', folder: '' };
    const part = await new S3Storage({ ...credentials, ...location }).read('interrupted');
    assert.equal(new TextDecoder().decode(part), CONTENT);
  });

  it('yields an uploaded file after an interrupted download', async () => {
    assert.equal(await backUp('media', ['interrupted']), 1);
  });

  it('yields the files that follow missing ones, without permission to list', async () => {
    const missing = Array.from({ length: 8 }, (_, i) => `missing${i}`);
    assert.equal(await backUp('unlistable', [...missing, 'present']), 1);
  });

  it('fails a restore with advice about permissions', async () => {
    await assert.rejects(
      checkRestoreTargets({ node: createNode('unlistable'), clusterId: '' }),
      /AccessDenied.*may list/,
    );
  });
});
