// @requires linux lsof ps
// @covers platform/postgres platform/data-directory/process-state platform/data-directory/data-directory
/** Repeats the tests of process handling as on macOS: without /proc, and with a long temporary path behind a symlink. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const MOCHA = ['node_modules/mocha/bin/mocha.js', '--exit', '--timeout', '120000'];
/** The length of /var/folders/xx/…/T. */
const TMPDIR_LENGTH = 48;
const FILES = [
  'platform/data-directory/data-directory.int.test.ts',
  'platform/postgres/embedded-postgres.full.test.ts',
  'platform/postgres/orphaned-backend.full.test.ts',
];

describe('on a system without /proc', () => {
  let folder = '';
  let link = '';

  before(() => {
    folder = mkdtempSync('/tmp/parley-');
    link = `${folder}/`.padEnd(TMPDIR_LENGTH, 'x');
    mkdirSync(join(folder, 'private'));
    for (const path of [folder, join(folder, 'private')]) chmodSync(path, 0o755);
    symlinkSync('private', link);
  });
  after(() => rmSync(folder, { recursive: true, force: true }));

  for (const file of FILES)
    it(`${file} passes`, () => {
      const preload = `--import=${new URL('./hide-proc.ts', import.meta.url).href}`;
      const { status, stdout, stderr } = spawnSync(process.execPath, [...MOCHA, file], {
        cwd: ROOT,
        env: { ...process.env, TMPDIR: link, NODE_OPTIONS: preload },
        encoding: 'utf8',
      });
      assert.equal(status, 0, stdout + stderr);
      assert.match(stdout, /\b[1-9]\d* passing/);
    });
});
