/** `sustained`: the sizing guide's workload on one node, with distinct users who stay connected for minutes. */
import { mkdirSync } from 'node:fs';
import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readBundledCosts } from '../../../cli/capacity/costs.ts';
import { predictResidentBytes, type NodeLoad } from '../../../cli/capacity/node-memory.ts';
import { predictCores, type SustainedLoad } from '../../../cli/capacity/sustained-fit.ts';
import type { Report } from '../../options.ts';
import { finishProfiles, setRecording } from '../../load/profiles.ts';
import { saveCosts } from './calibration.ts';
import { measureCentrifugo } from './centrifugo.ts';
import { endMinute } from './generators.ts';
import { measureHeaps, readCollections } from './heap-probe.ts';
import { describeLatency, findWorstP99Ms, type Latency } from './latency.ts';
import {
  measureMemory,
  SETTLE_MS,
  withNode,
  type Memory,
  type Run,
  type SustainedOptions,
} from './node.ts';
import { getRates, MIXES, type Rates } from './rates.ts';
import { measureRestart } from './restart.ts';
import { addTotal, computeIncrease, takeSample, toThreeDigits, type Sample } from './samples.ts';
import { fetchMetricsPage } from '../../../tests/harness/metrics-page.ts';

const EMPTY_MS = 20_000;
const QUIET_MS = 5000;
const QUIET_DATABASE_CORES = 0.015;
const STARTUP_WORK_MS_MAX = 600_000;

interface Usage {
  readonly cores: Readonly<Record<string, number> & { total: number }>;
  readonly generatorCores: number;
  readonly rssMb: number;
  readonly rssMbByProcess?: Readonly<Record<string, number>>;
  readonly searchLagSeconds: number;
}

export function runSustained(options: SustainedOptions): Promise<Report> {
  if (options.centrifugo) return measureCentrifugo(options);
  return options.saveCosts === undefined
    ? withNode(options, {}, measureRun)
    : saveCosts(options, options.saveCosts);
}

async function measureRun(run: Run): Promise<Report> {
  const { generators, plan, options, refreshSeconds } = run;
  const { users, minutes, heapSnapshot, restart } = options;
  const rates = getRates(options.workload, users, refreshSeconds, options.rate);
  const isIdle = options.workload === 'idle' && minutes > 0;
  const emptyCores = isIdle ? await measureEmptyCores(run) : undefined;
  const empty = await measureMemory(run, 'empty');
  const connect = await measureConnect(run, empty);
  process.stderr.write(`Connected ${users} users: ${JSON.stringify(connect)}\n`);
  if (minutes > 0 || restart !== undefined) {
    await generators.start({ rates, mix: MIXES.chat });
    await sleep(options.warm * 1000);
  }
  const load =
    minutes > 0
      ? {
          ...(await measureLoad(run, rates, emptyCores)),
          end: describeMemory(empty, await measureMemory(run, 'end'), users),
        }
      : { lost: await generators.finish() };
  const { counts, retries, failures } = await generators.observe();
  if (heapSnapshot !== undefined) {
    mkdirSync(heapSnapshot, { recursive: true });
    await measureHeaps(run.probeFolder, 'snapshot', resolve(heapSnapshot));
  }
  return {
    webSocketLibrary: run.webSocketLibrary,
    socketsHeldBy: plan.heldBy === 'node' ? 'node' : `${plan.heldBy} (${plan.holders})`,
    generators: plan.generators,
    refreshSeconds,
    emptyRssMb: Math.round(empty.rssBytes / 1e6),
    connect,
    ...load,
    counts,
    retries,
    failures,
    ...(restart !== undefined && { restart: await measureRestart(run, restart, rates) }),
  };
}

/** After a start, background jobs keep PostgreSQL busy for a time that grows with the dataset. */
async function measureEmptyCores(run: Run): Promise<number> {
  const deadline = AbortSignal.timeout(STARTUP_WORK_MS_MAX);
  while (((await measureCores(run, QUIET_MS))['database'] ?? 0) > QUIET_DATABASE_CORES)
    if (deadline.aborted)
      throw new TypeError('PostgreSQL stays busy without users: use a smaller dataset');
  return (await measureCores(run, EMPTY_MS)).total;
}

async function measureCores(run: Run, ms: number): Promise<Usage['cores']> {
  const before = await takeSample(run);
  await sleep(ms);
  return describeUsage(run, before, await takeSample(run)).cores;
}

async function measureConnect(run: Run, empty: Memory): Promise<Report> {
  const { users, minutes, profile } = run.options;
  await recordProfile(minutes === 0 ? profile : undefined, () => run.generators.connect());
  const seconds = toThreeDigits((performance.now() - empty.atMs) / 1000);
  await sleep(SETTLE_MS);
  const now = await takeSample(run);
  return {
    seconds,
    gatewayCpuSeconds: toThreeDigits(now.cpuSeconds.gateway - empty.cpuSeconds.gateway),
    cpuMsPerUser: computeServerCpu(run, empty, now, users / 1000),
    uncollectedRssKbPerUser: toThreeDigits((now.rssBytes - empty.rssBytes) / users / 1000),
    ...describeMemory(empty, await measureMemory(run, 'connected'), users),
  };
}

