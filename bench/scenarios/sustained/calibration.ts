/** `sustained --save-costs`: varies one part of the workload at a time, and fits the capacity model to the results. */
import { accessSync, constants, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describeMachine } from '../../../cli/capacity/calibration.ts';
import { getBundledCostsPath, parseCosts } from '../../../cli/capacity/costs.ts';
import { predictResidentBytes } from '../../../cli/capacity/node-memory.ts';
import { fitSustained, predictCores, type Phase } from '../../../cli/capacity/sustained-fit.ts';
import { decodeText } from '../../../core/decode-text.ts';
import { CONFIG_TABLE } from '../../../platform/config/config-table.ts';
import { divideMemory } from '../../../platform/config/memory-budget.ts';
import { getPoolSizes } from '../../../platform/system/pool-sizes.ts';
import type { Report } from '../../options.ts';
import { measureMemory, SETTLE_MS, withNode, type Run, type SustainedOptions } from './node.ts';
import { getRates, MIXES, type Mix, type Rates } from './rates.ts';
import { addTotal, computeIncrease, takeSample, toThreeDigits } from './samples.ts';

/** Multiplies the rates of the chat workload. */
interface Step extends Partial<Omit<Rates, 'searches'>> {
  readonly mix?: Mix;
  readonly seconds?: number;
  /** Set while only some users are connected. */
  readonly users?: number;
}

interface NodeResult {
  readonly phases: readonly Phase[];
  readonly connectionBytes: number;
  readonly rssBytes: number;
}

/** Each kind of work then has one thread. */
const SETTINGS = { PARLEY_GATEWAY_THREADS: '1', PARLEY_PUSH_THREADS: '1' };
const STEP_SECONDS = 10;
/** The steps that determine an idle user's cost cover one ping of every user. */
const PING_SECONDS = CONFIG_TABLE.pingIntervalMs.default / 1000;
const WARM_UP: Step = { messages: 2, reconnects: 5, refreshes: 3, seconds: 25 };
const IDLE: Step = { messages: 0, reconnects: 0, refreshes: 0, seconds: PING_SECONDS };
const RECONNECTS: Step = { reconnects: 15 };
const DIRECTS: Step = { messages: 5, mix: MIXES.onlineDirects };
const BUSY: Step = { messages: 3 };
const STEPS: readonly Step[] = [
  { refreshes: 12 },
  RECONNECTS,
  DIRECTS,
  { messages: 3, mix: MIXES.offlineDirects },
  BUSY,
  { seconds: PING_SECONDS },
];
/** TLS costs only the gateway, and search only the other threads, so one more node isolates both. */
const TLS_STEPS: readonly Step[] = [RECONNECTS, DIRECTS, BUSY];

/** Keeps the file's costs of batches, replication and Links, which one node with spare capacity cannot show. */
export async function saveCosts(options: SustainedOptions, file: string): Promise<Report> {
  accessSync(dirname(file), constants.W_OK);
  const text = decodeText(readFileSync(existsSync(file) ? file : getBundledCostsPath()), file);
  const trial = parseCosts(text, file);
  const plain = await withNode(options, SETTINGS, (run) => measureNode(run, STEPS));
  const secure = await withNode(
    { ...options, tls: true },
    { ...SETTINGS, PARLEY_FEATURES_OFF: 'search' },
    (run) => measureNode(run, TLS_STEPS),
  );
  const perUser = {
    connection: plain.connectionBytes,
    tls: Math.max(0, secure.connectionBytes - plain.connectionBytes),
  };
  const explainedBytes = predictResidentBytes(
    { node: 0, ...perUser },
    { users: options.users, hasTls: false, gatewayThreads: 1, pushThreads: 1 },
  );
  const bytes = { node: Math.max(0, plain.rssBytes - explainedBytes), ...perUser };
  const sustained = {
    machine: describeMachine(),
    bytes,
    phases: [...plain.phases, ...secure.phases],
  };
  const costs = fitSustained(trial, sustained);
  writeFileSync(
    file,
    `${JSON.stringify({ ...(JSON.parse(text) as object), ...costs, sustained }, undefined, 2)}\n`,
  );
  const fittedToMeasured = sustained.phases.map((phase) =>
    toThreeDigits(addTotal(predictCores(costs, phase)).total / addTotal(phase.cores).total),
  );
  return { bytes, fittedToMeasured };
}

