import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { mock } from 'node:test';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { BUNDLED_PACKAGE, loadUws } from '../../gateways/websocket/uws-library.ts';
import { NOTICES } from './notices.ts';
import { UWS_BINARY, writeFakeUws } from './testing/fake-uws.ts';
import { addUws, type UwsRelease } from './uws.ts';

describe('adding uWebSockets.js to a program', () => {
  let folder = '';
  let program = '';
  let release: UwsRelease;

  function commit(repository: string, files: Readonly<Record<string, string>>): string {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(repository, name), text);
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.org'];
    const git = (...args: string[]): string =>
      execFileSync('git', [...author, ...args], { cwd: repository, encoding: 'utf8' }).trim();
    git('init', '--quiet');
    git('add', '.');
    git('commit', '--quiet', '--no-gpg-sign', '--message=release');
    return git('rev-parse', 'HEAD');
  }

  const add = (source: string, change: Partial<UwsRelease> = {}): void =>
    addUws(program, { source, node: process.execPath, release: { ...release, ...change } });

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'parley-add-uws-'));
    program = join(folder, 'program');
    const repository = join(folder, 'upstream');
    mkdirSync(program);
    writeFakeUws(repository, '1.2.3');
    const pinned = commit(repository, { 'uws_win32_x64_147.node': '' });
    commit(repository, { 'uws.js': `throw new Error('a later commit');` });
    release = { repository, version: '1.2.3', commit: pinned };
  });
  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  it('installs the pinned commit where the server finds it, with one binary and the licenses', () => {
    add('yes');
    const loaded = loadUws(join(program, 'dist/server.js'));
    assert.deepEqual([typeof loaded.library?.App, loaded.isBundled], ['function', true]);
    const files = readdirSync(join(program, 'node_modules', BUNDLED_PACKAGE));
    assert.deepEqual(files.toSorted(), ['package.json', 'uws.js', UWS_BINARY]);
    const notices = readFileSync(join(program, NOTICES), 'utf8');
    assert.match(notices, /^uWebSockets\.js 1\.2\.3[^]*--- BoringSSL ---[^]*--- LSQUIC/m);
  });

  it('fails with the alternatives if the repository lacks the commit', () => {
    assert.throws(() => add('yes', { commit: '1'.repeat(40) }), /cannot download[^]*--uws no/);
  });

  it('rejects a local copy of another version, or without the binary', () => {
    assert.throws(() => add(release.repository, { version: '1.2.4' }), /has version 1\.2\.3/);
    rmSync(join(release.repository, UWS_BINARY));
    assert.throws(() => add(release.repository), /has no uws_\w+\.node/);
  });

  it('rejects a copy that does not load', () => {
    assert.throws(() => add(release.repository), /did not load[^]*--uws no[^]*a later commit/);
  });

  it('rejects a copy that loads but does not carry the message', () => {
    writeFakeUws(release.repository, '1.2.3', 'data.slice(1)');
    assert.throws(() => add(release.repository), /did not echo the message/);
  });

  it('includes a copy with a warning if the C library is too old to check it', () => {
    const error = "libc.so.6: version `GLIBC_2.38' not found";
    writeFileSync(join(release.repository, 'uws.js'), `throw new Error("${error}");`);
    const write = mock.method(process.stderr, 'write', () => true);
    try {
      add(release.repository);
    } finally {
      write.mock.restore();
    }
    assert.match(
      String(write.mock.calls.at(-1)?.arguments[0]),
      /^WARNING: .*not checked.*GLIBC_2\.38/,
    );
    assert.deepEqual(readdirSync(join(program, 'node_modules')), [BUNDLED_PACKAGE]);
  });

  it('checks a copy without the build machine’s proxy', async () => {
    const { env } = process;
    const proxy = `http://127.0.0.1:${await findFreePort()}`;
    process.env = { ...env, NODE_USE_ENV_PROXY: '1', http_proxy: proxy, no_proxy: 'example.org' };
    try {
      assert.doesNotThrow(() => add('yes'));
    } finally {
      process.env = env;
    }
  });

  it('can omit the library', () => {
    add('no');
    assert.deepEqual(readdirSync(program), []);
  });
});
