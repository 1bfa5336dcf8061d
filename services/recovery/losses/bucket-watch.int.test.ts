import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import type { Row } from '../../../platform/database/database.ts';
import type { FileStore } from '../../media/ports.ts';
import { createFileProbe } from './copy-probes.ts';
import { FileWatch } from './file-watch.ts';
import { KnownWrites } from './known-writes.ts';
import { SplitWatch } from './split-watch.ts';

function createBucket(keys: ReadonlySet<string>): FileStore {
  const bucket: Pick<FileStore, 'has'> = {
    has: async ({ key }) => keys.has(key) || assert.fail('403'),
  };
  return bucket as FileStore;
}

describe('a bucket that rejects requests for missing objects', () => {
  it('is compared with every peer that responds', async () => {
    const keys = new Set<string>();
    const own = createFileProbe(createBucket(keys));
    const peers = new Map([
      [3, own],
      [4, createFileProbe(createBucket(new Set<string>()))],
    ]);
    const watch = new SplitWatch({
      node: 1,
      store: 'files',
      log: NOOP_LOGGER,
      probe: () => ({
        has: (value) => own.has(value),
        write: async (value) => keys.add(`doctor-${value}`),
      }),
      getCalls: (node) => ({
        readStoreProbe: async ({ value = '' }) => ({
          found: await (peers.get(node) ?? assert.fail('unavailable')).has(value),
        }),
      }),
    });
    assert.deepEqual([await watch.check([1, 2], false), keys.size], [[], 0]);
    assert.deepEqual([await watch.check([1, 2, 3], false), keys.size], [[], 1]);
    await assert.rejects(watch.check([1, 2, 4], false), /403/);
  });

  it('fails the check of an upload only until the upload is deleted', async () => {
    const [key, dataDir] = [randomUUID(), mkdtempSync(join(tmpdir(), 'parley-watch-'))];
    const rows: Row[] = [{ media_id: key, size_bytes: 1, renditions: '[]', state: 'ready' }];
    const known = new KnownWrites(dataDir).update({ files: [{ key, uploadId: '', sizeBytes: 1 }] });
    const check = (): Promise<void> =>
      new FileWatch({
        node: 1,
        known,
        log: NOOP_LOGGER,
        database: () => ({ query: async () => rows }),
        files: () => createBucket(new Set<string>()),
      }).check.run();
    try {
      await assert.rejects(check(), /403/);
      rows.pop();
      await check();
      assert.deepEqual(known.current.files, []);
    } finally {
      rmSync(dataDir, { recursive: true });
    }
  });
});
