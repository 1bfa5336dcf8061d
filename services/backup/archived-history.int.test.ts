import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { ARCHIVE_MARKER } from '../../storage-engine/contract.ts';
import { restoreArchive, storeArchive, verifyArchive } from './archived-history.ts';

describe('archived history in backups', () => {
  it('requires the URL only on a node that has archived', async () => {
    const dataDir = mkdtempSync(join(tmpdir(), 'parley-'));
    const node = { config: { dataDir }, openHistory: async () => undefined };
    const store = () => storeArchive({ node } as never, new Map(), {} as never).next();
    try {
      assert.equal((await store()).done, true);
      writeFileSync(join(dataDir, ARCHIVE_MARKER), '');
      await assert.rejects(store(), /PARLEY_HISTORY_URL/);
    } finally {
      rmSync(dataDir, { recursive: true });
    }
  });

  it('fails verification if the restored data references segments and the backup has none', async () => {
    const verify = (keys: Uint8Array[]) => verifyArchive({} as never, [], keys, {} as never);
    await verify([]);
    await assert.rejects(verify([new Uint8Array(32)]), /missing or corrupt segments: 1/);
  });

  it('overwrites a redirect only in a full restore', async () => {
    const table = {
      get: async () => Uint8Array.of(2),
      put: async () => undefined,
      close: async () => undefined,
    };
    const options = {
      node: { openHistory: async () => table },
      backups: { read: async () => Uint8Array.of(1) },
    } as never;
    const files = [{ path: 'history/00', parts: ['a'], bytes: 1, changed: '' }];
    assert.equal(await restoreArchive(options, files, { keepsRedirects: true }), 0);
    assert.equal(await restoreArchive(options, files), 1);
  });
});
