import assert from 'node:assert/strict';
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { createExclusive } from './exclusive-file.ts';

describe('a file that is created once', () => {
  const { linkSync, fsyncSync } = fs;
  let directory: string;
  let file: string;
  beforeEach(() => {
    directory = fs.mkdtempSync(path.join(os.tmpdir(), 'parley-first-'));
    file = path.join(directory, 'it');
  });
  afterEach(() => {
    Object.assign(fs, { linkSync, fsyncSync });
    fs.rmSync(directory, { recursive: true, force: true });
  });

  for (const [where, rejection] of [
    ['', undefined],
    [' without hard links', 'EPERM'],
  ] as const) {
    it(`keeps the first writer’s content${where}, is readable only by its owner, and leaves no other files`, () => {
      if (rejection !== undefined) fs.linkSync = () => throwErrno(rejection);
      assert.equal(createExclusive(file, 'first'), true);
      assert.equal(createExclusive(file, 'second'), false);
      assert.equal(fs.readFileSync(file, 'utf8'), 'first');
      assert.equal(fs.statSync(file).mode & 0o777, 0o600);
      assert.deepEqual(fs.readdirSync(directory), ['it']);
    });

    it(`does not exist at all if it cannot be written${where}`, () => {
      if (rejection !== undefined) fs.linkSync = () => throwErrno(rejection);
      let syncs = 0;
      fs.fsyncSync = (descriptor) =>
        syncs++ === (rejection === undefined ? 0 : 1) ? throwErrno('EIO') : fsyncSync(descriptor);
      assert.throws(() => createExclusive(file, 'first'), { code: 'EIO' });
      assert.deepEqual(fs.readdirSync(directory), []);
    });
  }

  it('does not mistake other link errors for a file system without hard links', () => {
    fs.linkSync = () => throwErrno('EIO');
    assert.throws(() => createExclusive(file, 'first'), { code: 'EIO' });
    assert.deepEqual(fs.readdirSync(directory), []);
  });
});

function throwErrno(code: string): never {
  throw Object.assign(new Error(code), { code });
}
