// @gate
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BODY_KIND } from '../../core/commands/row.ts';
import { decodeBlock } from '../../storage-engine/block.ts';
import { PREFIX } from '../../storage-engine/keys.ts';
import { getDirectLeader, sendMessages } from './testing/cluster-messages.ts';
import { DIRECT, buildMessage } from './testing/test-commands.ts';
import { TestCluster } from './testing/test-cluster.ts';
import type { TestNode } from './testing/test-node.ts';

/** Make the in-memory log too small to hold everything that is sent while a store is down. */
const LIMITS = { shards: 4, keptLogBytes: 64 * 1024 } as const;
const MISSED = 120;
const AT_ONCE = 30;
const LONG = { text: 'x'.repeat(40_000) };

/** Sends all messages in a single store loop iteration, which produces a log frame that is too large for one replication message. */
async function sendBurst(cluster: TestCluster, from: number): Promise<void> {
  const gateway = cluster.node(getDirectLeader(cluster)).connectGateway();
  const last = Array.from({ length: AT_ONCE }, (_, i) =>
    gateway.command(buildMessage(from + i, LONG)),
  );
  await cluster.until(() => gateway.findResponse(last.at(-1) ?? 0) !== undefined);
}

/** Creates three stores, one of which missed many messages and has just come back. */
async function createLaggingCluster(): Promise<{ cluster: TestCluster; late: number }> {
  const cluster = await TestCluster.create(3, { limits: LIMITS });
  await sendMessages(cluster, 1, 5);
  const late = [1, 2, 3].find((replica) => replica !== getDirectLeader(cluster)) ?? 0;
  cluster.kill(late);
  for (let sent = 0; sent < MISSED; sent += AT_ONCE) await sendBurst(cluster, 6 + sent);
  await cluster.advance(1500);
  await cluster.revive(late);
  return { cluster, late };
}

function getAppliedIndex(cluster: TestCluster, replica: number): number {
  const { store } = cluster.node(replica);
  return store.units[store.map.getShard(DIRECT)]?.shard.applied ?? 0;
}

async function waitForPartialCatchUp(cluster: TestCluster, late: number): Promise<void> {
  await cluster.until(() => getAppliedIndex(cluster, late) > MISSED / 4);
  assert.ok(getAppliedIndex(cluster, late) < MISSED);
}

/** Checks that everything is applied and flushed on every store, without any full state transfers. */
async function assertConverged(cluster: TestCluster): Promise<void> {
  await cluster.until(() => {
    const [first, ...others] = cluster.nodes.map(({ store }) =>
      store.units.map(({ shard }) => shard.applied).join(' '),
    );
    return others.every((other) => other === first);
  }, 20_000);
  await cluster.advance(3000);
  assert.equal(cluster.transfers, 0);
  const [first, ...others] = cluster.nodes.map(getUserData);
  for (const other of others) assert.deepEqual(other, first);
}

/**
 * Returns all stored user data. Rows are listed individually, because the number of rows per block or journal value
 * depends on when a store flushed.
 */
function getUserData({ medium }: TestNode): ReadonlyMap<string, string> {
  const content = new Map<string, string>();
  for (const [key, value] of medium.getContents()) {
    const prefix = key.charCodeAt(0);
    if ([PREFIX.ring, PREFIX.shard, PREFIX.journal].some((one) => one === prefix)) continue;
    if (prefix === PREFIX.block) {
      const block = decodeBlock(value);
      for (const [i, row] of block.allRows().entries())
        content.set(`${key.slice(0, -6)} ${block.first + i}`, Buffer.from(row).toString('latin1'));
    } else content.set(key, Buffer.from(value).toString('latin1'));
  }
  return content;
}

describe('a store that was offline', () => {
  it('catches up from the on-disk log and reaches the same state', async () => {
    const { cluster, late } = await createLaggingCluster();
    await waitForPartialCatchUp(cluster, late);
    // Flushes and new messages continue in the meantime.
    await sendMessages(cluster, 6 + MISSED, 50, LONG);
    await assertConverged(cluster);
  });

  it('resumes where it stopped after a disconnect or a crash during catch-up', async () => {
    const { cluster, late } = await createLaggingCluster();
    await waitForPartialCatchUp(cluster, late);
    const ends = [1, 2, 3].map((replica) => cluster.dropMessages(replica, late, 'state'));
    await cluster.advance(4000);
    const before = getAppliedIndex(cluster, late);
    assert.ok(before < MISSED);
    for (const end of ends) end();
    await cluster.until(() => getAppliedIndex(cluster, late) > before);
    cluster.kill(late);
    await cluster.revive(late);
    await assertConverged(cluster);
  });

  it('gets the rest from the next leader if the first leader stops during catch-up', async () => {
    const { cluster, late } = await createLaggingCluster();
    await waitForPartialCatchUp(cluster, late);
    const leader = getDirectLeader(cluster);
    cluster.kill(leader);
    await cluster.until(() => cluster.getLeaders().every((one) => one !== undefined));
    await sendMessages(cluster, 6 + MISSED, 5);
    await cluster.revive(leader);
    await assertConverged(cluster);
  });

  it('does not keep data that was deleted in the meantime', async () => {
    const { cluster, late } = await createLaggingCluster();
    const erase = { bodyKind: BODY_KIND.delete, text: '' };
    cluster.kill(late);
    await sendMessages(cluster, 6 + MISSED, 1, { ...erase, target: 2 });
    await sendMessages(cluster, 7 + MISSED, 1, { ...erase, target: 10 });
    await sendMessages(cluster, 8 + MISSED, 20, LONG);
    await cluster.advance(1500);
    await cluster.revive(late);
    await assertConverged(cluster);
    const stored = [...getUserData(cluster.node(late)).values()];
    assert.ok(stored.some((value) => value.includes('hello 1')));
    assert.ok(!stored.some((value) => value.includes('hello 2')));
  });
});
