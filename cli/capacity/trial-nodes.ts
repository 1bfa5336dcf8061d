/**
 * Runs real nodes for a trial on the loopback interface, with their own database, key and directory. They do not read
 * the settings of any server on this machine, so they cannot access its data or services.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';
import { ParleyError } from '../../core/errors.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { CONFIG_TABLE } from '../../platform/config/config-table.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { LOOPBACK, findNodePorts, type NodePorts } from '../../cluster/local/node-ports.ts';
import { NodeProcess } from '../../cluster/local/node-process.ts';
import { findPostgresProcesses } from '../../platform/postgres/postmaster.ts';
import { formatIdentity, readCluster } from '../../platform/data-directory/cluster.ts';
import { createSecretWrap } from '../../platform/data-directory/key-wrap.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { THREAD_TIME } from '../../server/monitoring/thread-time.ts';
import type { Topology } from './traffic.ts';
import { THREADS, mapParts, sumBy, type Part } from './work.ts';

export interface TrialContext {
  /** A temporary folder is created in this directory and removed afterward. */
  readonly directory: string;
  readonly signal: AbortSignal;
}

export interface TrialNodesOptions {
  readonly nodes: number;
  /** If true, even a single node accepts Links. */
  readonly isCluster?: boolean;
  /** Defaults to one. 0 selects the server's default for this machine. */
  readonly gatewayThreads?: number;
  readonly hasSearch: boolean;
  readonly flushIntervalMs: number;
  /** Additional settings, keyed by environment variable. */
  readonly settings?: Readonly<Record<string, string>>;
}

/** Cumulative totals since startup. */
export interface ResourceUsage {
  /** CPU time in seconds. Gateway threads have similar loads, so `gateway` is the first one and `rest` includes the others. */
  readonly cpu: Readonly<Record<Part, number>>;
  /** The CPU time of the first push thread, which `cpu` excludes. */
  readonly pushCpu: number;
  readonly syncs: number;
}

export interface NodeAddress {
  readonly url: string;
  readonly webSocketUrl: string;
}

/** Uses cheap password hashing and disables the limits that are meant for real users. */
const SETTINGS = {
  PARLEY_WS_PORT: '0',
  PARLEY_LOG_LEVEL: 'warn',
  PARLEY_PASSWORD_MEMORY_KIB: '64',
  PARLEY_RATE_LIMITS: 'off',
  PARLEY_FRAME_RATE: '1000000',
  PARLEY_FRAME_BURST: '1000000',
  PARLEY_ACCESS_TOKEN_TTL_MS: '86400000',
  PARLEY_WAL_RESERVE_BYTES: '1048576',
  PARLEY_PUSH_PRIVATE: 'on',
  UV_THREADPOOL_SIZE: '16',
};
const SERVES = /^node \d+ serves: process \d+, (\S+), (\S+)$/;
const START_MS_MAX = 180_000;
const ANSWER_MS_MAX = 30_000;
const STOP_MS = 6000;
const POLL_MS = 50;
/** Threads that are too busy to report their metrics are left out of the metrics page. */
const READINGS_MAX = 10;
const TICKS_PER_SECOND = 100;

export class TrialNodes {
  readonly shape: Topology;
  readonly addresses: NodeAddress[] = [];
  readonly #context: TrialContext;
  readonly #options: TrialNodesOptions;
  #root = '';
  #secret: Uint8Array = new Uint8Array(0);
  #peerPort = 0;
  #database: pg.Client | undefined;
  #postgres: EmbeddedPostgres | undefined;
  #processes: readonly NodeProcess[] = [];
  #failure: ParleyError | undefined;

  constructor(context: TrialContext, wanted: TrialNodesOptions) {
    const { nodes } = wanted;
    const replicas = Math.min(nodes, CONFIG_TABLE.clusterReplicas.default);
    this.shape = { nodes, shards: CONFIG_TABLE.shards.default, replicas };
    this.#context = context;
    this.#options = wanted;
  }

