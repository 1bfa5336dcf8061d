// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { sameBytes } from '../../core/bytes.ts';
import { groupConversationRaw } from '../../core/ids.ts';
import { testId } from '../conversation/test-kit.ts';
import { ANA, createGroup } from './testing/test-commands.ts';
import { TestCluster } from './testing/test-cluster.ts';
import { TestNode } from './testing/test-node.ts';

const LIMITS = { shards: 4 } as const;
const USERS = Array.from({ length: 12 }, (_, i) => testId(100 + i));

/** Has Ana create a group with all users. Returns as soon as the request is acknowledged. */
async function setUpGroup(cluster: TestCluster, number: number): Promise<Uint8Array> {
  const id = groupConversationRaw(ANA, testId(number, 6));
  const gateway = cluster.getLeader(id).connectGateway();
  const request = gateway.command(createGroup(testId(number, 6), USERS));
  await cluster.until(() => gateway.findResponse(request) !== undefined);
  assert.equal(gateway.expectCommit(request).sequence > 0, true);
  return id;
}

/** Returns the user's conversations as listed by the leader of the user's shard. */
async function listConversations(cluster: TestCluster, user: Uint8Array): Promise<Uint8Array[]> {
  const { reads, map } = cluster.getLeader(user).store;
  const read = async (): Promise<Uint8Array> => {
    await reads.waitForDelivery(user);
    await reads.readIndex(map.getShard(user));
    return (await reads.loadDirectory(user))?.open().slice() ?? new Uint8Array(0);
  };
  const open = await cluster.settle(read());
  return Array.from({ length: open.length / 16 }, (_, i) => open.subarray(i * 16, i * 16 + 16));
}

async function assertListed(cluster: TestCluster, groups: readonly Uint8Array[]): Promise<void> {
  for (const user of USERS) {
    const conversations = await listConversations(cluster, user);
    for (const id of groups) assert.ok(conversations.some((one) => sameBytes(one, id)));
  }
}

describe('couriers of several stores', () => {
  it('deliver memberships to account logs led by another store, and list requests wait for the delivery', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    assert.ok(new Set(cluster.getLeaders()).size > 1, 'stores lead different shards');
    const groups: Uint8Array[] = [];
    for (let number = 1; number <= 8; number++) {
      groups.push(await setUpGroup(cluster, number));
      const user = USERS[number] ?? ANA;
      const conversations = await listConversations(cluster, user);
      assert.equal(conversations.length, number);
    }
    await assertListed(cluster, groups);
  });

  it('resume where the previous leader stopped, without redelivery or old journals on followers', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    for (let number = 1; number <= 4; number++) await setUpGroup(cluster, number);
    await cluster.advance(3000);
    for (const { store } of cluster.nodes)
      for (const { courier, flushedIndex } of store.units) {
        assert.equal(courier.undelivered, 0);
        assert.ok(flushedIndex > 0 && courier.floor >= flushedIndex);
      }
    const killed = cluster.getLeaders()[0] ?? 1;
    const left = cluster.node(killed === 1 ? 2 : 1).store;
    const entries = (): number => left.units.reduce((sum, { log }) => sum + log.committed, 0);
    const before = entries();
    cluster.kill(killed);
    await cluster.until(() => cluster.getLeaders().every((leader) => leader !== undefined));
    await cluster.advance(2000);
    // New leaders claim their shards and record their couriers' progress.
    assert.ok(entries() - before <= 2 * LIMITS.shards, `${entries() - before} entries`);
  });

  it('lose no membership when the store that was delivering it fails', async () => {
    const cluster = await TestCluster.create(3, { limits: LIMITS });
    const groups: Uint8Array[] = [];
    for (let number = 1; number <= 6; number++) {
      const id = await setUpGroup(cluster, number);
      groups.push(id);
      const { map } = cluster.node(1).store;
      const killed = cluster.getLeaders()[map.getShard(id)] ?? 1;
      cluster.kill(killed);
      await cluster.until(() => cluster.getLeaders().every((leader) => leader !== undefined));
      await assertListed(cluster, [id]);
      await cluster.revive(killed);
      await cluster.advance(500);
    }
    await assertListed(cluster, groups);
  });

  it('log nothing but their deliveries on a single node', async () => {
    const node = await TestNode.create({ limits: LIMITS });
    node.connectGateway().command(createGroup(testId(1, 6), USERS));
    await node.time.advance(200);
    const tails = node.store.units.map(({ log }) => log.committed);
    await node.time.advance(10_000);
    assert.deepEqual(
      node.store.units.map(({ log }) => log.committed),
      tails,
    );
  });
});
