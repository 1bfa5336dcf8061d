// @covers broker/runtime/peers broker/runtime/links cluster/links/link- api/store-client/store
/** Failures between nodes that have no shard in common, and that therefore rarely hear from each other. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { directConversationRaw, encodeUuid, getSlot } from '../../core/ids.ts';
import type { Slab } from '../../core/wire/record.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { createCaseSwarm, spreadLeaders } from './case-world.ts';
import { ScaleDevice } from './scale-device.ts';
import { countSlab, createCost } from './scale-meter.ts';
import { Simulation } from './simulation.ts';
import type { VirtualNode } from './virtual-node.ts';

const SHARDS = 8;
const FOREVER_MS = 3_600_000;

async function startWorld(nodes: number, scopedRoutesNodesMin = 2, shards = SHARDS) {
  const swarm = createCaseSwarm({ seed: TEST_SEED, nodes, shards, trace: undefined });
  let cost = createCost();
  const copySlab = (slab: Slab): ArrayBuffer => {
    countSlab(cost, slab);
    return slab.buffer.slice(0, slab.used);
  };
  const connection = { ...swarm.node.connection, scopedRoutesNodesMin };
  const world = new Simulation({
    ...swarm,
    users: 0,
    spares: 1,
    node: { ...swarm.node, connection, copySlab },
  });
  const { cluster, time } = world;
  /** Returns the number of records of each kind. */
  const advance = async (ms: number): Promise<Record<string, number>> => {
    cost = createCost();
    await time.runUntil(time.nowMs + ms);
    assert.deepEqual(world.violations, []);
    return cost.byKind;
  };
  const settle = async (): Promise<void> => {
    const isDone = (): boolean => cluster.isSettled && cluster.placement[0]?.length === 5;
    for (let i = 0; i < 120 && !isDone(); i++) await advance(1000);
    assert.ok(isDone());
    await advance(4000);
  };
  world.start();
  await time.runUntil(60_000, () => cluster.isUp);
  await spreadLeaders(world);
  await settle();
  return { world, cluster, advance, settle };
}

/** A reader whose gateway is distant from the leader of its DM, and a writer on a third node. */
async function startChat() {
  const started = await startWorld(8);
  const { world, cluster, advance } = started;
  const hasDistantLeader = (one: number): boolean =>
    cluster.members.some((node) =>
      cluster.network.isDistant(node, cluster.getLeader(one)?.replica ?? 0),
    );
  const shard =
    cluster.shards.findLast(hasDistantLeader) ?? assert.fail(cluster.placement.join(' '));
  const leader = cluster.getLeader(shard) ?? assert.fail();
  const far =
    world.gateways.find(({ home }) => cluster.network.isDistant(home, leader.replica)) ??
    assert.fail();
  const other = world.gateways.find((one) => one !== far && one.home !== leader) ?? assert.fail();
  const isElsewhere = ({ account }: ScaleDevice): boolean =>
    cluster.getLeader(getSlot(account.user) % SHARDS) !== leader;
  for (;;) {
    const [reader, writer] = [
      new ScaleDevice(world, far, 'reader'),
      new ScaleDevice(world, other, 'writer'),
    ];
    const id = directConversationRaw(reader.account.user, writer.account.user);
    if (getSlot(id) % SHARDS !== shard || ![reader, writer].every(isElsewhere)) continue;
    const send = (from = writer, to = reader): void =>
      from.send(`direct:${to.account.userId}`, encodeUuid(world.random.uuid()), 'hello');
    for (const device of [reader, writer]) device.connect('list');
    await advance(500);
    send();
    await advance(3000);
    reader.rows = writer.rows = 0;
    return { ...started, shard, leader, far, reader, writer, send };
  }
}

/** The machine loses power, and closes no connection. */
function vanish({ gateways }: Simulation, node: VirtualNode): void {
  node.crash('power');
  node.isSilent = true;
  gateways.find(({ home }) => home === node)?.failSilently();
}

