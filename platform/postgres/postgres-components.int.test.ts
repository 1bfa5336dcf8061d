import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, describe, it } from 'mocha';
import { ParleyError } from '../../core/errors.ts';
import { canReach, chooseAccount, parseAccounts } from './postgres-account.ts';
import { findInstalledBinaries, prepareBinaries } from './postgres-binaries.ts';
import { spawnError, toStartupError, buildServerArguments } from './postgres-cluster.ts';
import { isPostgresOn, readPostmaster } from './postmaster.ts';
import { copyWithoutSymlinks } from '../../server/testing/postgres-package.ts';

const places: string[] = [];

function createTempDir(): string {
  const place = mkdtempSync(join(tmpdir(), 'pgparts-'));
  places.push(place);
  return place;
}

function catchError(run: () => unknown): ParleyError {
  try {
    run();
  } catch (thrown) {
    if (thrown instanceof ParleyError) return thrown;
  }
  assert.fail('no ParleyError');
}

describe('PostgreSQL’s binaries and account', () => {
  afterEach(() => {
    for (const place of places.splice(0)) rmSync(place, { recursive: true, force: true });
  });

  it('creates the symlinks that an install without scripts omitted', () => {
    const native = copyWithoutSymlinks(createTempDir());
    const { initdb } = prepareBinaries(native, undefined, createTempDir());
    assert.equal(dirname(dirname(initdb)), native);
    assert.match(execFileSync(initdb, ['--version'], { encoding: 'utf8' }), /PostgreSQL/);
  });

  it('lets the current user access its own directories', () => {
    assert.equal(canReach(createTempDir(), undefined), true);
  });

  it('advises using an external server on a platform without binaries', () => {
    const { reason, message } = catchError(() => findInstalledBinaries('sunos-sparc'));
    assert.equal(reason, 'BACKEND_UNAVAILABLE');
    assert.match(message, /no embedded PostgreSQL binaries for sunos-sparc.*PARLEY_POSTGRES_URL/);
  });

  it('picks the file owner, then postgres, then nobody, then any non-root account when run as root', () => {
    const passwd =
      'root:x:0:0::/:/bin/sh\nann:x:1000:1000::/:/bin/sh\nnobody:x:65534:65534::/:/x\n';
    const accounts = parseAccounts(`${passwd}broken line\n`);
    assert.equal(accounts.length, 3);
    assert.equal(chooseAccount(accounts, undefined).name, 'nobody');
    assert.equal(chooseAccount(accounts, 1000).name, 'ann');
    assert.equal(chooseAccount(accounts, 77).uid, 77);
    assert.equal(chooseAccount(accounts.slice(0, 2), undefined).name, 'ann');
    const withPostgres = [...accounts, { name: 'postgres', uid: 5, gid: 5 }];
    assert.equal(chooseAccount(withPostgres, undefined).uid, 5);
    assert.match(catchError(() => chooseAccount([], undefined)).message, /adduser/);
  });

  it('checks access at every directory along the path', () => {
    const place = createTempDir();
    const account = { name: 'other', uid: 4_000_000, gid: 4_000_000 };
    chmodSync(place, 0o755);
    mkdirSync(join(place, 'a', 'b'), { recursive: true, mode: 0o755 });
    assert.equal(canReach(join(place, 'a', 'b'), account), true);
    chmodSync(join(place, 'a'), 0o700);
    assert.equal(canReach(join(place, 'a', 'b'), account), false);
    assert.equal(canReach(join(place, 'absent'), account), false);
  });

  it('turns PostgreSQL’s fatal messages into advice', () => {
    const cases: [string, RegExp][] = [
      ['initdb: error: could not write: No space left on device', /disk is full/],
      [
        'FATAL:  could not create any TCP/IP sockets\nLOG: could not bind IPv4 address',
        /port is taken/,
      ],
      ['FATAL:  lock file "postmaster.pid" already exists', /another PostgreSQL/],
      ['PANIC:  could not locate a valid checkpoint record', /damaged.*backup/],
      ['could not open file "/x/global/pg_control": No such file', /its files are missing.*backup/],
      ['FATAL:  database files are incompatible with server', /another version, or .*backup/],
      ['error: invalid page in block 0 of relation "base/5/1259"', /damaged.*backup/],
      ['FATAL:  could not create shared memory segment: No space left on device', /ipcrm/],
      ['FATAL:  could not resize shared memory segment: x', /memory/],
      ['initdb: error: could not look up effective user ID 7', /passwd/],
      ['FATAL:  data directory "/x" has invalid permissions', /PostgreSQL reported: FATAL/],
    ];
    for (const [output, meaning] of cases)
      assert.match(toStartupError(output, 'It failed').message, meaning);
    const taken = toStartupError('LOG:  could not bind IPv4 address', 'It failed');
    assert.deepEqual(taken.details, { cause: 'port-taken' });
    const musl = Object.assign(new Error('spawn'), { code: 'ENOENT' });
    assert.match(spawnError(process.execPath, musl).message, /musl.*PARLEY_POSTGRES_URL/);
  });

  it('listens only in its own directory or on loopback', () => {
    const socket = buildServerArguments('/d', { kind: 'socket' }).join(' ');
    assert.match(socket, /listen_addresses= -c port=5432$/);
    const tcp = buildServerArguments('/d', { kind: 'tcp', port: 7 }).join(' ');
    for (const each of [socket, tcp]) assert.match(each, /unix_socket_directories=\. /);
    assert.match(tcp, /listen_addresses=127\.0\.0\.1 .*port=7/);
    assert.match(tcp, /fsync=on/);
  });

  it('writes commits through the disk cache on macOS', () => {
    const method = /wal_sync_method=fsync_writethrough/;
    assert.match(buildServerArguments('/d', { kind: 'socket' }, 'darwin').join(' '), method);
    assert.doesNotMatch(buildServerArguments('/d', { kind: 'socket' }, 'linux').join(' '), method);
  });

  it('treats a missing or half-written pid file as no postmaster', () => {
    assert.equal(readPostmaster(createTempDir()), undefined);
    assert.equal(isPostgresOn(process.pid, createTempDir()), false);
  });
});
