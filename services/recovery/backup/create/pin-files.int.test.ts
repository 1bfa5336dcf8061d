import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { pinFiles } from './pin-files.ts';

describe('files held for a backup', () => {
  it('include all existing files, even if one is deleted meanwhile', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'parley-held-'));
    try {
      const [from, to] = [join(directory, 'keys'), join(directory, 'held')];
      mkdirSync(from);
      for (const name of ['1.state.key', '2.wal.key', '3.wal.key'])
        writeFileSync(join(from, name), name);
      await pinFiles(from, to, (name) => {
        // The file has already been listed at this point.
        if (name === '2.wal.key') rmSync(join(from, name));
        return true;
      });
      assert.deepEqual(readdirSync(to).sort(), ['1.state.key', '3.wal.key']);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });
});
