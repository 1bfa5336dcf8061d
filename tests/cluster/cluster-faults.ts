/** What may happen to one node of three at any moment, without anybody losing a message. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterProcess } from '../../bench/cluster-process.ts';
import { metricOf } from '../../bench/fleet.ts';

const FAULTS = ['killed', 'stopped', 'wiped'] as const;
const STOPPED_MS_MAX = 6_000;
const LEVEL_DEADLINE_MS = 300_000;
const TAKE_OVER_DEADLINE_MS = 60_000;
const LOOK_MS = 500;
/** Of a new cluster. */
const SHARDS = 16;
const ENTRIES_UNDER_WAY = 50;

/** Strikes one node and returns when all are level again: two lost disks at once would be two of three. */
export async function strike(cluster: ClusterProcess, random: () => number): Promise<string> {
  const node = cluster.nodes[Math.floor(random() * cluster.nodes.length)];
  const fault = FAULTS[Math.floor(random() * FAULTS.length)];
  if (node === undefined) throw new TypeError('no node serves');
  if (fault === 'stopped') {
    process.kill(node.pid, 'SIGSTOP');
    await sleep(random() * STOPPED_MS_MAX);
    process.kill(node.pid, 'SIGCONT');
  } else {
    await cluster.kill(node);
    if (fault === 'wiped') cluster.loseDisk(node);
    await cluster.servesAgain(node);
  }
  await level(cluster);
  return `node ${node.id} was ${fault}`;
}

/** Every shard has a leader, and all replicas have what it has, but for what is under way. */
export async function level({
  nodes,
}: {
  readonly nodes: readonly { readonly url: string }[];
}): Promise<void> {
  const deadline = performance.now() + LEVEL_DEADLINE_MS;
  const overAll = async (name: string): Promise<number> => {
    const each = await Promise.all(nodes.map(({ url }) => metricOf(url, `parley_store_${name}`)));
    return each.reduce((sum, value) => sum + value, 0);
  };
  // Twice in a row: a leader learns of a lost disk with the next answer of that node.
  for (let calm = 0; calm < 2; ) {
    await sleep(LOOK_MS);
    const [led, lacking, lag, differences] = await Promise.all(
      ['shards_led', 'shards_lacking', 'follower_lag_entries', 'state_differences_total'].map(
        overAll,
      ),
    );
    // All reads go to leaders, and a follower that differs mends itself: nothing else would show it.
    if (differences !== 0) throw new TypeError('replicas did different things with one entry');
    const isLevel = led === SHARDS && lacking === 0 && (lag ?? 0) <= ENTRIES_UNDER_WAY;
    calm = isLevel ? calm + 1 : 0;
    if (performance.now() > deadline)
      throw new TypeError(`not level in time: ${led} shards led, ${lacking} lacking, lag ${lag}`);
  }
}

/** Waits until these nodes lead all shards. */
export async function leadAll(nodes: readonly { readonly url: string }[]): Promise<void> {
  const deadline = performance.now() + TAKE_OVER_DEADLINE_MS;
  for (;;) {
    const each = await Promise.all(
      nodes.map(({ url }) => metricOf(url, 'parley_store_shards_led')),
    );
    if (each.reduce((sum, led) => sum + led, 0) === SHARDS) return;
    if (performance.now() > deadline)
      throw new TypeError(`the others did not take over: they lead ${each.join(' and ')} shards`);
    await sleep(LOOK_MS);
  }
}
