/** Three real nodes and an edge that a real Prometheus scrapes, with the faults that dashboards must show. */
import assert from 'node:assert/strict';
import {
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterProcess, type ClusterNode } from '../harness/cluster-process.ts';
import { readStatusBytes } from '../../bench/scenarios/sustained/samples.ts';
import { Database } from '../../platform/database/database.ts';
import {
  findRunningPostgres,
  formatPostgresUrl,
} from '../../platform/postgres/embedded-postgres.ts';
import { createEdge } from '../edge/edge-fixture.ts';
import { sendSignal, type ServerUnderTest } from '../harness/server-under-test.ts';
import { Prometheus } from './prometheus.ts';

export const SHARDS = 4;
export const CONNECTIONS_MAX = 50;

/** The process statistics that Linux reports. CPU times are in seconds. */
export interface Usage {
  readonly process: number;
  readonly main: number;
  readonly gateway: number;
  readonly store: number;
  readonly residentBytes: number;
}

export class MonitoredCluster {
  readonly prometheus: Prometheus = new Prometheus();
  /** Accepts one connection, and forwards it to the first node. */
  readonly edge: ServerUnderTest = createEdge({ PARLEY_CONNECTIONS_MAX: '1' });
  readonly #folder = mkdtempSync(join(tmpdir(), 'parley-preload-'));
  #cluster: ClusterProcess | undefined;
  #edgeTokenId = '';

  get nodes(): readonly ClusterNode[] {
    return this.#cluster?.nodes ?? [];
  }

  getNode(index: number): ClusterNode {
    return this.nodes[index] ?? assert.fail(`no node has the index ${index}`);
  }

  async startNodes(): Promise<void> {
    writeFileSync(join(this.#folder, 'sync-delay'), '');
    this.#cluster = await ClusterProcess.start({
      NODE_OPTIONS: `--import=${import.meta.resolve('./node-preload.ts')}`,
      PRELOAD_FOLDER: this.#folder,
      PARLEY_SHARDS: String(SHARDS),
      PARLEY_CONNECTIONS_MAX: String(CONNECTIONS_MAX),
      // A short pause or a slow sync must not cause an election.
      PARLEY_ELECTION_TIMEOUT_MS: '2000',
      PARLEY_GATEWAY_THREADS: '1',
      PARLEY_PUSH_THREADS: '0',
      PARLEY_RATE_LIMITS: 'off',
      PARLEY_PUSH_PRIVATE: 'on',
    });
  }

  async startEdge(): Promise<void> {
    const [{ grpc }, { token, text }] = await Promise.all([
      this.#runJson<{ grpc: string }>(['status']),
      this.createToken('edge'),
    ]);
    this.#edgeTokenId = token.tokenId;
    await this.edge.start({ PARLEY_EDGE_UPSTREAMS: `grpc://${grpc}`, PARLEY_EDGE_TOKEN: text });
  }

  async startPrometheus(): Promise<void> {
    const urls = [...this.nodes, this.edge].map(({ url }) => url);
    await this.prometheus.start(this.edge.root, urls);
  }

  createToken(scope: string): Promise<{ token: { tokenId: string }; text: string }> {
    return this.#runJson(['token', 'create', '--name', scope.replace(':', '-'), '--scope', scope]);
  }

  async revokeEdgeToken(): Promise<void> {
    await this.#cluster?.runCommand(this.getNode(0), ['token', 'revoke', this.#edgeTokenId]);
  }

  /** The delay is stored as a file's size, which changes atomically. */
  setSyncDelay(ms: number): void {
    truncateSync(join(this.#folder, 'sync-delay'), ms);
  }

  async breakSearchIndex(): Promise<void> {
    const running = findRunningPostgres(this.#cluster?.dataDir ?? '') ?? assert.fail();
    const database = new Database({ target: { url: formatPostgresUrl(running) }, poolMax: 1 });
    await database.query(
      { name: '', text: 'alter table parley_search.filters rename to hidden' },
      [],
    );
    await database.stop();
  }

  freeze(nodes: readonly ClusterNode[]): void {
    for (const { pid } of nodes) process.kill(pid, 'SIGSTOP');
  }

  thaw(): void {
    for (const { pid } of this.nodes) sendSignal(pid, 'SIGCONT');
  }

  /** Returns the usage of each node, followed by the edge's. */
  readUsage(): Usage[] {
    const links = readdirSync(this.#folder);
    return [...this.nodes, this.edge].map(({ pid }) => {
      const readThread = (name: string): number => {
        const link = links.find((one) => one.startsWith(`${pid}-${name}-`));
        return link === undefined ? 0 : readOwnCpuSeconds(join(this.#folder, link));
      };
      return {
        process: readOwnCpuSeconds(`/proc/${pid}`),
        main: readOwnCpuSeconds(`/proc/${pid}/task/${pid}`),
        gateway: readThread('gateway-thread'),
        // A broker's store runs on the nodes thread.
        store: readThread('nodes-thread'),
        residentBytes: readStatusBytes(pid, 'VmRSS'),
      };
    });
  }

  async remove(): Promise<void> {
    this.thaw();
    await this.prometheus.stop();
    await Promise.all([this.edge.remove(), this.#cluster?.remove()]);
    rmSync(this.#folder, { recursive: true });
  }

  async #runJson<T>(command: readonly string[]): Promise<T> {
    const output = await this.#cluster?.runCommand(this.getNode(0), [...command, '--json']);
    return JSON.parse(output ?? '') as T;
  }
}

/** Reads a process's or a thread's time. Unlike `readCpuSeconds`, this excludes child processes. */
function readOwnCpuSeconds(procFolder: string): number {
  const stat = readFileSync(join(procFolder, 'stat'), 'utf8');
  const [user, system] = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .slice(11);
  return (Number(user) + Number(system)) / 100;
}
