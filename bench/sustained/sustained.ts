/** `sustained`: the sizing guide's workload on one node, with distinct users who stay connected for minutes. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { withOtherSide, type AgainstOptions } from '../against.ts';
import { getLaunch, withLaunch } from '../checkout.ts';
import { getWebSocketLibrary } from '../fleet.ts';
import { checkLibrary } from '../libraries.ts';
import type { Report } from '../options.ts';
import { finishProfiles, setRecording } from '../profiles.ts';
import { listenForPushes, registerDevices, type PushService } from '../push-service.ts';
import type { ServerUnderLoad } from '../server-process.ts';
import { WORKLOADS } from '../sizing-workloads.ts';
import { setUpTls } from '../tls.ts';
import { listPushAccounts, prepareDataset, startOnDataset, type Dataset } from './dataset.ts';
import { getProbeFlag, measureHeaps, type Heaps } from './heap-probe.ts';
import { addTotal, computeIncrease, takeSample, toThreeDigits, type Sample } from './samples.ts';
import { Workload } from './workload.ts';

/** The default token lifetime, less the server's advance warning. */
const REFRESH_SECONDS = 540;
const SEARCHES_PER_MESSAGE = 0.005;
const SETTLE_MS = 2000;
const PAUSE_RESOLUTION_MS = 10;

export interface SustainedOptions extends AgainstOptions {
  readonly users: number;
  readonly minutes: number;
  readonly dataset?: string;
  readonly profile?: string;
  readonly heapSnapshot?: string;
}

interface Run {
  readonly server: ServerUnderLoad;
  readonly workload: Workload;
  readonly options: SustainedOptions;
  readonly probeFolder: string;
}

interface Memory extends Sample {
  readonly heaps: Heaps;
}

let temporaryDataset: string | undefined;

export async function runSustained(options: SustainedOptions): Promise<Report> {
  const folder = options.dataset ?? (temporaryDataset ??= createTemporaryFolder());
  // The other checkout is usually older, and could not open this one's data.
  const dataset = await withLaunch({ flags: [] }, () =>
    withOtherSide(options, () => prepareDataset(folder, options.users)),
  );
  const probeFolder = createTemporaryFolder();
  const flags = [...getLaunch().flags, getProbeFlag(probeFolder)];
  const server = await withLaunch({ flags }, () =>
    startOnDataset(folder, options.tls ? setUpTls() : {}),
  );
  const workload = new Workload(server, dataset.communities);
  let pushService: PushService | undefined;
  try {
    checkLibrary(server);
    if (options.minutes > 0)
      pushService = await receivePushes(server, dataset, () => workload.counts.notifications++);
    return await measureRun({ server, workload, options, probeFolder });
  } finally {
    workload.close();
    await server.stop();
    pushService?.stop();
  }
}

function createTemporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'parley-bench-sustained-'));
  process.once('exit', () => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

async function receivePushes(
  server: ServerUnderLoad,
  { pushPort, communities }: Dataset,
  onPush: () => void,
): Promise<PushService> {
  try {
    return await listenForPushes(onPush, { port: pushPort });
  } catch {
    process.stderr.write(`Port ${pushPort} is in use. Registering the push devices again ...\n`);
    const service = await listenForPushes(onPush);
    await registerDevices(server.url, listPushAccounts(communities), service.url);
    return service;
  }
}

async function measureRun(run: Run): Promise<Report> {
  const { server, workload, options } = run;
  const { users, minutes, heapSnapshot } = options;
  await sleep(SETTLE_MS);
  const empty = await measureMemory(run, 'empty');
  await recordProfile(minutes === 0 ? options.profile : undefined, () => workload.connect());
  const seconds = toThreeDigits((performance.now() - empty.atMs) / 1000);
  await sleep(SETTLE_MS);
  const { cpuSeconds, rssBytes } = await takeSample(server);
  const connect = {
    seconds,
    gatewayCpuSeconds: toThreeDigits(cpuSeconds.gateway - empty.cpuSeconds.gateway),
    cpuMsPerUser: addTotal(computeIncrease(empty.cpuSeconds, cpuSeconds, users / 1000)),
    uncollectedRssKbPerUser: toThreeDigits((rssBytes - empty.rssBytes) / users / 1000),
    ...describeMemory(empty, await measureMemory(run, 'connected'), users),
  };
  process.stderr.write(`Connected ${users} users: ${JSON.stringify(connect)}\n`);
  const load = minutes > 0 && {
    ...(await measureLoad(run)),
    end: describeMemory(empty, await measureMemory(run, 'end'), users),
  };
  const report = {
    webSocketLibrary: getWebSocketLibrary(server),
    emptyRssMb: Math.round(empty.rssBytes / 1e6),
    connect,
    ...load,
    counts: { ...workload.counts },
    failures: workload.failures,
  };
  if (heapSnapshot !== undefined) {
    mkdirSync(heapSnapshot, { recursive: true });
    await measureHeaps(run.probeFolder, 'snapshot', resolve(heapSnapshot));
  }
  return report;
}

async function recordProfile(folder: string | undefined, work: () => Promise<void>): Promise<void> {
  if (folder === undefined) return work();
  setRecording(folder, true);
  await work().finally(() => finishProfiles(folder));
}

async function measureMemory({ server, probeFolder }: Run, label: string): Promise<Memory> {
  const heaps = await measureHeaps(probeFolder, label);
  return { ...(await takeSample(server)), heaps };
}

function describeMemory(empty: Memory, now: Memory, users: number): Report {
  return {
    rssKbPerUser: toThreeDigits((now.rssBytes - empty.rssBytes) / users / 1000),
    heapKbPerUser: addTotal(computeIncrease(empty.heaps, now.heaps, users * 1000)),
  };
}

async function measureLoad({ server, workload, options }: Run): Promise<Report> {
  const { users, rate } = options;
  workload.start({
    messages: rate,
    reconnects: (users * WORKLOADS.chat.reconnectsPerHour) / 3600,
    refreshes: users / REFRESH_SECONDS,
    searches: rate * SEARCHES_PER_MESSAGE,
  });
  await sleep(options.warm * 1000);
  const first = await takeSample(server);
  const firstMessages = workload.counts.messages;
  let [last, messages] = [first, 0];
  const minutes: { readonly p99Ms: number }[] = [];
  workload.takeLatencies();
  await recordProfile(options.profile, async () => {
    while (minutes.length < options.minutes) {
      const pauses = monitorEventLoopDelay({ resolution: PAUSE_RESOLUTION_MS });
      pauses.enable();
      const before = last;
      const counts = { ...workload.counts };
      await sleep(60_000);
      last = await takeSample(server);
      pauses.disable();
      messages = workload.counts.messages - firstMessages;
      const latencies = workload.takeLatencies();
      const { deliveries, notifications, incomplete } = computeIncrease(counts, workload.counts);
      const minute = {
        p50Ms: toThreeDigits(latencies.quantileMs(0.5)),
        p99Ms: toThreeDigits(latencies.quantileMs(0.99)),
        slowestMs: toThreeDigits(latencies.quantileMs(1)),
        longestPauseMs: {
          generator: Math.round(pauses.max / 1e6 - PAUSE_RESOLUTION_MS),
          gateway: Math.round(last.gatewayPauseMs),
          store: Math.round(last.storePauseMs),
          sync: Math.round(last.slowestSyncMs),
        },
        ...describeUsage(before, last),
        deliveries,
        notifications,
        incomplete,
      };
      process.stderr.write(`Minute ${minutes.push(minute)}: ${JSON.stringify(minute)}\n`);
    }
  });
  return {
    worstP99Ms: Math.max(...minutes.map(({ p99Ms }) => p99Ms)),
    ...describeUsage(first, last),
    logEntriesPerMessage: toThreeDigits((last.logEntries - first.logEntries) / messages) || null,
    lost: await workload.finish(),
    minutes,
  };
}

function describeUsage(before: Sample, after: Sample): Report {
  const seconds = (after.atMs - before.atMs) / 1000;
  return {
    cores: addTotal(computeIncrease(before.cpuSeconds, after.cpuSeconds, seconds)),
    generatorCores: toThreeDigits((after.generatorSeconds - before.generatorSeconds) / seconds),
    rssMb: Math.round(after.rssBytes / 1e6),
    searchLagSeconds: toThreeDigits(after.searchLagSeconds),
  };
}
