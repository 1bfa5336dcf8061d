// @covers services/recovery/backup cli/backup server/workers/backup admin/health/backup
/** Damages the backups of a broker and a gateway. The broker coordinates, so the gateway's files are relayed. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { DirectoryStorage } from '../../services/recovery/backup/store/directory-storage.ts';
import { BackupKey } from '../../services/recovery/backup/store/backup-key.ts';
import { BackupStore, getPartPath } from '../../services/recovery/backup/store/backup-store.ts';
import { BackedUpCluster, WAIT } from './backed-up-cluster.ts';

const [GATEWAY, BROKER] = [1, 2];

describe('damaged backups of a cluster', function () {
  this.timeout(2 * WAIT.timeoutMs);
  const cluster = new BackedUpCluster();
  const { place } = cluster;
  const store = new BackupStore(new DirectoryStorage(place), new BackupKey(new Uint8Array(0), ''));
  const run = (...args: string[]): Promise<string> => cluster.run(BROKER, args);

  async function fail(...args: string[]): Promise<string> {
    const { code, out, output } = await cluster.attempt(BROKER, args);
    assert.equal(code, 1, out + output);
    return out + output;
  }

  /** Changes one byte of a file in the newest backup, and returns a function that checks the repair. */
  async function damage(pattern: RegExp): Promise<() => boolean> {
    for await (const { path, parts } of store.listFiles(
      (await store.readNewest()) ?? assert.fail(),
    )) {
      if (!pattern.test(path)) continue;
      const file = join(place, getPartPath(parts[0] ?? ''));
      const intact = readFileSync(file);
      writeFileSync(
        file,
        intact.map((byte, i) => (i === 9 ? byte ^ 1 : byte)),
      );
      return () => readFileSync(file).equals(intact);
    }
    return assert.fail(`no file matches ${pattern}`);
  }

  before(async () => {
    await cluster.prepare();
    const lists = {
      PARLEY_CLUSTER_GATEWAYS: cluster.list(GATEWAY),
      PARLEY_CLUSTER_NODES: cluster.list(BROKER),
    };
    cluster.create(GATEWAY, { ...lists, ...cluster.storage, PARLEY_ROLES: 'gateway' });
    cluster.create(BROKER, { ...lists, PARLEY_ROLES: 'broker', PARLEY_BACKUP_TO: place });
    await cluster.start([BROKER, GATEWAY]);
    await cluster.signUp(GATEWAY);
    await waitFor(
      () => /passed its restore test/.test(cluster.node(BROKER).log),
      'the first test',
      WAIT,
    );
    await run('backup', 'to');
  });
  after(() => cluster.remove());

  it('fail the test and doctor until the next backup rewrites the parts', async () => {
    const repairs = [
      await damage(/^media\//),
      await damage(/cluster\.json$/),
      await damage(/\.wal$/),
    ];
    await cluster.send(GATEWAY, 'later');
    const tested = await fail('backup', 'test', place, '--read-all');
    assert.match(tested, /3 stored files are damaged.*a part of media\/.*read all stored data/s);
    assert.match(await run('backup', 'list'), /DAMAGED: 3 parts/);
    assert.match(await fail('doctor'), /stored files are damaged or missing/);
    await run('backup', 'to');
    assert.deepEqual(
      repairs.map((isRepaired) => isRepaired()),
      [true, true, true],
    );
    assert.match(await run('doctor'), /tests have read 100%/);
  });

  it('fail doctor until a loss that cannot be repaired is accepted', async () => {
    truncateSync(join(place, `backups/${(await store.readNewest())?.id}.json`), 100);
    assert.match(await fail('doctor'), /damaged or missing in 1 backup/);
    await cluster.run(GATEWAY, ['backup', 'to', place]);
    assert.match(await fail('doctor'), /damage that cannot be repaired/);
    await cluster.run(GATEWAY, ['accept-loss', '--yes']);
    await run('backup', 'test');
    await run('doctor');
  });

  it('succeed with a warning if pruning fails', async () => {
    const record = join(place, 'backups/held.record');
    rmSync(record, { force: true });
    mkdirSync(record);
    assert.match(await run('backup', 'to'), /The backup succeeded, but pruning failed/);
    assert.match(await fail('doctor'), /the last backup succeeded, but pruning failed/);
  });
});
