// @requires git-history
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { readChanges } from './git.ts';

describe('the changed paths', () => {
  let root = '';
  const git = (args: string): unknown =>
    execFileSync('git', `-c user.name=Test -c user.email=test@example.com ${args}`.split(' '), {
      cwd: root,
      env: { ...process.env, GIT_CONFIG_GLOBAL: '/dev/null' },
    });
  before(() => {
    root = mkdtempSync(join(tmpdir(), 'parley-changes-'));
    git('init -q');
    for (const name of ['first', 'old', 'morning', 'noon']) {
      if (name === 'noon') for (let i = 0; i < 18; i++) git('commit -qm empty --allow-empty');
      writeFileSync(join(root, name), name);
      git('add .');
      git(`commit -qm ${name}`);
    }
    git('mv first renamed');
    writeFileSync(join(root, 'über new'), '');
  });
  after(() => rmSync(root, { recursive: true, force: true }));

  it('include commits since the base, renames and untracked files', () => {
    assert.deepEqual(readChanges(root, 'HEAD~1').paths, ['first', 'noon', 'renamed', 'über new']);
  });

  it('are those of the last 20 commits if there is no base', () => {
    for (const base of [undefined, '']) {
      const { paths } = readChanges(root, base);
      assert.deepEqual(paths, ['first', 'morning', 'noon', 'renamed', 'über new']);
    }
  });

  it('include every unpushed commit if there is no base', () => {
    git('branch pushed HEAD~21');
    git('branch -q --set-upstream-to pushed');
    const { paths } = readChanges(root, undefined);
    git('branch --unset-upstream');
    assert.ok(paths.includes('old'));
  });

  it('have no content where a folder, or a link to one, is in place of a file', () => {
    rmSync(join(root, 'noon'));
    mkdirSync(join(root, 'noon'));
    symlinkSync(tmpdir(), join(root, 'link'));
    const { paths, readAfter } = readChanges(root, 'HEAD');
    assert.deepEqual(paths, ['first', 'noon', 'renamed', 'link', 'über new']);
    assert.deepEqual(paths.map(readAfter), [undefined, undefined, 'first', undefined, '']);
  });

  it('cannot be read from an unknown base', () => {
    assert.throws(() => readChanges(root, 'mian'), /CI_BASE names mian/);
  });
});
