import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../../core/ids.ts';
import { applyChange, getBrokers, type ClusterMap } from '../../placement/cluster-map.ts';
import { seedClusterMap } from '../../placement/node-list.ts';
import { findRaftPeers, NearPeers } from './near-peers.ts';

describe('a replica of the first shard', () => {
  const nodes = Array.from({ length: 20 }, (_, i) => ({
    id: i + 1,
    address: `node-${i}:1`,
    role: 'broker' as const,
  }));
  const list = { nodes, replicas: 3 };
  const settings = { membersMax: 500, editWindowMs: 1000, editsMax: 100 };
  const seed = seedClusterMap({ epoch: 1, list, settings, shards: 16, hasSmallFirstShard: true });
  const self = seed.placement[0]?.[0] ?? assert.fail();
  const near = findRaftPeers(seed, self);
  const far = getBrokers(nodes).find((id) => id !== self && !near.has(id)) ?? assert.fail();
  const findNeeded = (map: ClusterMap, unconfirmed: readonly ReplicaId[] = [], own = list) =>
    new NearPeers(map, self, own).findNeeded([], () => unconfirmed);

  it('listens to a distant broker until that broker confirms the map', () => {
    assert.deepEqual(findNeeded(seed, [far]), new Set([...near, far]));
    assert.deepEqual(findNeeded(seed), near);
  });

  it('listens to all brokers while a move or a list edit is pending', () => {
    assert.equal(findNeeded(applyChange(seed, { kind: 'remove', id: far })), undefined);
    assert.equal(findNeeded({ ...seed, replicas: 5 }), undefined);
    assert.equal(findNeeded(seed, [], { ...list, nodes: nodes.slice(0, -1) }), undefined);
  });

  it('stays quiet if its list differs only by brokers that joined by command', () => {
    assert.deepEqual(findNeeded({ ...seed, list: { ...list, nodes: nodes.slice(0, 3) } }), near);
  });
});
