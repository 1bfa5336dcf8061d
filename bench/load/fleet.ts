/** Manages the generator processes for a run, and collects OS resource usage for the server and the generators. */
import { fork, type ChildProcess } from 'node:child_process';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { Histogram } from './histogram.ts';
import { now, type LoadResult, type FromGenerator, type Load, type ToGenerator } from './load.ts';
import {
  countContextSwitches,
  countDiskFlushes,
  detectWebSocketLibrary,
  readCpuSeconds,
  getProcessTree,
  readResidentBytes,
} from '../../tests/harness/machine.ts';
import type { ServerUnderLoad } from './server-process.ts';
import { fetchMetric } from '../../tests/harness/metrics-page.ts';

const GENERATOR = fileURLToPath(new URL('./generator.ts', import.meta.url));
/** A large heap keeps the generator's garbage collection from competing with the server. */
export const GENERATOR_FLAGS = [
  '--max-old-space-size=4096',
  '--initial-old-space-size=256',
  '--min-semi-space-size=32',
  '--max-semi-space-size=32',
];

/** Reading memory usage can stall the server for a few ms, so it is done before the measurement starts. */
const MEMORY_READ_MS = 200;
const INDEX_POLL_MS = 500;
const INDEXED_MS_MAX = 3_600_000;

/** The fields that every scenario includes in its final line of output. */
export interface Measurements {
  readonly sendsPerSecond: number;
  readonly deliveriesPerSecond: number;
  readonly ackMs: { readonly p50: number; readonly p99: number; readonly p999: number };
  readonly endToEndMs: { readonly p50: number; readonly p99: number; readonly p999: number };
  readonly serverCpuUsPerSend: number;
  readonly serverCores: number;
  /** Counts only the node processes, not the shared services on this machine. */
  readonly coresPerNode: number;
  readonly switchesPerSend: number;
  readonly generatorCores: number;
  readonly syncsPer1000Sends: number;
  readonly diskFlushesPer1000Sends: number;
  /** Only in runs of several minutes. */
  readonly serverRssMbByMinute?: readonly number[];
  readonly serverRssMbBefore: number;
  readonly serverRssMb: number;
  readonly searchLagSeconds: number;
  readonly duplicates: number;
  readonly disorder: number;
  readonly skips: number;
  readonly lost: number;
  /** Not set if the history was not read back. */
  readonly notInHistory?: number;
  readonly closed: number;
  readonly refusals: Readonly<Record<string, number>>;
  readonly seconds: number;
}

export type MeasuredServer = Pick<ServerUnderLoad, 'pid' | 'cluster' | 'nodeUrls'>;

export interface Timing {
  readonly warmSeconds: number;
  readonly seconds: number;
  /** Called shortly before the measurement period starts, and again when it ends. */
  readonly onRunning?: ((isRunning: boolean) => void) | undefined;
}

/** One generator process for each load. */
export class Fleet {
  readonly #loads: readonly Load[];
  readonly #generators: readonly ChildProcess[];

