// @requires git-history linux
// @covers .ci
/** Runs the real `.ci/run` in a small repository whose stages and tests are stand-ins. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { ROOT } from './command.ts';

const COPIED = ['.ci', '.mocharc.json', 'core', 'proto', 'tools'];
const PASSES = "it('passes', () => {});";
const EDITED = "it('still passes', () => {});";
const STAND_INS = {
  'package.json': '{"type":"module","scripts":{"check":"sh check.sh","test":"sh test.sh"}}',
  // Each stage waits for another, so the run ends only if they overlap.
  'check.sh': `touch checking; ${waitForFile('fixed-ran')}`,
  'test.sh': `${waitForFile('checking')} && touch tested`,
  '.ci/install-tools': `test -f tested; ${waitForFile('fixed-ran')}; echo "scope $1"; touch model`,
  '.ci/check-python': '#!/bin/sh\ntest -f model',
  'tools/setup.mjs': 'export const ROOT = process.cwd(); export function setup() {}',
  'tools/test/durations.json': '{"a/slow.full.test.ts":9000}',
  'a/fixed.full.test.ts':
    "// @gate\nimport fs from 'node:fs'; it('runs', () => fs.writeFileSync('fixed-ran', ''));",
  'a/slow.full.test.ts': PASSES,
  'a/old.soak.test.ts': PASSES,
};

function waitForFile(name: string): string {
  return `timeout 120 sh -c 'until [ -f ${name} ]; do sleep 0.1; done'`;
}

describe('the gate', () => {
  let root = '';
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), 'parley-gate-'));
    for (const path of COPIED)
      cpSync(join(ROOT, path), join(root, path), {
        recursive: true,
        filter: (name) => !name.endsWith('.test.ts'),
      });
    symlinkSync(join(ROOT, 'node_modules'), join(root, 'node_modules'));
    writeFiles(STAND_INS);
    for (const args of ['init -q', 'add a', 'commit -qm base']) git(args);
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  function git(args: string): void {
    execFileSync('git', `-c user.name=Test -c user.email=test@example.com ${args}`.split(' '), {
      cwd: root,
      env: { ...process.env, GIT_CONFIG_GLOBAL: '/dev/null' },
    });
  }

  function writeFiles(files: Record<string, string>): void {
    for (const [path, text] of Object.entries(files)) {
      mkdirSync(dirname(join(root, path)), { recursive: true });
      writeFileSync(join(root, path), text);
    }
  }

  function runGate(files: Record<string, string>, expectedStatus: number): string {
    writeFiles(files);
    const { status, stdout, stderr } = spawnSync(join(root, '.ci/run'), {
      encoding: 'utf8',
      env: { ...process.env, CI_BASE: '', ASSISTANT_GGUF: join(root, 'model') },
    });
    assert.equal(status, expectedStatus, stdout + stderr);
    return stdout;
  }

  it('runs changed files whatever their duration, tier and programs, but not a moved file', () => {
    git('mv a/old.soak.test.ts a/moved.soak.test.ts');
    const output = runGate(
      {
        'a/slow.full.test.ts': EDITED,
        'a/new.soak.test.ts': `// @requires assistant-model\n${EDITED}`,
      },
      0,
    );
    assert.match(output, /^\[install\] scope soak$/m);
    assert.deepEqual(output.match(/(?<=^\[full\] ok .* a\/)\w+/gm)?.sort(), [
      'fixed',
      'new',
      'slow',
    ]);
  });

  it('fails if a changed file lacks a requirement after the installation', () => {
    const output = runGate(
      {
        '.ci/install-tools': '',
        '.ci/check-python': '#!/bin/sh',
        'a/slow.full.test.ts': `// @requires assistant-model\n${EDITED}`,
      },
      1,
    );
    assert.match(output, /^FAILED a\/slow.full.test.ts cannot run without assistant-model/m);
  });

  it('stops the other stages after a failure, and ends with its output', () => {
    const output = runGate(
      { 'check.sh': 'echo wrong type >&2; exit 3', 'test.sh': 'sleep 120' },
      1,
    );
    assert.deepEqual(output.match(/(?<=^stopped .* s {2})\w+/gm)?.sort(), [
      'full',
      'install',
      'python',
      'test',
    ]);
    assert.match(output, /\nwrong type\nFAILED stage: check\nCI took/);
  });
});