async function measureNode(run: Run, steps: readonly Step[]): Promise<NodeResult> {
  const { generators, options } = run;
  // The first connects also add fixed memory, such as compiled code.
  const firstUsers = options.users / 4;
  await generators.connect(firstUsers);
  await measureMemory(run, 'collected');
  // Two idle phases, each after a garbage collection, separate the cost of a user from that of the node.
  const phases = [await measurePhase(run, { ...IDLE, users: firstUsers })];
  const first = await measureMemory(run, 'first');
  await generators.connect();
  const connected = await measureMemory(run, 'connected');
  phases.push(await measurePhase(run, IDLE));
  await measurePhase(run, WARM_UP);
  for (const step of steps) phases.push(await measurePhase(run, step));
  const rssBytes = 1e6 * Math.max(...phases.map(({ rssMb }) => rssMb));
  const lost = await generators.finish();
  const { counts, failures } = await generators.observe();
  // Under load, a heap grows by this share between full collections.
  const { heapGrowthPercent } = divideMemory({
    memoryBytes: getPoolSizes().memoryBudgetBytes,
    flushBytesMax: 0,
    stateCacheBytes: 0,
    residentBytesMax: 0,
  });
  const heapBytes = addTotal(computeIncrease(first.heaps, connected.heaps)).total;
  const addedBytes = connected.rssBytes - first.rssBytes + (heapBytes * heapGrowthPercent) / 100;
  const memory = {
    connectionBytes: Math.round(addedBytes / (options.users - firstUsers)),
    rssBytes,
  };
  process.stderr.write(`${JSON.stringify({ ...memory, heapBytes, lost, counts })}\n`);
  if (lost > 0 || Object.keys(failures).length > 0)
    process.stderr.write(
      `The costs are unreliable. Use an idle machine or fewer users. Failures: ${JSON.stringify(failures)}\n`,
    );
  return { phases, ...memory };
}

async function measurePhase(
  run: Run,
  { mix = MIXES.chat, seconds = STEP_SECONDS, users = run.options.users, ...factors }: Step,
): Promise<Phase> {
  const { generators, refreshSeconds } = run;
  const { tls } = run.options;
  const usual = getRates('chat', users, refreshSeconds);
  const scale = (action: keyof typeof factors): number => usual[action] * (factors[action] ?? 1);
  const searches = tls ? 0 : usual.searches * (factors.messages ?? 1);
  await generators.start({
    rates: {
      messages: scale('messages'),
      reconnects: scale('reconnects'),
      refreshes: scale('refreshes'),
      searches,
    },
    mix,
  });
  await sleep(SETTLE_MS);
  const before = await takeSample(run);
  const first = await generators.observe();
  await sleep(seconds * 1000);
  const after = await takeSample(run);
  const { counts, latencies } = await generators.observe();
  const tookSeconds = (after.atMs - before.atMs) / 1000;
  const { messages, reconnects, refreshes, notifications } = computeIncrease(
    first.counts,
    counts,
    tookSeconds,
  );
  const phase = {
    users,
    hasSearch: !tls,
    hasTls: tls,
    hasPushThread: true,
    ...mix,
    perSecond: { messages, reconnects, refreshes, notifications },
    cores: computeIncrease(before.cpuSeconds, after.cpuSeconds, tookSeconds),
    p99Ms: toThreeDigits(latencies.quantileMs(0.99)) || null,
    rssMb: Math.round(after.rssBytes / 1e6),
    searchLagSeconds: toThreeDigits(after.searchLagSeconds),
  };
  process.stderr.write(`${JSON.stringify(phase)}\n`);
  return phase;
}
