/**
 * The `resize` scenario: three nodes grow to six and shrink to four under load, with the commands that an operator
 * uses. One of the removed nodes is an initial node, so its replica of the cluster map has to move too. Clients connect
 * to the other two initial nodes, so this does not measure how quickly clients reconnect to another gateway.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { createUsers } from '../../tests/harness/users/accounts.ts';
import { fetchMetrics } from '../../tests/harness/metrics-page.ts';
import { round } from '../load/fleet.ts';
import { now } from '../load/load.ts';
import type { BenchOptions, Report } from '../options.ts';
import { ResizeLoad } from './resize-load.ts';
import type { Cluster, ClusterMap, ClusterNode } from '../../tests/harness/cluster-process.ts';
import type { ServerUnderLoad } from '../load/server-process.ts';

const ADDED_NODES = 3;
const REBALANCE_MS_MAX = 1_800_000;
const LEADERS_MS_MAX = 20_000;
const POLL_MS = 250;

/** Keyed by node ID. */
type ShardCounts = Record<'replicas' | 'leaders', Record<number, number>>;
type Phase = Report & { readonly slowestSendMs: number };
type Resized = Record<'before' | 'grow' | 'shrink', Phase> & {
  readonly nodes: readonly ClusterNode[];
};

export async function runResize(server: ServerUnderLoad, options: BenchOptions): Promise<Report> {
  const { cluster } = server;
  if (cluster === undefined) throw new TypeError('resize does not support --url');
  const staying = cluster.nodes.slice(1);
  const users = await createUsers(server.url, 'resize', 2 * options.pairs);
  const load = new ResizeLoad(users, options.bytes);
  try {
    await load.connect({ url: server.url, webSocketUrls: staying.map((one) => one.webSocketUrl) });
    await load.fill(options.messages);
    load.start(options.rate);
    const { nodes, ...phases } = await resize(cluster, load, options);
    const sends = await load.finish();
    const slowest = [phases.grow.slowestSendMs, phases.shrink.slowestSendMs];
    return {
      ...sends,
      slowestSendMs: Math.max(...slowest, load.takeLatency().slowestSendMs),
      notInHistory: await load.countNotInHistory(nodes.map(({ url }) => url)),
      ...phases,
    };
  } finally {
    load.close();
  }
}

async function resize(
  cluster: Cluster,
  load: ResizeLoad,
  { warm }: BenchOptions,
): Promise<Resized> {
  const [first, operated] = cluster.nodes as [ClusterNode, ClusterNode];
  const watch = new NodeWatch(cluster);
  const measure = async (name: string, change: () => Promise<unknown>): Promise<Phase> => {
    const beganMs = now();
    await change();
    const seconds = round((now() - beganMs) / 1000);
    const phase = { seconds, ...load.takeLatency(), ...(await watch.poll()) };
    process.stderr.write(`${name}: ${JSON.stringify(phase)}\n`);
    return phase;
  };
  const waitForMap = async (isDone: (map: ClusterMap) => boolean): Promise<void> => {
    const deadline = now() + REBALANCE_MS_MAX;
    for (; now() < deadline; await sleep(POLL_MS)) {
      watch.assertJoinedAlive();
      const map = cluster.readMap(operated);
      if (map !== undefined && isDone(map)) return;
    }
    throw new TypeError(`the cluster map did not settle in ${REBALANCE_MS_MAX / 1000} s`);
  };
  const isSettledWith = (count: number) => (map: ClusterMap) =>
    map.members.length === count && !map.isRebalancing;
  const before = await measure('before', () =>
    Promise.all([sleep(warm * 1000), waitForMap(() => true)]),
  );
  const grow = await measure('grow', async () => {
    watch.nodes.push(...(await cluster.addNodes(operated, ADDED_NODES)));
    await waitForMap(isSettledWith(watch.nodes.length));
    await waitForLeaders(watch);
  });
  const shrink = await measure('shrink', async () => {
    const leaving = [first, watch.nodes.at(-1) as ClusterNode];
    watch.nodes = watch.nodes.filter((node) => !leaving.some(({ id }) => id === node.id));
    await Promise.all(
      leaving.map(({ id }) => cluster.runCommand(operated, ['node', 'remove', String(id)])),
    );
    await waitForMap(isSettledWith(watch.nodes.length));
  });
  return { nodes: watch.nodes, ...watch.counts, before, grow, shrink };
}

/** Leadership follows the replicas after ten seconds. Elections can delay it further, which the `leaders` field shows. */
async function waitForLeaders(watch: NodeWatch): Promise<void> {
  for (const deadline = now() + LEADERS_MS_MAX; now() < deadline; await sleep(4 * POLL_MS)) {
    const led = Object.values((await watch.poll()).leaders);
    if (Math.max(...led) - Math.min(...led) <= 2 && !led.includes(0)) return;
  }
}

/** Follows the metrics of the nodes that should be running. A counter that falls reveals a restarted store. */
class NodeWatch {
  nodes: ClusterNode[];
  readonly #cluster: Cluster;
  readonly #frames = new Map<number, number>();
  readonly #receivedBytes = new Map<number, number>();
  readonly #restarted = { processes: new Set<number>(), stores: new Set<number>() };

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.nodes = [...cluster.nodes];
  }

  get counts(): Report {
    const { processes, stores } = this.#restarted;
    const bytes = [...this.#receivedBytes.values()].reduce((sum, one) => sum + one, 0);
    return {
      restarts: { processes: processes.size, stores: stores.size },
      stateTransferredMb: round(bytes / 1e6),
    };
  }

  /** Nothing restarts a node that has joined, so rebalancing would wait for it indefinitely. */
  assertJoinedAlive(): void {
    for (const { id, pid } of this.nodes.filter((node) => node.id > this.#cluster.nodes.length))
      try {
        process.kill(pid, 0);
      } catch (cause) {
        throw new TypeError(`node ${id} has exited`, { cause });
      }
  }

  /** Rejects if a node is down. */
  async poll(): Promise<ShardCounts> {
    const counts: ShardCounts = { replicas: {}, leaders: {} };
    for (const { id, pid, url } of this.nodes) {
      const [frames = 0, bytes = 0, held = 0, led = 0] = await fetchMetrics(url, [
        'parley_store_frames_total',
        'parley_store_state_received_bytes_total',
        'parley_store_shards_held',
        'parley_store_shards_led',
      ]).catch((cause: unknown) => {
        throw new TypeError(`node ${id} is down`, { cause });
      });
      if (this.#cluster.nodes.some((node) => node.id === id && node.pid !== pid))
        this.#restarted.processes.add(id);
      if (frames < (this.#frames.get(id) ?? 0)) this.#restarted.stores.add(id);
      this.#frames.set(id, frames);
      this.#receivedBytes.set(id, bytes);
      counts.replicas[id] = held;
      counts.leaders[id] = led;
    }
    return counts;
  }
}
