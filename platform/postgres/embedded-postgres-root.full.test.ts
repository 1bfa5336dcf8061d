// @requires root
/** Tests file ownership when an operator command runs the embedded PostgreSQL as root. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  existsSync,
  lstatSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  statSync,
  truncateSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { EmbeddedPostgres } from './embedded-postgres.ts';
import { resolveAccount, canReach } from './postgres-account.ts';
import { prepareBinaries } from './postgres-binaries.ts';
import { copyWithoutSymlinks } from '../../server/testing/postgres-package.ts';

const SERVICE_UID = 65_534;

describe('embedded PostgreSQL as root', () => {
  const places: string[] = [];
  const newPlace = (): string => {
    const place = mkdtempSync(join(tmpdir(), 'pg-root-'));
    places.push(place);
    return place;
  };

  before(() => {
    assert.equal(process.getuid?.(), 0, 'run this file as root');
  });
  after(() => {
    for (const place of places) rmSync(place, { recursive: true, force: true });
  });

  it('copies binaries from an inaccessible directory once, to where the account can reach them', () => {
    const closed = newPlace();
    const native = copyWithoutSymlinks(closed);
    chmodSync(closed, 0o700);
    const account = resolveAccount(undefined) ?? assert.fail('root has an account for it');
    const { postgres } = prepareBinaries(native, account, newPlace());
    const copy = dirname(dirname(postgres));
    places.push(copy);
    assert.ok(!copy.startsWith(closed) && canReach(postgres, account));
    assert.equal(lstatSync(copy).uid, 0, 'the account cannot change what it runs');
    assert.equal(lstatSync(copy).mode & 0o022, 0);
    const { uid, gid } = account;
    const version = execFileSync(postgres, ['--version'], { encoding: 'utf8', uid, gid, cwd: '/' });
    assert.match(version, /PostgreSQL/);
    assert.deepEqual(prepareBinaries(native, account, newPlace()).postgres, postgres);
    assert.ok(!existsSync(join(copy, 'lib', 'pkgconfig')));
  });

  it('gives a log that root rotates to the service account', async () => {
    const dataDir = join(newPlace(), 'data');
    mkdirSync(dataDir, { mode: 0o700 });
    const startAndStop = async (): Promise<void> => {
      const postgres = new EmbeddedPostgres({ dataDir, orphanLingerMs: 2_000 });
      try {
        await postgres.start();
      } finally {
        await postgres.stop();
      }
    };
    await startAndStop();
    chownSync(dataDir, SERVICE_UID, SERVICE_UID);
    truncateSync(join(dataDir, 'postgres.log'), 5 * 1024 * 1024);
    await startAndStop();
    assert.equal(statSync(join(dataDir, 'postgres.log')).uid, SERVICE_UID);
  });
});
