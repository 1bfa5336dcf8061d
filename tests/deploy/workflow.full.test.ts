// @requires actionlint
// @covers .github/workflows
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { describe, it } from 'mocha';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

describe('the GitHub Actions workflows', () => {
  it('pass actionlint', () => {
    const { status, stdout, stderr } = spawnSync('actionlint', { cwd: ROOT, encoding: 'utf8' });
    assert.equal(status, 0, stdout + stderr);
  });
});
