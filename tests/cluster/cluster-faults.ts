/** Faults that can be injected into one of three nodes at any time without causing message loss. */
import type { ClusterProcess } from '../harness/cluster-process.ts';
import { fetchMetric, fetchMetrics } from '../harness/metrics-page.ts';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';

const FAULTS = ['killed', 'stopped', 'wiped'] as const;
const STOPPED_MS_MAX = 6_000;
const LEVEL_DEADLINE_MS = 300_000;
const TAKE_OVER_DEADLINE_MS = 60_000;
const POLL_INTERVAL_MS = 500;
/** The shard count of a new cluster. */
/** The nodes inherit this variable. */
const SHARDS = Number(process.env['PARLEY_SHARDS'] ?? 16);
const IN_FLIGHT_ENTRIES = 50;
const CATCH_UP_METRICS = [
  'parley_store_shards_led',
  'parley_store_shards_held',
  'parley_store_shards_lacking',
  'parley_store_follower_lag_entries',
  'parley_store_state_differences_total',
];

/**
 * Injects a fault into one node, then waits for all nodes to catch up. Otherwise the next fault could take out a second
 * disk, and with it the majority.
 */
export async function injectFault(cluster: ClusterProcess, random: () => number): Promise<string> {
  const node = cluster.nodes[Math.floor(random() * cluster.nodes.length)];
  const fault = FAULTS[Math.floor(random() * FAULTS.length)];
  if (node === undefined) throw new TypeError('no node serves');
  if (fault === 'stopped') {
    process.kill(node.pid, 'SIGSTOP');
    await deliberatePause(random() * STOPPED_MS_MAX, 'how long the node is frozen');
    process.kill(node.pid, 'SIGCONT');
  } else {
    await cluster.kill(node);
    if (fault === 'wiped') cluster.wipeDisk(node);
    await cluster.waitForRestart(node);
  }
  await waitForCatchUp(cluster);
  return `node ${node.id} was ${fault}`;
}

/**
 * Waits until every shard has a leader and all replicas have caught up, except for in-flight entries. `replicas` is the
 * total across all shards.
 */
export async function waitForCatchUp(
  { nodes }: { readonly nodes: readonly { readonly url: string }[] },
  replicas: number = SHARDS * nodes.length,
): Promise<void> {
  // Require two consecutive successful checks, because a leader only finds out that a node lost its disk when that node
  // next responds.
  let calm = 0;
  let state = '';
  const isCalm = async (): Promise<boolean> => {
    const each = await Promise.all(nodes.map(({ url }) => fetchMetrics(url, CATCH_UP_METRICS)));
    const [led, held, lacking, lag, differences] = CATCH_UP_METRICS.map((_, i) =>
      each.reduce((sum, values) => sum + (values[i] ?? 0), 0),
    );
    // This metric is the only way to detect divergence, because all reads go to leaders and a follower that has
    // diverged repairs itself.
    if (differences !== 0) throw new TypeError('replicas diverged after applying the same entry');
    const isLevel =
      led === SHARDS && held === replicas && lacking === 0 && (lag ?? 0) <= IN_FLIGHT_ENTRIES;
    calm = isLevel ? calm + 1 : 0;
    state = `${led} shards led, ${held} of ${replicas} replicas held, ${lacking} lacking, lag ${lag}`;
    return calm >= 2;
  };
  await waitFor(isCalm, () => `all replicas to catch up: ${state}`, {
    timeoutMs: LEVEL_DEADLINE_MS,
    intervalMs: POLL_INTERVAL_MS,
  });
}

/** Waits until these nodes lead exactly this many shards. */
export async function waitForLeadership(
  nodes: readonly { readonly url: string }[],
  shards: number,
): Promise<void> {
  let each: number[] = [];
  await waitFor(
    async () => {
      each = await Promise.all(nodes.map(({ url }) => fetchMetric(url, 'parley_store_shards_led')));
      return each.reduce((sum, led) => sum + led, 0) === shards;
    },
    () => `the other nodes to take over ${shards} shards: they lead ${each.join(' and ')} shards`,
    { timeoutMs: TAKE_OVER_DEADLINE_MS, intervalMs: POLL_INTERVAL_MS },
  );
}
