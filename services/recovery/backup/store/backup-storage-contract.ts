/** The tests that every backup destination must pass. */
import assert from 'node:assert/strict';
import { it } from 'mocha';
import type { BackupStorage, StoredFile } from '../contract.ts';

export function testBackupStorage(open: () => Promise<BackupStorage>): void {
  it('replaces, lists and removes a file', async () => {
    const storage = await open();
    const name = 'parts/a/file';
    for (const text of ['first', 'second']) await storage.write(name, Buffer.from(text));
    await storage.settle();
    assert.equal(new TextDecoder().decode(await storage.read(name)), 'second');
    const listed: StoredFile[] = [];
    for (const folder of ['parts', 'part'])
      for await (const file of storage.list(folder)) listed.push(file);
    assert.deepEqual(listed, [{ name, bytes: 6 }]);
    await storage.remove(name);
    assert.equal(await storage.read(name), undefined);
  });

  it('removes a missing file without an error', async () => {
    await assert.doesNotReject((await open()).remove('backups/missing'));
  });
}
