import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../core/ids.ts';
import { applyChange, findMember, type ClusterMap } from './cluster-map.ts';
import { seedClusterMap } from './node-list.ts';
import { rebalance, type ClusterHealth } from './rebalance.ts';

const FOURTH = { kind: 'add', id: 4, address: 'node-4:1', role: 'broker' } as const;

function createMap(): ClusterMap {
  const nodes = [1, 2, 3].map((id) => ({ id, address: `node-${id}:1`, role: 'broker' as const }));
  const settings = { membersMax: 500, editWindowMs: 1000, editsMax: 100 };
  return seedClusterMap({ epoch: 1, list: { nodes, replicas: 3 }, settings, shards: 8 });
}

/** All brokers are up, but node 4 never finishes receiving a shard. */
function getHealth({ placement }: ClusterMap): ClusterHealth {
  const shards = placement.map((place) => (place.includes(4 as ReplicaId) ? 'moving' : 'settled'));
  return { shards, isUp: () => true, canReceive: () => true };
}

describe('the cluster map', () => {
  it('removes a broker that is up but cannot receive its shards', () => {
    let map = applyChange(createMap(), FOURTH);
    map = rebalance(map, getHealth(map));
    assert.equal(getHealth(map).shards.filter((progress) => progress === 'moving').length, 2);
    map = applyChange(map, { kind: 'remove', id: 4 });
    for (let step = 0; step < 5; step++) map = rebalance(map, getHealth(map));
    assert.equal(findMember(map, 4), undefined);
    for (const place of map.placement) assert.deepEqual(new Set(place), new Set([1, 2, 3]));
  });

  it('replaces a dead broker while the moves to a full one are stuck', () => {
    let map = applyChange(createMap(), FOURTH);
    map = rebalance(map, getHealth(map));
    map = applyChange(map, { ...FOURTH, id: 5, address: 'node-5:1' });
    map = applyChange(map, { kind: 'remove', id: 2 });
    const stuck = getHealth(map).shards;
    for (let step = 0; step < 8; step++)
      map = rebalance(map, {
        shards: stuck.map((progress, shard) =>
          map.placement[shard]?.at(-1) === 4 ? progress : 'settled',
        ),
        isUp: (node) => node !== 2,
        canReceive: (node) => node !== 2 && node !== 4,
      });
    assert.deepEqual(new Set(map.placement.flat()), new Set([1, 3, 4, 5]));
    assert.deepEqual(getHealth(map).shards, stuck);
  });

  it('rejects labels that could make it too large for a log entry', () => {
    const zone = 'z'.repeat(400);
    for (const change of [FOURTH, { kind: 'update', id: 1 } as const])
      assert.throws(() => applyChange(createMap(), { ...change, zone }), { reason: 'BAD_FIELD' });
  });
});