async function recordProfile(folder: string | undefined, work: () => Promise<void>): Promise<void> {
  if (folder === undefined) return work();
  setRecording(folder, true);
  try {
    await work();
  } finally {
    await finishProfiles(folder);
  }
}

function describeMemory(empty: Memory, now: Memory, users: number): Report {
  return {
    rssKbPerUser: toThreeDigits((now.rssBytes - empty.rssBytes) / users / 1000),
    heapKbPerUser: addTotal(computeIncrease(empty.heaps, now.heaps, users * 1000)),
  };
}

async function measureLoad(run: Run, perSecond: Rates, emptyCores?: number): Promise<Report> {
  const { server, generators, options } = run;
  const { users } = options;
  const first = await takeSample(run);
  let { counts } = await generators.observe();
  const firstMessages = counts.messages;
  let [last, lost] = [first, 0];
  const minutes: Latency[] = [];
  await recordProfile(options.profile, async () => {
    while (minutes.length < options.minutes) {
      const [before, beganMs] = [last, Date.now()];
      await sleep(60_000);
      last = await takeSample(run);
      const end = await endMinute(generators, minutes.length + 1 >= options.minutes);
      lost += end.lost;
      const increase = computeIncrease(counts, end.counts);
      counts = end.counts;
      const minute = {
        ...describeLatency(end.latencies),
        longestPauseMs: {
          generator: end.pauseMs,
          gateway: Math.round(last.gatewayPauseMs),
          store: Math.round(last.storePauseMs),
          sync: Math.round(last.slowestSyncMs),
        },
        fullCollections: readCollections(run.probeFolder, beganMs, Date.now()),
        ...describeUsage(run, before, last),
        generatorRssMb: Math.round(last.generatorRssBytes / 1e6),
        online: end.online,
        deliveries: increase.deliveries,
        notifications: increase.notifications,
        refreshes: increase.refreshes,
        refused: increase.refused,
        incomplete: increase.incomplete,
      };
      process.stderr.write(`Minute ${minutes.push(minute)}: ${JSON.stringify(minute)}\n`);
    }
  });
  const usage = describeUsage(run, first, last);
  const messages = counts.messages - firstMessages;
  const threads = await countThreads(server.url);
  const features = {
    ...threads,
    hasSearch: true,
    hasTls: options.tls,
    hasPushThread: threads.pushThreads > 0,
  };
  return {
    worstP99Ms: findWorstP99Ms(minutes),
    ...usage,
    ...(emptyCores !== undefined && {
      emptyCores,
      cpuMsPerUserHour: toThreeDigits(((usage.cores.total - emptyCores) * 3_600_000) / users),
    }),
    ...compareWithModel({ users, perSecond, ...MIXES.chat, ...features }, usage),
    logEntriesPerMessage:
      (messages > 0 && toThreeDigits((last.logEntries - first.logEntries) / messages)) || null,
    lost,
    minutes,
  };
}

async function countThreads(
  url: string,
): Promise<Pick<NodeLoad, 'gatewayThreads' | 'pushThreads'>> {
  const metrics = await fetchMetricsPage(url);
  const count = (name: string): number =>
    metrics.split(`parley_thread_cpu_seconds_total{thread="${name}`).length - 1;
  return { gatewayThreads: Math.max(1, count('gateway')), pushThreads: count('push') };
}

/** Returns the CPU seconds of the node, PostgreSQL and any edges or relays, divided by `per`. */
function computeServerCpu(
  { plan }: Run,
  before: Sample,
  after: Sample,
  per: number,
): Usage['cores'] {
  const list = ({ cpuSeconds, holderSeconds }: Sample): Record<string, number> => ({
    ...cpuSeconds,
    ...(plan.heldBy !== 'node' && { [plan.heldBy]: holderSeconds }),
  });
  return addTotal(computeIncrease(list(before), list(after), per));
}

function describeUsage(run: Run, before: Sample, after: Sample): Usage {
  const seconds = (after.atMs - before.atMs) / 1000;
  const { heldBy } = run.plan;
  return {
    cores: computeServerCpu(run, before, after, seconds),
    generatorCores: toThreeDigits((after.generatorSeconds - before.generatorSeconds) / seconds),
    rssMb: Math.round(after.rssBytes / 1e6),
    ...(heldBy !== 'node' && {
      rssMbByProcess: {
        node: Math.round((after.rssBytes - after.holderRssBytes) / 1e6),
        [heldBy]: Math.round(after.holderRssBytes / 1e6),
      },
    }),
    searchLagSeconds: toThreeDigits(after.searchLagSeconds),
  };
}

function compareWithModel(load: SustainedLoad & NodeLoad, measured: Usage): Report {
  const costs = readBundledCosts();
  const cores = addTotal(predictCores(costs, load));
  const rssMb = Math.round(predictResidentBytes(costs.users.bytes, load) / 1e6);
  return {
    predictedCores: Object.fromEntries(
      Object.entries(cores).map(([thread, value]) => [thread, toThreeDigits(value)]),
    ),
    predictedRssMb: rssMb,
    predictedToMeasured: {
      cores: toThreeDigits(cores.total / measured.cores.total),
      rssMb: toThreeDigits(rssMb / measured.rssMb),
    },
  };
}
