import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, describe, it } from 'mocha';

const PARLEY = fileURLToPath(new URL('../tools/parley.ts', import.meta.url));

describe('a settings file that moves the data directory', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'parley-moved-'));
  after(() => rmSync(cwd, { recursive: true }));

  for (const args of [
    ['migrate', '--to-media-dir', 'files'],
    ['join', 'code'],
  ])
    it(`stops parley ${args[0]} from saving settings that the server would not read`, () => {
      writeFileSync(join(cwd, 'data.env'), 'PARLEY_DATA_DIR=moved\n');
      const { stderr } = spawnSync(process.execPath, [...process.execArgv, PARLEY, ...args], {
        cwd,
        encoding: 'utf8',
      });
      assert.match(stderr, /saves settings in \S+moved\.env, but the server reads \S+data\.env/);
      assert.deepEqual(readdirSync(cwd), ['data.env']);
    });
});
