/** `parley recover` in a cluster of real processes that keep their logs themselves. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import { metricOf } from '../../bench/fleet.ts';
import { freePort } from '../../core/testing/free-port.ts';
import { REAL_RANDOM } from '../../server/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { BackupKit } from '../system/backup-kit.ts';
import { until } from '../system/life-kit.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';

const OLD_DATA = 'the data of this node are from before the cluster was recovered';
const SHARDS = 4;
const WAIT_MS = 120_000;

describe('a cluster that is recovered', function () {
  this.timeout(4 * WAIT_MS);
  const root = mkdtempSync(join(tmpdir(), 'parley-recovery-'));
  let first: ServerUnderTest;
  let second: ServerUnderTest;
  let third: ServerUnderTest;

  const recover = (
    node: ServerUnderTest,
    ...flags: readonly string[]
  ): ReturnType<BackupKit['run']> => new BackupKit(node).run(['recover', '--force', ...flags]);

  async function started(...nodes: readonly ServerUnderTest[]): Promise<void> {
    await Promise.all(nodes.map((node) => node.start({}, WAIT_MS)));
    const leadAll = async (): Promise<boolean> => {
      const each = await Promise.all(
        nodes.map(({ url }) => metricOf(url, 'parley_store_shards_led')),
      );
      return each.reduce((sum, led) => sum + led, 0) === SHARDS;
    };
    await until(leadAll, 'leaders of all shards', WAIT_MS);
  }

  before(async () => {
    const keyFile = join(root, 'key');
    openKeyFile(keyFile, { isDataDirectoryNew: true, random: REAL_RANDOM });
    const ports = [await freePort(), await freePort(), await freePort()];
    const all = {
      PARLEY_KEY_FILE: keyFile,
      PARLEY_CLUSTER_NODES: ports.map((port, i) => `${i + 1}=127.0.0.1:${port}`).join(','),
      PARLEY_ROLES: 'broker',
      PARLEY_SHARDS: String(SHARDS),
    };
    const node = (id: number): ServerUnderTest =>
      new ServerUnderTest({ env: { ...all, PARLEY_NODE_ID: String(id) } });
    [first, second, third] = [node(1), node(2), node(3)];
    await started(first, second, third);
    const isFounded = ({ dataDir }: ServerUnderTest): boolean =>
      !existsSync(join(dataDir, 'founding'));
    await until(
      () => [first, second, third].every(isFounded),
      'the cluster to be founded',
      WAIT_MS,
    );
    const lacks = ({ url }: ServerUnderTest): Promise<number> =>
      metricOf(url, 'parley_store_shards_lacking');
    const hasAll = async (): Promise<boolean> =>
      (await Promise.all([first, second, third].map(lacks))).every((shards) => shards === 0);
    await until(hasAll, 'all to hold everything', WAIT_MS);
    await Promise.all([first, second, third].map((one) => one.kill()));
  });
  after(async () => {
    await Promise.all([first, second, third].map((node) => node.remove()));
    rmSync(root, { recursive: true, force: true });
  });

  it('survivors begin the epoch that the operator gives to each, once', async () => {
    const survivors = ['--survivors', '1,2,3'];
    const asked = await recover(first, ...survivors);
    const [, epoch = ''] = /add --epoch (\d+) here and on the others/.exec(asked.said) ?? [];
    assert.equal(asked.code, 1);
    assert.ok(Math.abs(Number(epoch) - Date.now() / 1000) < 600, asked.said);
    assert.match(
      (await recover(first, ...survivors, '--epoch', epoch.slice(1))).said,
      /add --epoch/,
    );
    for (const node of [first, second, third]) {
      const { code, said } = await recover(node, ...survivors, '--epoch', epoch);
      assert.equal(code, 0, said);
    }
    assert.match(
      (await recover(first, ...survivors, '--epoch', epoch)).said,
      /has begun epoch \d+ already/,
    );
    await started(first, second, third);
    // A shard of another survivor is not lacking here before its leader has taken this node in.
    const holdsAll = async (): Promise<boolean> => {
      const { out } = await new BackupKit(first).run(['node', 'list', '--json']);
      return (JSON.parse(out) as { shardsHeld: number }[])[0]?.shardsHeld === SHARDS;
    };
    await until(holdsAll, 'the first to get the shards of the others', WAIT_MS);
  });

  it('two old nodes, a majority for each other, end beside the one that was recovered', async () => {
    await first.stop();
    const { code, said } = await recover(first);
    assert.equal(code, 0, said);
    await started(first);
    for (const old of [second, third]) {
      await until(() => old.log.includes(OLD_DATA), 'the reason', WAIT_MS);
      await old.kill();
    }
    await Promise.all([second, third].map((old) => once(old.spawn(), 'close')));
    for (const old of [second, third]) assert.ok(old.log.includes(OLD_DATA), old.log);
  });
});
