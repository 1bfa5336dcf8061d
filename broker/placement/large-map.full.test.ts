// @gate
// @group broker
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ReplicaId } from '../../core/ids.ts';
import { TEST_SEED } from '../../core/testing/test-seed.ts';
import { seededRandom } from '../../core/testing/seeded-random.ts';
import type { ClusterMap } from './cluster-map.ts';
import { rebalance, type ShardProgress } from './rebalance.ts';
import { createBrokers, createLargeMap } from './testing/large-map.ts';
import { countShardsAtRisk } from './topology.ts';

function countReplicas(places: ClusterMap['placement']): readonly number[] {
  const counts = new Map<number, number>();
  for (const node of places.flat()) counts.set(node, (counts.get(node) ?? 0) + 1);
  return [...counts.values()];
}

/** Moves finish at random. Returns the final map and the largest number of concurrent moves. */
function settle(first: ClusterMap): readonly [ClusterMap, number] {
  const random = seededRandom(TEST_SEED);
  const shards = first.placement.map((): ShardProgress => 'settled');
  const sources: (ReplicaId | undefined)[] = [];
  const getSource = (shard: number): ReplicaId | undefined => sources[shard];
  let [map, movingMax] = [first, 0];
  for (let plan = 0; map.isRebalancing; plan++) {
    assert.ok(plan < 1000, 'the replicas never stop moving');
    const before = map.placement;
    map = rebalance(map, { shards, getSource, isUp: () => true, canReceive: () => true });
    for (const [shard, place] of map.placement.entries()) {
      const added = place.filter((node) => before[shard]?.includes(node) !== true);
      if (added.length === 0) continue;
      assert.deepEqual([added.length, shards[shard]], [1, 'settled']);
      shards[shard] = 'moving';
      sources[shard] = before[shard]?.find((node) => !place.includes(node));
    }
    const moving = map.placement
      .map((place, shard) => place.concat(getSource(shard) ?? []))
      .filter((_, shard) => shards[shard] === 'moving');
    assert.ok(Math.max(...countReplicas(moving)) <= 2, 'a broker takes part in too many moves');
    movingMax = Math.max(movingMax, moving.length);
    for (const shard of shards.keys()) if (random.unit() < 0.5) shards[shard] = 'settled';
  }
  return [map, movingMax];
}

describe('rebalancing 90 brokers with sparse IDs', () => {
  it('moves many shards at once but two per broker, and ends spread and balanced', () => {
    const all = createBrokers(90, TEST_SEED);
    const half = all.map((one, i) => (i < 45 ? one : { ...one, state: 'leaving' as const }));
    let map = createLargeMap(all, 128);
    for (const members of [all, half, all]) {
      const [settled, movingMax] = settle({ ...map, members, isRebalancing: true });
      map = settled;
      assert.ok(movingMax > 10, `${movingMax} moves at once`);
      assert.equal(countShardsAtRisk(map), 0);
      const loads = countReplicas(map.placement.slice(1));
      assert.equal(loads.length, members === all ? 90 : 45);
      assert.ok(Math.max(...loads) - Math.min(...loads) <= 1, String(loads));
    }
  });
});
