import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it } from 'mocha';
import { diffContents, readFolder } from './folder-content.ts';

describe('generated folders', () => {
  it('are equal if their content matches, regardless of file order', () => {
    const made = new Map([
      ['a.ts', '1'],
      ['b/c.ts', '2'],
    ]);
    assert.deepEqual(diffContents(made, new Map([...made].reverse())), []);
  });

  it('report each missing, extra or outdated file once, in order', () => {
    const made = new Map([
      ['new.ts', '1'],
      ['changed.ts', '2'],
    ]);
    const committed = new Map([
      ['old.ts', '1'],
      ['changed.ts', '3'],
    ]);
    assert.deepEqual(diffContents(made, committed), [
      { path: 'changed.ts', is: 'not current' },
      { path: 'new.ts', is: 'missing' },
      { path: 'old.ts', is: 'left over' },
    ]);
  });

  it('are read recursively, and count as empty if absent', () => {
    const folder = mkdtempSync(join(tmpdir(), 'parley-folder-'));
    try {
      mkdirSync(join(folder, 'x/y'), { recursive: true });
      writeFileSync(join(folder, 'x/y/z.ts'), 'text');
      writeFileSync(join(folder, 'top.ts'), '');
      assert.deepEqual(
        readFolder(folder),
        new Map([
          ['top.ts', ''],
          ['x/y/z.ts', 'text'],
        ]),
      );
      assert.equal(readFolder(join(folder, 'absent')).size, 0);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });
});