  constructor(loads: readonly Load[]) {
    this.#loads = loads;
    this.#generators = loads.map(() =>
      fork(GENERATOR, ['generate'], { execArgv: GENERATOR_FLAGS }),
    );
  }

  get pids(): number[] {
    return this.#generators.flatMap(({ pid }) => pid ?? []);
  }

  async connect(): Promise<void> {
    await Promise.all(
      this.#generators.map((generator, i) => {
        const ready = waitForMessage(generator, 'ready');
        sendCommand(generator, { is: 'load', load: this.#loads[i] as Load });
        return ready;
      }),
    );
  }

  /** Starts the load at once, and measures it from `fromMs`. */
  run(fromMs: number, untilMs: number, staysConnected = false): Promise<LoadResult[]> {
    const done = Promise.all(
      this.#generators.map(async (one) => (await waitForMessage(one, 'done')) as LoadResult),
    );
    // The caller awaits the result later. Unhandled, a failure would end this process and leave the server running.
    done.catch(() => undefined);
    for (const generator of this.#generators)
      sendCommand(generator, { is: 'run', fromMs, untilMs, staysConnected });
    return done;
  }

  stop(): void {
    for (const generator of this.#generators) generator.kill();
  }
}

/** Runs each load in its own process and aggregates the results. */
export async function runLoads(
  server: MeasuredServer,
  loads: readonly Load[],
  timing: Timing,
): Promise<Measurements> {
  const fleet = new Fleet(loads);
  try {
    await fleet.connect();
    const fromMs = now() + timing.warmSeconds * 1000;
    const untilMs = fromMs + timing.seconds * 1000;
    const done = fleet.run(fromMs, untilMs);
    await sleepUntil(fromMs - MEMORY_READ_MS);
    timing.onRunning?.(true);
    const rssBefore = getServerRss(server);
    await sleepUntil(fromMs);
    const before = await takeSample(server);
    // Senders with a send limit may finish early.
    const timeIsUp = new AbortController();
    const time = sleepUntil(untilMs, timeIsUp.signal);
    const byMinute: number[] = [];
    const sampler = setInterval(
      () => byMinute.push(Math.round(getServerRss(server) / 1e6)),
      60_000,
    );
    await Promise.race([time, done]).finally(() => clearInterval(sampler));
    timeIsUp.abort();
    timing.onRunning?.(false);
    const after = await takeSample(server);
    const rss = getServerRss(server);
    const searchLagSeconds = await fetchSearchLag(server);
    const counted = await done;
    const endedMs = Math.max(...counted.map((part) => part.endedMs));
    const measured = aggregate(
      counted,
      {
        ...subtractSamples(after, before),
        rssBefore,
        rss,
        searchLagSeconds,
      },
      Math.max(0.001, (endedMs - fromMs) / 1000),
    );
    return byMinute.length > 1 ? { ...measured, serverRssMbByMinute: byMinute } : measured;
  } finally {
    fleet.stop();
  }
}

export function aggregate(
  counted: readonly LoadResult[],
  cost: Sample & Readonly<Record<'rssBefore' | 'rss' | 'searchLagSeconds', number>>,
  seconds: number,
): Measurements {
  const sum = (of: (part: LoadResult) => number): number =>
    counted.reduce((total, part) => total + of(part), 0);
  const ack = new Histogram();
  const endToEnd = new Histogram();
  const rejections: Record<string, number> = {};
  for (const part of counted) {
    ack.merge({ counts: part.ack });
    endToEnd.merge({ counts: part.endToEnd });
    for (const [reason, count] of Object.entries(part.refusals))
      rejections[reason] = (rejections[reason] ?? 0) + count;
  }
  const sends = sum((part) => part.sends);
  return {
    sendsPerSecond: Math.round(sends / seconds),
    deliveriesPerSecond: Math.round(sum((part) => part.deliveries) / seconds),
    ackMs: ack.summary(),
    endToEndMs: endToEnd.summary(),
    serverCpuUsPerSend: round((cost.cpu * 1e6) / Math.max(sends, 1)),
    serverCores: round(cost.cpu / seconds),
    coresPerNode: Number((cost.nodeCpu / seconds).toFixed(3)),
    generatorCores: round(sum((part) => part.cpuSeconds) / seconds),
    switchesPerSend: round(cost.switches / Math.max(sends, 1)),
    syncsPer1000Sends: round((cost.syncs * 1000) / Math.max(sends, 1)),
    diskFlushesPer1000Sends: round((cost.diskFlushes * 1000) / Math.max(sends, 1)),
    serverRssMbBefore: Math.round(cost.rssBefore / 1e6),
    serverRssMb: Math.round(cost.rss / 1e6),
    searchLagSeconds: cost.searchLagSeconds,
    duplicates: sum((part) => part.duplicates),
    disorder: sum((part) => part.disorder),
    skips: sum((part) => part.skips),
    lost: sum((part) => part.lost),
    ...(counted.some((part) => part.notInHistory !== null) && {
      notInHistory: sum((part) => part.notInHistory ?? 0),
    }),
    closed: sum((part) => part.closed),
    refusals: rejections,
    seconds: round(seconds),
  };
}

export function round(value: number): number {
  return Number(value.toFixed(2));
}

export interface Sample {
  readonly cpu: number;
  readonly nodeCpu: number;
  readonly switches: number;
  readonly syncs: number;
  readonly diskFlushes: number;
}

export async function takeSample(server: MeasuredServer): Promise<Sample> {
  const pids = server.pid === undefined ? [] : getProcessTree(server.pid);
  return {
    ...readUsage(server, pids),
    syncs: await sumMetric(server, 'parley_store_frames_total'),
  };
}

/** Leaves out the syncs, because a request for metrics costs the server CPU time. */
export function readUsage(server: MeasuredServer, pids: readonly number[]): Sample {
  const [cpu, switches] = [readCpuSeconds(pids), countContextSwitches(pids)];
  const nodes = server.cluster?.nodes.map(({ pid }) => pid) ?? [];
  const nodeCpu = nodes.length === 0 ? cpu : readCpuSeconds(nodes) / nodes.length;
  return {
    cpu,
    nodeCpu,
    switches,
    diskFlushes: countDiskFlushes(),
    syncs: 0,
  };
}

export function subtractSamples(after: Sample, before: Sample): Sample {
  return {
    cpu: after.cpu - before.cpu,
    nodeCpu: after.nodeCpu - before.nodeCpu,
    switches: after.switches - before.switches,
    syncs: after.syncs - before.syncs,
    diskFlushes: after.diskFlushes - before.diskFlushes,
  };
}

export function getWebSocketLibrary({ pid, cluster }: MeasuredServer): string {
  const node = cluster?.nodes[0]?.pid ?? pid;
  return node === undefined ? 'unknown' : detectWebSocketLibrary(node);
}

export function getServerRss(server: MeasuredServer): number {
  return server.pid === undefined ? 0 : readResidentBytes(getProcessTree(server.pid));
}

/** Returns the lag of the node whose search index is furthest behind. */
export async function fetchSearchLag({ nodeUrls }: MeasuredServer): Promise<number> {
  const lags = nodeUrls.map((url) => fetchMetric(url, 'parley_search_lag_seconds'));
  return round(Math.max(0, ...(await Promise.all(lags))));
}

/** Waits until everything that has been written so far is indexed. */
export async function waitForIndex(server: MeasuredServer): Promise<void> {
  const writtenMs = performance.now();
  for (;;) {
    await setTimeout(INDEX_POLL_MS);
    const sinceMs = performance.now() - writtenMs;
    if ((await fetchSearchLag(server)) * 1000 < sinceMs) return;
    if (sinceMs > INDEXED_MS_MAX) throw new TypeError('the search index did not catch up');
  }
}

/** Sums a metric across all nodes. Returns 0 if the metric is missing. */
export async function sumMetric({ nodeUrls }: MeasuredServer, name: string): Promise<number> {
  const values = await Promise.all(nodeUrls.map((url) => fetchMetric(url, name)));
  return values.reduce((sum, value) => sum + value, 0);
}

function sendCommand(generator: ChildProcess, message: ToGenerator): void {
  generator.send(message);
}

function waitForMessage(
  generator: ChildProcess,
  wanted: FromGenerator['is'],
): Promise<FromGenerator> {
  return new Promise((done, fail) => {
    const exited = (code: number | null): void =>
      fail(new TypeError(`a load generator exited with code ${code}`));
    const onMessage = (message: FromGenerator): void => {
      if (message.is === 'failed') fail(new TypeError(message.why));
      if (message.is !== wanted) return;
      generator.off('message', onMessage);
      generator.off('exit', exited);
      done(message);
    };
    generator.on('message', onMessage);
    generator.on('exit', exited);
  });
}

/** Aborting cancels the timer, which would otherwise keep the process alive. */
export async function sleepUntil(atMs: number, signal?: AbortSignal): Promise<void> {
  const options = signal === undefined ? {} : { signal };
  await setTimeout(Math.max(0, atMs - now()), undefined, options).catch(() => undefined);
}
