/** Starts a local cluster as the server under load. */
import { join } from 'node:path';
import { ClusterProcess } from '../../tests/harness/cluster-process.ts';
import { fetchMetric } from '../../tests/harness/metrics-page.ts';
import {
  measureStoreBytes,
  readEnvToken,
  rejectCommand,
  type ServerUnderLoad,
} from './server-process.ts';

const SETTLE_DEADLINE_MS = 120_000;
/**
 * A store transfers leadership at a rate of one shard per second, so if nothing changes for this long, all transfers
 * are complete.
 */
const SETTLED_AFTER_MS = 2_500;

export async function startCluster(
  env: Readonly<Record<string, string>> = {},
  nodes = 3,
): Promise<ServerUnderLoad> {
  const began = performance.now();
  const cluster = await ClusterProcess.start(env, nodes);
  return {
    cluster,
    url: cluster.url,
    webSocketUrls: cluster.nodes.map(({ webSocketUrl }) => webSocketUrl),
    nodeUrls: cluster.nodes.map(({ url }) => url),
    pid: cluster.pid,
    dataDir: cluster.dataDir,
    readyMs: Math.round(performance.now() - began),
    bytesOnDisk: () => {
      const each = cluster.nodes.map(({ id }) =>
        measureStoreBytes(join(cluster.dataDir, `node-${id}`)),
      );
      return {
        state: each.reduce((sum, { state }) => sum + state, 0),
        wal: each.reduce((sum, { wal }) => sum + wal, 0),
      };
    },
    restart: () => Promise.reject(new TypeError('restarting a whole cluster is not supported')),
    createServiceToken: readEnvToken,
    runJsonCommand: rejectCommand,
    stop: () => cluster.remove(),
  };
}

/**
 * Waits until leadership is evenly balanced. In a new cluster, the first two nodes lead all shards and start
 * transferring leadership ten seconds after the third node joins. A benchmark run during that time would be measuring
 * leader changes.
 */
export async function waitForBalance(server: ServerUnderLoad): Promise<ServerUnderLoad> {
  const deadline = performance.now() + SETTLE_DEADLINE_MS;
  let led: readonly number[] = [];
  try {
    while (performance.now() < deadline) {
      const before = led.join();
      led = await Promise.all(
        server.nodeUrls.map((url) => fetchMetric(url, 'parley_store_shards_led')),
      );
      if (led.join() === before && Math.max(...led) - Math.min(...led) <= 1) return server;
      await new Promise((done) => setTimeout(done, SETTLED_AFTER_MS));
    }
    throw new TypeError(`shard leadership did not balance across the nodes: ${led.join(', ')}`);
  } catch (error) {
    await server.stop();
    throw error;
  }
}
