/**
 * Node processes in three simulated regions. Region 1 has the leaders and the PostgreSQL primary, and region 2 has a
 * synchronous standby. All traffic between regions is delayed, including database queries and replication.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getNodeArguments } from '../harness/checkout.ts';
import { fetchMetric } from '../harness/metrics-page.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { readCachedMap } from '../../platform/data-directory/map-cache.ts';
import { DelayProxy } from '../../cluster/local/delay-proxy.ts';
import { LocalRegions } from '../../cluster/local/local-regions.ts';
import { findNodePorts } from '../../cluster/local/node-ports.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { PASSWORD, PostgresUnderTest } from '../log-engines/postgres-under-test.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { runParley } from '../harness/cli.ts';

export const ROUND_TRIP_MS = 80;
export const PATIENT = { timeoutMs: 300_000 };

export class RegionCluster {
  /** Node 1 is in region 1, node 2 in region 2, node 4 in region 1 again, and so on. */
  readonly nodes: ServerUnderTest[] = [];
  readonly #root = mkdtempSync(join(tmpdir(), 'parley-regions-'));
  readonly #regions = new LocalRegions(3);
  readonly #proxies: DelayProxy[] = [];
  #databases: readonly PostgresUnderTest[] = [];

  /** Resolves once the replicas are spread and region 1 leads every shard. */
  async start(count: number, shards: number): Promise<void> {
    this.#databases = await PostgresUnderTest.createPair();
    for (const { port } of this.#databases)
      this.#proxies.push(await DelayProxy.start(port, ROUND_TRIP_MS));
    await this.#databases[1]?.replicateThrough(this.#proxies[0]?.port ?? 0);
    const ports = await findNodePorts(count);
    await this.#regions.start(ports, ROUND_TRIP_MS);
    const keyFile = join(this.#root, 'key');
    openKeyFile(keyFile, { isDataDirectoryNew: true, random: REAL_RANDOM });
    for (const [i, { http }] of ports.entries()) {
      const hosts = this.#databases.map(
        ({ port }, region) => `127.0.0.1:${region === i % 3 ? port : this.#proxies[region]?.port}`,
      );
      const env = {
        ...this.#regions.getEnv(i + 1),
        PARLEY_NODE_ID: String(i + 1),
        PARLEY_CLUSTER_NODES: ports.map(({ peers }, at) => `${at + 1}=127.0.0.1:${peers}`).join(),
        PARLEY_KEY_FILE: keyFile,
        PARLEY_SHARDS: String(shards),
        PARLEY_LEADER_REGION: 'region-1',
        PARLEY_ROUND_TRIP_MS: String(ROUND_TRIP_MS),
        PARLEY_POSTGRES_URL: `postgres://parley:${encodeURIComponent(PASSWORD)}@${hosts.join()}/postgres`,
        PARLEY_HTTP_PORT: String(http),
        PARLEY_GATEWAY_URL: `http://127.0.0.1:${http}`,
        PARLEY_RATE_LIMITS: 'off',
      };
      this.nodes.push(new ServerUnderTest({ env, program: getNodeArguments('server/main.ts') }));
    }
    await Promise.all(this.nodes.map((node) => node.start({}, PATIENT.timeoutMs)));
    await waitFor(() => this.#isSettled(), 'replicas and leaders to move', {
      ...PATIENT,
      intervalMs: 1000,
    });
  }

  get epoch(): number {
    return readCachedMap(this.nodes[0]?.dataDir ?? '')?.epoch ?? 0;
  }

  getUrl(index: number): string {
    return this.nodes[index % this.nodes.length]?.url ?? '';
  }

  /** Suspends every process in region 1. Unlike a kill, this closes no connection, so only timeouts can detect it. */
  loseFirstRegion(): void {
    for (const [i, { pid }] of this.nodes.entries()) if (i % 3 === 0) process.kill(pid, 'SIGSTOP');
    this.#databases[0]?.freeze();
  }

  /** Does what a failover tool such as Patroni would do. */
  async promoteStandby(): Promise<void> {
    const [, standby] = this.#databases;
    await standby?.query("alter system set synchronous_standby_names = ''");
    await standby?.query('select pg_reload_conf()');
    await standby?.promote();
  }

  async runDoctor(): Promise<string> {
    const { out, output } = await runParley(['--data-dir', this.nodes[1]?.dataDir ?? '', 'doctor']);
    return output + out;
  }

  async remove(): Promise<void> {
    await Promise.all([...this.nodes, ...this.#databases].map((server) => server.kill()));
    await Promise.all([...this.nodes, ...this.#databases].map((server) => server.remove()));
    for (const proxy of [this.#regions, ...this.#proxies]) proxy.stop();
    rmSync(this.#root, { recursive: true, force: true });
  }

  async #isSettled(): Promise<boolean> {
    const map = readCachedMap(this.nodes[0]?.dataDir ?? '');
    if (map?.isRebalancing !== false || map.members.some(({ region }) => region === ''))
      return false;
    if (map.placement.some(([leader = 0]) => leader % 3 !== 1)) return false;
    for (let i = 0; i < this.nodes.length; i += 3) {
      const planned = map.placement.filter(([leader]) => leader === i + 1).length;
      if ((await fetchMetric(this.getUrl(i), 'parley_store_shards_led')) !== planned) return false;
    }
    return true;
  }
}