describe('quiet Links', () => {
  it('start and end as five brokers become six and five again', async () => {
    const { world, cluster, advance, settle } = await startWorld(5, 6, 4);
    const sixth = cluster.nodes[5] ?? assert.fail();
    const store = cluster.first.store ?? assert.fail();
    const countClocks = async (): Promise<number> => ((await advance(8000))['clock'] ?? 0) / 8;
    assert.equal(await countClocks(), 5 * 4);

    await world.advanceUntilDone(async () => {
      await store.changeClusterMap({ kind: 'add', ...sixth.listing });
    });
    sixth.voters = cluster.wanted = cluster.nodes.map(({ replica }) => replica);
    sixth.replaceDisk();
    sixth.start();
    await settle();
    assert.ok((await countClocks()) < 6 * 5);
    void store.changeClusterMap({ kind: 'replicas', replicas: 3 });
    const { clusterMap, mapRequest } = await advance(200);
    assert.deepEqual([mapRequest, clusterMap], [5, 5 + 5]);

    await world.advanceUntilDone(async () => {
      await store.changeClusterMap({ kind: 'remove', id: 6 });
    });
    cluster.wanted = cluster.wanted.slice(0, 5);
    await settle();
    world.faults.crash('kill', FOREVER_MS, sixth);
    assert.equal(await countClocks(), 5 * 4);
    for (const { gateway } of world.gateways) assert.equal(gateway?.stores.brokerCount, 5);
    assert.deepEqual([cluster.counters.distantTimeouts, cluster.counters.relayedDials], [0, 0]);
  });

  it('include those of the first shard’s replicas, also after brokers have missed a map', async () => {
    const { cluster, advance } = await startWorld(9, 2, 4);
    const { members, network, placement } = cluster;
    const distant = members.flatMap((a) =>
      members.filter((b) => a !== b && network.isDistant(a, b.replica)),
    ).length;
    // One rotation takes eight seconds.
    const idleClocks = 8 * (9 * 8 - distant) + distant;
    assert.equal((await advance(8000))['clock'], idleClocks);

    const island = members.filter(({ replica }) => placement[0]?.includes(replica) === false);
    for (const a of members)
      for (const b of members)
        if (island.includes(a) !== island.includes(b)) network.block(a, b, 10_000);
    void cluster.first.store?.changeClusterMap({ kind: 'replicas', replicas: 3 });
    const countVersions = (): number =>
      new Set(members.map(({ store }) => store?.clusterMap?.version)).size;
    await advance(9000);
    assert.equal(countVersions(), 2);
    await advance(10_000);
    assert.equal(countVersions(), 1);
    assert.equal((await advance(8000))['clock'], idleClocks);
  });

  it('let a store learn all leaders after a restart or the loss of its Links, and notice its wrong clock', async () => {
    const { world, cluster, advance } = await startWorld(8);
    const [node = assert.fail(), ahead = assert.fail()] = cluster.members
      .filter((one) => cluster.placement[0]?.includes(one.replica) === false)
      .toReversed();
    const listLeaders = () => cluster.shards.map((shard) => cluster.getLeader(shard)?.replica);
    for (const fail of [
      () => cluster.network.cutLinks(node),
      () => world.faults.crash('kill', 100, node),
    ]) {
      fail();
      await advance(2500);
      assert.deepEqual(
        node.store?.report().shards.map(({ leader }) => leader),
        listLeaders(),
      );
    }
    assert.ok(listLeaders().includes(ahead.replica));
    ahead.jumpClock(5000);
    await advance(3000);
    assert.ok(!listLeaders().includes(ahead.replica));
  });

  it('let a gateway that only receives follow a vanished leader’s successor, and the leader on its return', async () => {
    const { world, cluster, advance, shard, leader, far, reader, send } = await startChat();
    vanish(world, leader);
    send();
    await advance(1500);
    assert.equal(reader.rows, 1);
    leader.start();
    await advance(5000);
    await world.advanceUntilDone(async () =>
      cluster.getLeader(shard)?.store?.transferShard(shard, leader.replica),
    );
    await advance(4200);
    assert.equal(far.gateway?.stores.getShardLeader(shard), leader.replica - 1);
  });

  it('carry a send through a relay before its deadline if the direct route is cut', async () => {
    const { cluster, advance, leader, far, reader, writer, send } = await startChat();
    cluster.network.block(far.home, leader, FOREVER_MS);
    send(reader, writer);
    await advance(5000);
    assert.deepEqual([writer.rows, reader.isSettled], [1, true]);
  });
});
