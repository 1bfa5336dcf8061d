// @covers cluster/membership platform/data-directory cli/recover
// @no-rerun
/** `parley recover` in a cluster of real processes that store their own logs. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { SHARDS, ThreeBrokers, WAIT_MS, startNodes } from './three-brokers.ts';

const OLD_DATA = "this node's data is from before the cluster was recovered";

describe('cluster recovery', function () {
  this.timeout(4 * WAIT_MS);
  const brokers = new ThreeBrokers();
  let first: ServerUnderTest;
  let second: ServerUnderTest;
  let third: ServerUnderTest;

  const recover = (
    node: ServerUnderTest,
    ...flags: readonly string[]
  ): ReturnType<BackupRunner['run']> =>
    new BackupRunner(node).run(['recover', '--force', ...flags]);

  before(async () => {
    [first, second, third] = await brokers.bootstrap();
    await Promise.all([first, second, third].map((one) => one.kill()));
  });
  after(() => brokers.remove());

  it('surviving nodes start the epoch that the operator assigns to each, only once', async () => {
    const survivors = ['--survivors', '1,2,3'];
    const firstAttempt = await recover(first, ...survivors);
    const [, epoch = ''] =
      /add --epoch (\d+) here and on the others/.exec(firstAttempt.output) ?? [];
    assert.equal(firstAttempt.code, 1);
    assert.ok(Math.abs(Number(epoch.slice(0, 10)) - Date.now() / 1000) < 600, firstAttempt.output);
    assert.match(
      (await recover(first, ...survivors, '--epoch', epoch.slice(1))).output,
      /add --epoch/,
    );
    assert.match(
      (await recover(second, '--survivors', '2,3', '--epoch', epoch)).output,
      /assigns the shards differently/,
    );
    for (const node of [first, second, third]) {
      const { code, output } = await recover(node, ...survivors, '--epoch', epoch);
      assert.equal(code, 0, output);
    }
    assert.match(
      (await recover(first, ...survivors, '--epoch', epoch)).output,
      /has already started epoch \d+/,
    );
    await startNodes(first, second, third);
    // A shard from another survivor is not reported as missing on this node until the shard's leader has added this
    // node.
    const holdsAll = async (): Promise<boolean> => {
      const { out } = await new BackupRunner(first).run(['node', 'list', '--json']);
      return (JSON.parse(out) as { shardsHeld: number }[])[0]?.shardsHeld === SHARDS;
    };
    await waitFor(holdsAll, 'the first to get the shards of the others', { timeoutMs: WAIT_MS });
  });

  it('two outdated nodes exit when they see the recovered node, even though they form a majority', async () => {
    await first.stop();
    const { code, output } = await recover(first);
    assert.equal(code, 0, output);
    await startNodes(first);
    for (const old of [second, third]) {
      await waitFor(() => old.log.includes(OLD_DATA), 'the reason', { timeoutMs: WAIT_MS });
      await old.kill();
    }
    await Promise.all([second, third].map((old) => once(old.spawn(), 'close')));
    for (const old of [second, third]) assert.ok(old.log.includes(OLD_DATA), old.log);
  });
});