  /** The caller must call `stop` afterward, even if this fails. */
  async start(): Promise<void> {
    if (process.platform !== 'linux')
      throw new ParleyError('BACKEND_UNAVAILABLE', 'measuring requires Linux');
    this.#root = mkdtempSync(join(this.#context.directory, 'parley-capacity-'));
    const keyFile = join(this.#root, 'key');
    this.#secret = openKeyFile(keyFile, { isDataDirectoryNew: true, random: REAL_RANDOM }).secret;
    this.#postgres = new EmbeddedPostgres({ dataDir: this.#root, orphanLingerMs: STOP_MS });
    const postgresUrl = formatPostgresUrl(await this.#postgres.start());
    this.assertRunning();
    // If the connection is lost, the next query reports the error.
    this.#database = new pg.Client(postgresUrl).on('error', () => undefined);
    await this.#database.connect();
    const ports = await findNodePorts(this.shape.nodes);
    this.#peerPort = ports[0]?.peers ?? 0;
    const peers = ports.map((one, i) => `${i + 1}=${LOOPBACK}:${one.peers}`);
    const foreign = Object.entries(process.env).filter(([name]) => !/^(PARLEY|OTEL)_/.test(name));
    const env = {
      ...Object.fromEntries(foreign),
      ...SETTINGS,
      ...this.#options.settings,
      PARLEY_FLUSH_INTERVAL_MS: String(this.#options.flushIntervalMs),
      PARLEY_GATEWAY_THREADS: String(this.#options.gatewayThreads ?? 1),
      PARLEY_KEY_FILE: keyFile,
      PARLEY_POSTGRES_URL: postgresUrl,
      PARLEY_MEDIA_DIR: join(this.#root, 'media'),
      ...((this.#options.isCluster ?? peers.length > 1) && {
        PARLEY_CLUSTER_NODES: peers.join(','),
      }),
      ...(!this.#options.hasSearch && { PARLEY_FEATURES_OFF: 'search' }),
    };
    this.#processes = ports.map((one, i) => this.#createNode(i + 1, one, env));
    for (const node of this.#processes) node.start();
    const untilMs = performance.now() + START_MS_MAX;
    while (this.addresses.length < this.shape.nodes) {
      this.assertRunning();
      if (performance.now() > untilMs)
        throw new ParleyError('BACKEND_UNAVAILABLE', 'the temporary server did not start in time');
      await sleep(POLL_MS);
    }
  }

  /** Throws if the trial was interrupted or a node has exited. */
  assertRunning(): void {
    this.#context.signal.throwIfAborted();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Returns the total usage of all nodes. */
  async readUsage(): Promise<ResourceUsage> {
    const nodes = await Promise.all(this.addresses.map(({ url }) => this.#readNodeUsage(url)));
    const database = sumBy(findPostgresProcesses(join(this.#root, 'postgres')), readCpuSeconds);
    const cpu = { ...mapParts((part) => sumBy(nodes, (node) => node.cpu[part])), database };
    return {
      cpu,
      pushCpu: sumBy(nodes, (node) => node.pushCpu),
      syncs: sumBy(nodes, (node) => node.syncs),
    };
  }

  /** Returns the number of rows that PostgreSQL has inserted or updated. Its statistics lag by about a second. */
  async countRowWrites(): Promise<number> {
    const result = await this.#database?.query<{ count: string }>(
      'select tup_inserted + tup_updated as count from pg_stat_database where datname = current_database()',
    );
    return Number(result?.rows[0]?.count);
  }

  /** Returns the values that another node needs to open a Link to the first node. */
  getPeerAccess(): {
    readonly port: number;
    readonly secret: Uint8Array;
    readonly cluster: string;
  } {
    const cluster = readCluster(join(this.#root, 'node-1'), createSecretWrap(this.#secret));
    return { port: this.#peerPort, secret: this.#secret, cluster: formatIdentity(cluster) };
  }

  async stop(): Promise<void> {
    await this.#database?.end();
    await Promise.all(this.#processes.map((node) => node.stop(STOP_MS)));
    await this.#postgres?.stop(STOP_MS);
    if (this.#root !== '') rmSync(this.#root, { recursive: true, force: true });
  }

  #createNode(id: number, ports: NodePorts, env: Record<string, string | undefined>): NodeProcess {
    const logFile = join(this.#root, `node-${id}.log`);
    const own = {
      PARLEY_NODE_ID: String(id),
      PARLEY_DATA_DIR: join(this.#root, `node-${id}`),
      PARLEY_HTTP_PORT: String(ports.http),
      PARLEY_GRPC_PORT: String(ports.grpc),
    };
    const print = (line: string): void => {
      const [, url, webSocketUrl = ''] = SERVES.exec(line) ?? [];
      if (url !== undefined) return void this.addresses.push({ url, webSocketUrl });
      const last = readFileSync(logFile, 'utf8').trim().split('\n').at(-1) ?? '';
      const why = last === '' ? 'it was killed' : last;
      this.#failure ??= new ParleyError(
        'BACKEND_UNAVAILABLE',
        `the temporary server exited: ${why}`,
      );
    };
    return new NodeProcess({ id, flags: [], env: { ...env, ...own }, logFile, print });
  }

  async #readNodeUsage(url: string): Promise<ResourceUsage> {
    for (let reading = 0; reading < READINGS_MAX; reading++) {
      const signal = AbortSignal.timeout(ANSWER_MS_MAX);
      const lines = (await (await fetch(`${url}/metrics`, { signal })).text()).split('\n');
      const getMetric = (name: string): number =>
        Number(lines.find((line) => line.startsWith(`${name} `))?.slice(name.length));
      const ofThread = (thread: string): number =>
        thread === 'nodes' && this.shape.nodes === 1
          ? 0
          : getMetric(`${THREAD_TIME}{thread="${thread}"}`);
      const pushCpu = ofThread('push-1') || 0;
      const rest =
        getMetric('parley_process_process_cpu_seconds_total') - sumBy(THREADS, ofThread) - pushCpu;
      const syncs = getMetric('parley_store_frames_total');
      if (!Number.isNaN(rest + syncs))
        return { cpu: { ...mapParts(ofThread), rest, database: 0 }, pushCpu, syncs };
    }
    throw new ParleyError('BACKEND_UNAVAILABLE', 'the temporary server is too busy to be measured');
  }
}

/** proc(5): user and system time, including that of exited children. */
function readCpuSeconds(pid: number): number {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return sumBy(fields.slice(11, 15), Number) / TICKS_PER_SECOND;
  } catch {
    // The process has exited, and its time is now counted in its parent.
    return 0;
  }
}
