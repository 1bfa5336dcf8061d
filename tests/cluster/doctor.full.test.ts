// @covers admin/health admin/split cli/doctor cli/awaited-nodes cli/check-all-files cli/shard
/** Damages a cluster of nodes with different roles, and checks that every node reports the damage. */
import assert from 'node:assert/strict';
import { readdirSync, renameSync, rmSync, symlinkSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { withDatabase } from '../../services/recovery/ownership/database-guard.ts';
import { toStorageKey } from '../../services/media/file-names.ts';
import { waitForExit } from '../harness/cli.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { MediaClient, createRandomBytes } from '../harness/users/media-client.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { DoctorFixture, WAIT, callAdmin, expectProblems, fetchProblems } from './doctor-fixture.ts';

/** Backups and their tests run one after another at low priority, so a busy machine delays them most. */
const BACKUP_WAIT = { ...WAIT, timeoutMs: 240_000 };

describe('`parley doctor` in a cluster', function () {
  this.timeout(400_000);
  const fixture = new DoctorFixture();
  const media = join(fixture.root, 'media');
  /** A link to the backup destination, which stands in for node 1's mount. */
  const mount = join(fixture.root, 'mount');
  const disk = join(fixture.root, 'disk');
  const addresses: string[] = [];
  let one: ServerUnderTest;
  let two: ServerUnderTest;
  let three: ServerUnderTest;

  before(async () => {
    mkdirSync(disk);
    symlinkSync(disk, mount);
    while (addresses.length < 3) addresses.push(`127.0.0.1:${await findFreePort()}`);
    const list = addresses.map((address, i) => `${i + 1}=${address}`);
    one = fixture.addNode({
      ...(await fixture.startDatabase()),
      PARLEY_CLUSTER_NODES: list[0] ?? '',
      PARLEY_MEDIA_DIR: media,
      PARLEY_BACKUP_TO: join(mount, 'backups'),
    });
    const broker = { PARLEY_ROLES: 'broker', PARLEY_CLUSTER_NODES: list.join() };
    [two, three] = [fixture.addNode(broker), fixture.addNode(broker)];
    await one.start();
  });
  after(() => fixture.remove());

  it('passes during growth only once every shard has three replicas', async () => {
    await expectProblems([one]);
    for (const address of addresses.slice(1))
      await callAdmin(one, (admin) => admin.addNode({ address }));
    assert.match((await fetchProblems(one)).join(), /2 of 2 shards have fewer than 3 caught-up/);
    const growthMs = Date.now();
    await Promise.all([two.start(), three.start()]);
    await expectProblems([one]);
    const { shards } = await callAdmin(one, (admin) => admin.getCluster({}));
    assert.deepEqual(
      shards.map(({ followers }) => followers.length),
      [2, 2],
    );
    // This backup would otherwise meet the faults of the later tests.
    await waitForSuccess(async () => {
      const status = await callAdmin(one, (admin) => admin.getBackupStatus({}));
      const isNew = status.shardTimesMs.some((timeMs) => timeMs > growthMs);
      assert.ok(isNew && !status.running && !status.due, `${JSON.stringify(status)}\n${one.log}`);
    }, BACKUP_WAIT);
  });

  it('reports a broken backup destination on every node, and in the metrics', async () => {
    const isTested = async (): Promise<boolean> =>
      (await callAdmin(one, (admin) => admin.getBackupStatus({}))).test !== undefined;
    await waitFor(isTested, 'the scheduled test, which writes to the destination', WAIT);
    rmSync(mount);
    writeFileSync(mount, '');
    await expectProblems([one, two, three], /^node 1 cannot read its backup destination/);
    await waitForSuccess(async () => {
      const page = await (await fetch(`${two.url}/metrics`)).text();
      assert.match(page, /^parley_health_check\{check="backups",status="failed"\} 1$/m);
    }, WAIT);
    rmSync(mount);
    await expectProblems([two], /^there is no backup$/);
    symlinkSync(disk, mount);
    await expectProblems([two]);
  });

  it('finds a file outside the sample with --all-files, and reports it until it returns', async () => {
    const ana = await MediaClient.signUp(one, 'ana');
    const ids: string[] = [];
    while (ids.length < 101)
      ids.push(await ana.upload(createRandomBytes(10), { mimeType: 'application/pdf' }));
    const lost = ids.toSorted()[50] ?? '';
    const name = readdirSync(media, { recursive: true, encoding: 'utf8' }).find((path) =>
      path.includes(toStorageKey(lost)),
    );
    const [path, aside] = [
      join(media, name ?? assert.fail('no file')),
      join(fixture.root, 'aside'),
    ];
    renameSync(path, aside);
    const cli = new BackupRunner(two);
    assert.match(
      (await cli.run(['doctor'])).output,
      /files +passed +100 recorded files checked, a sample/,
    );
    const { code, output } = await cli.run(['doctor', '--all-files']);
    assert.equal(code, 1);
    assert.match(output, new RegExp(`Missing: ${lost}.*files +failed +101 recorded files`, 's'));
    await expectProblems([three], /^node 1 cannot find 1 of 101 checked files/);
    renameSync(aside, path);
    await expectProblems([three]);
  });

  it('reports stalled search indexing until it resumes', async () => {
    const renameTable = (from: string, to: string): Promise<unknown> =>
      withDatabase({ url: one.settings['PARLEY_POSTGRES_URL'] ?? '' }, (database) =>
        database.session((session) =>
          session.run(`alter table parley_consumers.${from} rename to ${to}`),
        ),
      );
    await renameTable('workers', 'moved');
    await waitForSuccess(
      async () =>
        assert.match(
          (await fetchProblems(two)).join(),
          /node 1 has made no progress with search indexing/,
        ),
      { timeoutMs: 180_000, intervalMs: 5000 },
    );
    await renameTable('moved', 'workers');
    await expectProblems([two]);
  });

  it('names a frozen node, from another node and from its own data directory', async () => {
    process.kill(three.pid, 'SIGSTOP');
    try {
      const { code, out, output } = await runTimedDoctor(one);
      assert.equal(code, 1);
      assert.match(output, /^Waiting for node 3 to respond.*backups +unknown/ms);
      assert.match(out, /^node 3 is unreachable.*^could not check .*: node 3 did not respond/ms);
      const own = await runTimedDoctor(three);
      assert.equal(own.code, 1);
      assert.match(own.out, /^node 3 is not responding/);
    } finally {
      process.kill(three.pid, 'SIGCONT');
    }
    await expectProblems([one]);
  });

  it('does not report a node as unreachable if it responds after it was named', async () => {
    process.kill(three.pid, 'SIGSTOP');
    const child = new BackupRunner(one).start(['doctor']);
    child.stderr?.on('data', (text: Buffer) => {
      if (text.includes('node 3')) process.kill(three.pid, 'SIGCONT');
    });
    const { out, output } = await waitForExit(child).finally(() =>
      process.kill(three.pid, 'SIGCONT'),
    );
    assert.match(output, /Waiting for node 3/);
    assert.doesNotMatch(out, /unreachable/);
    await expectProblems([one]);
  });

  it('`shard split` names a killed node, and finishes when it returns', async () => {
    const child = new BackupRunner(one).start(['shard', 'split', '--to', '16', '--yes']);
    const exited = waitForExit(child);
    let printed = '';
    child.stderr?.on('data', (text: Buffer) => (printed += text.toString()));
    await waitFor(() => printed.includes('Splitting'), 'the first doubling', {
      ...WAIT,
      intervalMs: 10,
    });
    await three.kill();
    await waitForSuccess(async () => assert.match(printed, /node 3 is unreachable/), WAIT);
    await three.start();
    const { code, output } = await exited;
    assert.equal(code, 0, output);
    await expectProblems([two]);
  });
});

async function runTimedDoctor(node: ServerUnderTest): ReturnType<typeof waitForExit> {
  const beganMs = performance.now();
  const elapsed = (): string => ((performance.now() - beganMs) / 1000).toFixed(1);
  const child = new BackupRunner(node).start(['doctor']);
  let named = '';
  const onData = (text: Buffer): void => {
    if (text.includes('node 3')) named ||= elapsed();
  };
  for (const stream of [child.stdout, child.stderr]) stream?.on('data', onData);
  const result = await waitForExit(child);
  process.stdout.write(
    `NOTE doctor on node ${node.settings['PARLEY_NODE_ID']} named the frozen node after ${named} s, and exited after ${elapsed()} s\n`,
  );
  return result;
}
