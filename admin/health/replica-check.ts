/** Checks that every shard has its configured number of caught-up, voting replicas. */
import { DEFAULT_REPLICAS } from '../cluster-view.ts';
import type { CheckResult, Facts, Finding } from './contract.ts';
import { assessFaultTolerance } from './fault-tolerance.ts';
import { isReachable } from './node-findings.ts';
import { formatCount, formatIdList } from './wording.ts';

/** A busy follower always lacks the entries in flight. The ParleyReplicaBehind alert has the same threshold. */
const ENTRIES_BEHIND_MAX = 10_000;

export function checkReplicas({ cluster, map, health }: Facts): CheckResult {
  const reachable = cluster.nodes.filter(isReachable);
  const state = reachable[0]?.state;
  const configured = map?.replicas ?? (state?.clusterReplicas || DEFAULT_REPLICAS);
  const active = map?.members.filter((one) => one.role === 'broker' && one.state === 'active');
  const brokers = Math.max(1, (active ?? state?.clusterNodes ?? []).length);
  const wanted = Math.min(configured, brokers);
  const up = new Set(reachable.map(({ node }) => node));
  const short = cluster.shards.filter(({ shard, leader, followers, stoppedNodes }) => {
    const learners = health.get(leader)?.learners.filter((one) => one.shard === shard) ?? [];
    const unusable = [...stoppedNodes, ...learners.map(({ node }) => node)];
    const caughtUp = followers.filter((one) => one.well && one.entriesBehind <= ENTRIES_BEHIND_MAX);
    const replicas = [leader, ...caughtUp.map(({ node }) => node)];
    return replicas.filter((node) => up.has(node) && !unusable.includes(node)).length < wanted;
  });
  const ids = formatIdList(
    'shard',
    short.map(({ shard }) => shard),
  );
  const lacking: Finding = {
    node: 0,
    what: `${short.length} of ${cluster.shards.length} shards ${short.length === 1 ? 'has' : 'have'} ${wanted === 1 ? 'no working replica' : `fewer than ${wanted} caught-up replicas`} (${ids})`,
    advice:
      'do not stop a node; fix any problems above, and follow the replicas with parley shard list until they catch up',
  };
  const tolerance = assessFaultTolerance(cluster);
  const limit =
    wanted < configured ? `, the most possible with ${formatCount(brokers, 'broker')}` : '';
  const target = formatCount(wanted, 'replica');
  const total = cluster.shards.length;
  return {
    summary:
      short.length === 0
        ? `${target} of each shard${limit}`
        : `${total - short.length} of ${formatCount(total, 'shard')} with ${target}`,
    troubles: [...(short.length > 0 ? [lacking] : []), ...tolerance.findings],
    notes: tolerance.summary,
  };
}
