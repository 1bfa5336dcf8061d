/** Samples the server's CPU time, memory and counters. */
import { readFileSync } from 'node:fs';
import type { ThreadCores } from '../../../cli/capacity/sustained-fit.ts';
import { getProcessTree, readCpuSeconds } from '../../../tests/harness/machine.ts';
import type { ServerUnderLoad } from '../../load/server-process.ts';
import { fetchMetricsPage } from '../../../tests/harness/metrics-page.ts';

interface Processes {
  readonly server: ServerUnderLoad;
  readonly holders: { readonly pids: readonly number[] };
  readonly generators: { readonly children: { readonly pids: readonly number[] } };
}

export interface Sample {
  readonly atMs: number;
  /** `rest` is the node's other threads, such as garbage collection, compilation and RocksDB. */
  readonly cpuSeconds: Readonly<Record<keyof ThreadCores, number>>;
  /** Edges or relays. */
  readonly holderSeconds: number;
  readonly generatorSeconds: number;
  /** The node and its edges or relays, without PostgreSQL. */
  readonly rssBytes: number;
  readonly holderRssBytes: number;
  readonly generatorRssBytes: number;
  readonly logEntries: number;
  readonly searchLagSeconds: number;
  readonly gatewayPauseMs: number;
  readonly storePauseMs: number;
  readonly slowestSyncMs: number;
}

const TRIES_MAX = 10;

export async function takeSample({ server, holders, generators }: Processes): Promise<Sample> {
  const { url, pid = 0 } = server;
  for (let tries = 0; tries < TRIES_MAX; tries++) {
    const lines = (await fetchMetricsPage(url)).split('\n');
    const list = (prefix: string): number[] =>
      lines
        .filter((line) => line.startsWith(`parley_${prefix}`))
        .map((line) => Number(line.slice(line.lastIndexOf(' ') + 1)));
    const [gateway = 0, store = 0, main = 0, push = 0] = ['gateway', 'store', 'main', 'push'].map(
      (thread) => sum(list(`thread_cpu_seconds_total{thread="${thread}`)),
    );
    // A scrape omits a thread that is too busy to respond.
    if (gateway * store * main === 0) continue;
    const rest = readCpuSeconds([pid]) - gateway - store - main - push;
    const { user, system } = process.cpuUsage();
    const holderRssBytes = readRssBytes(holders.pids);
    return {
      atMs: performance.now(),
      cpuSeconds: {
        gateway,
        store,
        main,
        push,
        rest,
        database: readCpuSeconds(getProcessTree(pid).slice(1)),
      },
      holderSeconds: readCpuSeconds(holders.pids),
      generatorSeconds: (user + system) / 1e6 + readCpuSeconds(generators.children.pids),
      rssBytes: readRssBytes([pid]) + holderRssBytes,
      holderRssBytes,
      generatorRssBytes: readRssBytes(generators.children.pids),
      logEntries: sum(list('store_applied_entries')),
      searchLagSeconds: Math.max(0, ...list('search_lag_seconds')),
      gatewayPauseMs: Math.max(0, ...list('gateway_loop_delay_longest_ms')),
      storePauseMs: Math.max(0, ...list('store_loop_delay_longest_ms')),
      slowestSyncMs: Math.max(0, ...list('store_sync_longest_ms')),
    };
  }
  throw new TypeError('the server is too busy to report its metrics: use fewer users');
}

/** Reading the PSS would lock the server's address space, and delay deliveries. */
export function readRssBytes(pids: readonly number[]): number {
  return sum(pids.map((pid) => readStatusBytes(pid, 'VmRSS')));
}

export function readStatusBytes(pid: number, field: 'VmRSS' | 'VmHWM'): number {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return 1024 * Number(new RegExp(String.raw`^${field}:\s+(\d+)`, 'm').exec(status)?.[1]);
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}

export function toThreeDigits(value: number): number {
  return Math.abs(value) >= 100 ? Math.round(value) : Number(value.toPrecision(3));
}

/** Returns the increase of each field, divided by `per`. */
export function computeIncrease<K extends string>(
  before: Readonly<Record<K, number>>,
  after: Readonly<Record<K, number>>,
  per = 1,
): Record<K, number> {
  const entries = (Object.keys(after) as K[]).map((key) => [
    key,
    toThreeDigits((after[key] - before[key]) / per),
  ]);
  return Object.fromEntries(entries) as Record<K, number>;
}

export function addTotal<K extends string>(
  parts: Readonly<Record<K, number>>,
): Record<K, number> & { total: number } {
  return { total: toThreeDigits(sum(Object.values(parts))), ...parts };
}
