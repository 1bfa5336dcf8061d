import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { applyChange, type ClusterMap } from '../broker/placement/cluster-map.ts';
import { seedClusterMap } from '../broker/placement/node-list.ts';
import { rebalance } from '../broker/placement/rebalance.ts';
import { describeMember } from './map-service.ts';

const SHARDS = 4;
const toBroker = (id: number) => ({ id, address: `10.0.0.${id}:8082`, role: 'broker' }) as const;
const SEED = seedClusterMap({
  epoch: 1,
  list: { nodes: [1, 2, 3].map(toBroker), replicas: 3 },
  settings: { membersMax: 100, editWindowMs: 0, editsMax: 0 },
  shards: SHARDS,
});

/** Returns the map after node 4 has joined and its first two moves have begun. */
function beginMoves(): ClusterMap {
  const shards = Array.from({ length: SHARDS }, () => 'settled' as const);
  return rebalance(applyChange(SEED, { kind: 'add', ...toBroker(4) }), {
    shards,
    isUp: () => true,
    canReceive: () => true,
  });
}

function countMoves(map: ClusterMap, node: number, shardsHeld: number): number[] {
  const view = describeMember({ node, shardsHeld, state: {} }, map);
  return [view.shardsArriving ?? 0, view.shardsDeparting ?? 0];
}

describe('rebalancing progress in the node list', () => {
  it('still reports a node as leaving if the map has just dropped it', () => {
    const map = { ...SEED, removed: [toBroker(4)] };
    assert.equal(describeMember({ node: 4 }, map).membership, 'leaving');
  });

  it('counts the replicas that a new node has not received yet', () => {
    assert.deepEqual(countMoves(beginMoves(), 4, 0), [2, 0]);
    assert.deepEqual(countMoves(beginMoves(), 4, 2), [0, 0]);
  });

  it('counts the replicas that other nodes still have to give up', () => {
    const departing = [1, 2, 3].map((node) => countMoves(beginMoves(), node, SHARDS)[1]);
    assert.deepEqual(
      departing.filter((count) => count !== 0),
      [1],
    );
  });

  it('reports no moves for an unreachable node', () => {
    const { shardsArriving, shardsDeparting } = describeMember({ node: 1 }, SEED);
    assert.deepEqual([shardsArriving, shardsDeparting], [0, 0]);
  });
});
