// @covers admin/health
/** Lets 0.3.0 damage an installation, upgrades it, and follows the advice of `parley doctor`. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, before, beforeEach, describe, it } from 'mocha';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitForSuccess } from '../../core/testing/wait-for.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { MediaClient, createRandomBytes } from '../harness/users/media-client.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { CURRENT_VERSION, extractRelease, type Version } from '../upgrade/versions.ts';
import { DoctorFixture, WAIT, callAdmin, expectProblems } from './doctor-fixture.ts';

type Env = Readonly<Record<string, string>>;

describe('`parley doctor` after 0.3.0', function () {
  this.timeout(600_000);
  let old: Version;
  let fixture: DoctorFixture;
  before(async () => {
    old = await extractRelease('e89b1c86');
  });
  beforeEach(() => {
    fixture = new DoctorFixture();
  });
  afterEach(() => fixture.remove());

  it('reports a switch to an empty database', async () => {
    const node = fixture.addNode();
    await restart(node, old);
    await MediaClient.signUp(node, 'ana');
    const empty = await fixture.startDatabase();
    await restart(node, old, empty);
    await MediaClient.signUp(node, 'ana');
    await restart(node, CURRENT_VERSION, empty);
    await expectProblems([node], /^node 1 uses a database that was not copied/);

    await node.stop();
    const copy = await fixture.startDatabase();
    await runCommand(node, ['adopt', 'database', '--yes']);
    await runCommand(node, ['user', 'copy'], copy);
    await node.start(copy);
    await expectProblems([node]);
    assert.match((await new BackupRunner(node).run(['doctor'])).output, /backups +off +declined/);
  });

  it('reports the webhooks and files that a conversion left behind', async () => {
    const node = fixture.addNode();
    await restart(node, old);
    await (await MediaClient.signUp(node, 'ana')).upload(createRandomBytes(10));
    const webhook = { url: `${node.url}/livez`, topics: ['group-events'] };
    await callAdmin(node, (admin) => admin.addWebhook(webhook));
    await node.stop();
    const database = await fixture.startDatabase();
    await runCommand(node, ['user', 'copy'], database);
    const converted = {
      ...database,
      PARLEY_CLUSTER_NODES: `1=127.0.0.1:${await findFreePort()}`,
    };
    await node.start(converted);
    await restart(node, CURRENT_VERSION, converted);
    await expectProblems([node], /copied without 1 webhook/, /because uploads are disabled/);

    await callAdmin(node, (admin) => admin.addWebhook(webhook));
    const shared = join(fixture.root, 'media');
    cpSync(join(node.dataDir, 'media'), shared, { recursive: true });
    await restart(node, CURRENT_VERSION, { ...converted, PARLEY_MEDIA_DIR: shared });
    await expectProblems([node]);
  });

  it('reports the positions and files that a restore left behind', async () => {
    const [own, address] = [
      `1=127.0.0.1:${await findFreePort()}`,
      `127.0.0.1:${await findFreePort()}`,
    ];
    const both = { PARLEY_CLUSTER_NODES: `${own},2=${address}` };
    const one = fixture.addNode({
      ...(await fixture.startDatabase()),
      PARLEY_CLUSTER_NODES: own,
      PARLEY_MEDIA_DIR: join(fixture.root, 'media'),
    });
    const two = fixture.addNode({ ...both, PARLEY_ROLES: 'broker' });
    await restart(one, old);
    await waitForSuccess(() => callAdmin(one, (admin) => admin.addNode({ address })), WAIT);
    await restart(two, old);
    const ana = await MediaClient.signUp(one, 'ana');
    const mediaId = await ana.upload(createRandomBytes(10));
    await ana.send(`direct:${ana.userId}`, mediaId);
    const backups = join(fixture.root, 'backups');
    await runCommand(one, ['backup', 'to', backups]);
    await ana.requestOk(`DELETE /v1/media/${mediaId}`);
    await runCommand(one, ['shard', 'split', '--to', '4', '--yes']);
    await waitForSuccess(
      async () => assert.equal((await callAdmin(one, (admin) => admin.getSearch({}))).shards, 4),
      WAIT,
    );
    await Promise.all([one.stop(), two.stop()]);
    for (const { dataDir } of [one, two]) rmSync(dataDir, { recursive: true });
    await runCommand(one, ['restore', backups]);
    await one.start();
    await two.start();

    await two.stop();
    await restart(one, CURRENT_VERSION);
    await restart(two, CURRENT_VERSION);
    // Once upgraded, the node adds itself and receives its replicas.
    await expectProblems(
      [one, two],
      /^search and event consumers are stalled.* 4 shards, but there are 2/,
    );
    assert.match(
      (await new BackupRunner(two).run(['doctor'])).output,
      /1 of 1 sampled attachments have no file/,
    );

    await runCommand(one, ['shard', 'split', '--to', '4', '--yes']);
    await expectProblems([one]);
  });
});

async function restart(node: ServerUnderTest, version: Version, env: Env = {}): Promise<void> {
  await node.stop();
  node.command = version;
  await node.start(env);
}

/** Runs a command of the version that the node last ran. */
async function runCommand(
  node: ServerUnderTest,
  args: readonly string[],
  env: Env = {},
): Promise<void> {
  const program = join(node.command[1] ?? '', '../../tools/parley.ts');
  await promisify(execFile)(process.execPath, [program, ...args], {
    env: { ...process.env, ...node.settings, ...env },
  });
}
