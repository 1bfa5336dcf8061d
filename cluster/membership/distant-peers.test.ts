import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ClusterMember } from '../../broker/placement/cluster-map.ts';
import type { ReplicaId } from '../../core/ids.ts';
import { findDistantPeers } from './distant-peers.ts';

const GATEWAY = 99;

function listDistant(brokers: number, node: number): number[] {
  const ids = [...Array.from({ length: brokers }, (_, i) => i + 1), GATEWAY];
  const members = ids.map((id): ClusterMember => {
    const role = id === GATEWAY ? 'gateway' : 'broker';
    return { id, role, address: '', region: '', zone: '', state: 'active' };
  });
  const placement = [
    [1, 2, 3],
    [4, 5, 1],
    [2, 6, 7],
  ] as ReplicaId[][];
  return [...findDistantPeers({ members, placement }, node)];
}

describe('distant peers', () => {
  it('do not exist below 17 brokers or without a map', () => {
    assert.deepEqual([listDistant(16, 1), listDistant(16, GATEWAY)], [[], []]);
    assert.equal(findDistantPeers(undefined, 1).size, 0);
  });

  it('are the nodes without a common shard', () => {
    assert.deepEqual(listDistant(17, 1), [6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, GATEWAY]);
    assert.equal(listDistant(17, GATEWAY).length, 17);
  });
});
