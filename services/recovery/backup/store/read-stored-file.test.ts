import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { BackupStorage } from '../contract.ts';
import { readStoredFile } from './read-stored-file.ts';

const CONTENT = Uint8Array.of(1, 2, 3);

function readAfterErrors(count: number): Promise<Uint8Array | undefined> {
  let errors = 0;
  const read = async (name: string): Promise<Uint8Array | undefined> => {
    if (name === 'part' && errors++ < count)
      throw Object.assign(new Error('I/O error'), { code: 'EIO' });
    return CONTENT;
  };
  return readStoredFile({ read } as BackupStorage, 'part');
}

describe('a file in a backup', () => {
  it('counts as damaged only after a second I/O error', async () => {
    assert.deepEqual(await readAfterErrors(1), CONTENT);
    assert.deepEqual(await readAfterErrors(2), new Uint8Array(0));
  });
});
