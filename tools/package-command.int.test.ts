import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { it } from 'mocha';

it('reports in one line that a package was not built because npm scripts are disabled', () => {
  const installed = mkdtempSync(join(tmpdir(), 'parley-unbuilt-'));
  try {
    const command = join(installed, 'tools/parley.cjs');
    for (const name of ['parley.cjs', 'check-node.cjs'])
      cpSync(join(import.meta.dirname, name), join(installed, 'tools', name));
    const ended = spawnSync(process.execPath, [command, 'start'], { encoding: 'utf8' });
    assert.equal(ended.status, 1);
    assert.match(ended.stderr, /^parley was installed without being built.*ignore-scripts.*\n$/);
  } finally {
    rmSync(installed, { recursive: true, force: true });
  }
});
