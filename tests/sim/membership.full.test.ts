// @covers broker/placement broker/consensus
/** Scripted membership changes in which a founding node misses the arrival of new nodes. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { MapChange } from '../../broker/placement/cluster-map.ts';
import type { ReplicaId } from '../../core/ids.ts';
import { SimRandom } from './sim-random.ts';
import { Simulation } from './simulation.ts';
import { createSwarm } from './swarm.ts';
import type { VirtualNode } from './virtual-node.ts';

const WAIT_MS = 90_000;
const FOREVER_MS = 3_600_000;

function createIdleCluster(): Simulation {
  const swarm = createSwarm(1, new SimRandom(1).fork('swarm'), 0, 3);
  const limits = { ...swarm.node.limits, shards: 2, tickMs: 100, flushIntervalMs: 1000 };
  const node = { ...swarm.node, limits, usesMap: true, linkDelayMaxMs: 0.5, latencyMaxMs: 0.5 };
  return new Simulation({ ...swarm, node, users: 0, gateways: 0, spares: 2, faults: [] });
}

async function waitUntil({ time }: Simulation, what: string, isDone: () => boolean): Promise<void> {
  const untilMs = time.nowMs + WAIT_MS;
  while (!isDone() && time.nowMs < untilMs) await time.runUntil(time.nowMs + 200);
  assert.ok(isDone(), what);
}

function change(world: Simulation, at: VirtualNode, wanted: MapChange): Promise<void> {
  return world.advanceUntilDone(async () => {
    await at.newestStore?.changeClusterMap(wanted);
  });
}

describe('a founding node that was down while the other founders were replaced', () => {
  it('learns the map, keeps the new nodes as members, and recovers from a lost disk', async () => {
    const world = createIdleCluster();
    const { cluster, faults, time } = world;
    const getNode = (id: number): VirtualNode => cluster.nodes[id - 1] as VirtualNode;
    const [first, fourth, fifth] = [getNode(1), getNode(4), getNode(5)];
    world.start();
    await waitUntil(world, 'the first map exists', () => cluster.isSettled);

    faults.crash('kill', FOREVER_MS, first);
    await waitUntil(world, 'another node leads', () => cluster.getLeader(0) !== undefined);
    for (const node of [fourth, fifth])
      await change(world, getNode(2), { kind: 'add', ...node.listing });
    for (const node of [fourth, fifth]) {
      node.voters = cluster.nodes.map(({ replica }) => replica);
      node.replaceDisk();
      node.start();
    }
    for (const id of [2, 3]) await change(world, getNode(2), { kind: 'remove', id });
    cluster.wanted = [1, 4, 5] as ReplicaId[];
    await waitUntil(world, 'nodes 2 and 3 have left', () => cluster.map?.members.length === 3);
    for (const id of [2, 3]) faults.crash('kill', FOREVER_MS, getNode(id));

    first.start();
    await waitUntil(world, 'node 1 has the current map', () => cluster.isSettled);
    if (cluster.getLeader(0) !== first)
      await world.advanceUntilDone(async () =>
        cluster.getLeader(0)?.store?.transferShard(0, first.replica),
      );
    await time.runUntil(time.nowMs + 5000);
    assert.deepEqual(
      cluster.map?.members.map(({ id, state }) => `${id} ${state}`),
      ['1 active', '4 active', '5 active'],
    );

    faults.crash('power', 100, first);
    first.replaceDisk();
    await waitUntil(world, 'node 1 has its shards again', () => first.isWhole && cluster.isLevel);
    assert.deepEqual(world.violations, []);
  });
});
