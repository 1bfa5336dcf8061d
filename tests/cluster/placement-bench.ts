/**
 * Measures the cluster map and its planner without a cluster: `node tests/cluster/placement-bench.ts [nodes] [shards]`. Every move finishes
 * before the next plan. Times are CPU time.
 */
import { formatClusterMap, type ClusterMap } from '../../broker/placement/cluster-map.ts';
import { encodeClusterMap } from '../../broker/runtime/map-codec.ts';
import { rebalance } from '../../broker/placement/rebalance.ts';
import { createBrokers, createLargeMap } from '../../broker/placement/testing/large-map.ts';
import { countShardsAtRisk } from '../../broker/placement/topology.ts';

const [nodes = 3072, shards = 4096] = process.argv.slice(2).map(Number);

function print(result: object): void {
  process.stdout.write(`${JSON.stringify(result)}\n`);
}

function measure<T>(work: () => T): readonly [result: T, ms: number] {
  const before = process.cpuUsage();
  const result = work();
  const { user, system } = process.cpuUsage(before);
  return [result, Math.round((user + system) / 1000)];
}

function settle(step: string, first: ClusterMap): ClusterMap {
  const progress = first.placement.map(() => 'settled' as const);
  const health = { shards: progress, isUp: () => true, canReceive: () => true };
  const times: number[] = [];
  let [map, moves] = [first, 0];
  while (map.isRebalancing) {
    const before = map;
    const [next, ms] = measure(() => rebalance(before, health));
    times.push(ms);
    for (const [shard, place] of next.placement.entries())
      moves += place.filter((node) => before.placement[shard]?.includes(node) !== true).length;
    map = next;
  }
  times.sort((a, b) => a - b);
  const [bytes, encodeMs] = measure(() => encodeClusterMap(map).length);
  print({
    ...{
      step,
      moves,
      plans: times.length,
      planMs: times[times.length >>> 1],
      planMsMax: times.at(-1),
    },
    ...{
      shardsAtRisk: countShardsAtRisk(map),
      bytes,
      jsonBytes: formatClusterMap(map).length,
      encodeMs,
    },
  });
  return map;
}

const members = createBrokers(nodes, 1);
const [founded, placeMs] = measure(() => createLargeMap(members, shards));
print({ step: 'found', nodes, shards, placeMs });
const spread = settle('spread across zones', founded);
const half = members.map((one, i) => (2 * i < nodes ? one : { ...one, state: 'leaving' as const }));
const shrunk = settle('remove half', { ...spread, members: half, isRebalancing: true });
settle('double', { ...shrunk, members, isRebalancing: true });
