/**
 * Measures how many users this machine can support, without using a model. Sends messages to a trial server at an
 * increasing rate, and reports the highest rate that the server sustained with headroom to spare.
 */
import { readFileSync, statfsSync } from 'node:fs';
import { toDiskSpace } from '../../core/disk-space.ts';
import { describeMachine } from './calibration.ts';
import { readBundledCosts } from './costs.ts';
import { roundSignificant } from './fit.ts';
import { getMemoryAssumptions } from './node-memory.ts';
import {
  LOG_BYTES,
  SIZES,
  UTILIZATION_MAX,
  peakRatePerUser,
  storedBytesPerUser,
  type UsageProfile,
} from './usage-profile.ts';
import type { Limit } from './plan.ts';
import { withTrial, type TrialRun } from './trial.ts';
import type { TrialContext } from './trial-nodes.ts';
import { PARTS, sumBy } from './work.ts';
import { readMachineResources } from '../../platform/system/machine-resources.ts';

/** `delay`: messages were late or rejected. `trial`: the trial ended before reaching a limit. */
export type MachineLimit = Limit | 'files' | 'delay' | 'trial';

export interface MachineInfo {
  readonly name: string;
  readonly cores: number;
  readonly memoryBytes: number;
  readonly diskFreeBytes: number;
  readonly connectionsMax: number;
  readonly openFilesMax: number;
}

export interface StepResult {
  readonly offeredPerSecond: number;
  readonly messagesPerSecond: number;
  readonly p99Ms: number;
  /** Cores used by the server and its database. */
  readonly cores: number;
  /** The limit that is closest to being reached, and its utilization. A value above 1 means the limit was exceeded. */
  readonly limit: MachineLimit;
  readonly used: number;
}

export interface MachineCapacity {
  readonly users: number;
  readonly limit: MachineLimit;
  /** The number of users that each limit would allow if it were the only one, lowest first. */
  readonly limits: readonly { readonly limit: MachineLimit; readonly users: number }[];
  /** Null if the server could not sustain any of the rates. */
  readonly carried: StepResult | null;
  readonly tried: readonly StepResult[];
  readonly machine: MachineInfo;
}

interface MeasureOptions {
  readonly habits: UsageProfile;
  readonly connectionsMax: number;
  readonly stepsMax: number;
}

/** The maximum acceptable end-to-end latency. */
const P99_MS_MAX = 100;
const FIRST_RATE = 200;
const STEP_SECONDS = 3;
/** Warm-up time, during which code is JIT-compiled and the search index processes the first message of each conversation. */
const WARM_SECONDS = 5;
/** Stop searching once the highest sustained rate and the lowest failed rate are within this ratio of each other. */
const CLOSE_ENOUGH = 1.15;
const GROWTH_MAX = 4;
/** File descriptors reserved for the store, the database and the program itself. */
const OWN_FILES = 1000;

export async function measureMachine(
  context: TrialContext,
  { habits, connectionsMax, stepsMax }: MeasureOptions,
  onStep: (tried: StepResult) => void,
): Promise<MachineCapacity> {
  const { freeBytes } = toDiskSpace(statfsSync(context.directory));
  const [, files] = /^Max open files +(\d+)/m.exec(readProcessLimits()) ?? [];
  const machine = {
    name: describeMachine(),
    cores: Math.ceil(readMachineResources().cores),
    memoryBytes: readMachineResources().memoryBytes,
    diskFreeBytes: freeBytes,
    connectionsMax,
    openFilesMax: Number(files ?? Number.MAX_SAFE_INTEGER),
  };
  const { groupShare, marks } = habits;
  // The rate increases with each step, so each step must include the cost of its own flushes.
  const wanted = { ...habits, nodes: 1, gatewayThreads: 0, flushIntervalMs: STEP_SECONDS * 1000 };
  const tried = await withTrial(context, wanted, async (trial) => {
    await trial.run({ groupShare, marks, messagesPerSecond: FIRST_RATE, seconds: WARM_SECONDS });
    return rampUp(stepsMax, async (messagesPerSecond) => {
      const ran = await trial.run({ groupShare, marks, messagesPerSecond, seconds: STEP_SECONDS });
      const one = evaluateRun(ran, messagesPerSecond, machine.cores);
      onStep(one);
      return one;
    });
  });
  return computeCapacity(tried, machine, habits);
}

/** This file exists only on Linux. On other platforms, the trial reports the error. */
function readProcessLimits(): string {
  return process.platform === 'linux' ? readFileSync('/proc/self/limits', 'utf8') : '';
}

export function evaluateRun(
  run: TrialRun,
  offeredPerSecond: number,
  machineCores: number,
): StepResult {
  const { cores, messagesPerSecond, p99Ms } = run;
  const all = sumBy(PARTS, (part) => cores[part]);
  const shares: readonly (readonly [MachineLimit, number])[] = [
    ['gateway', cores.gateway / UTILIZATION_MAX],
    ['store', cores.store / UTILIZATION_MAX],
    ['main', cores.main / UTILIZATION_MAX],
    ['cores', all / machineCores / UTILIZATION_MAX],
  ];
  const [busiest, share] = shares.reduce((most, one) => (one[1] > most[1] ? one : most));
  const isBehind = messagesPerSecond * CLOSE_ENOUGH < offeredPerSecond || !run.isPaced;
  // If the CPU is saturated, report that as the limit, because it is the root cause of any late messages.
  const isLate = share <= 1 && (isBehind || p99Ms > P99_MS_MAX);
  const [limit, used] = isLate ? (['delay', CLOSE_ENOUGH] as const) : [busiest, share];
  return { offeredPerSecond, messagesPerSecond, p99Ms, cores: roundSignificant(all), limit, used };
}

/** Raises the rate until it is too high, then bisects between that rate and the highest sustained rate. */
export async function rampUp(
  stepsMax: number,
  step: (perSecond: number) => Promise<StepResult>,
): Promise<StepResult[]> {
  const tried: StepResult[] = [];
  let [sustained, tooMuch, next] = [0, Infinity, FIRST_RATE];
  while (tried.length < stepsMax && sustained * CLOSE_ENOUGH < tooMuch) {
    const one = await step(next);
    tried.push(one);
    if (one.used <= 1) sustained = next;
    else tooMuch = next;
    // The cost per message drops as the rate rises, so we can increase the rate by more than the remaining headroom
    // suggests.
    const growth = Math.min(GROWTH_MAX, Math.max(CLOSE_ENOUGH, one.used ** -2));
    next = Math.ceil(tooMuch === Infinity ? next * growth : (sustained + tooMuch) / 2);
  }
  return tried;
}

export function computeCapacity(
  tried: readonly StepResult[],
  machine: MachineInfo,
  habits: UsageProfile,
): MachineCapacity {
  const sustained = tried.findLast(({ used }) => used <= 1) ?? null;
  const { onlineShare } = habits;
  const { nodeBytes, connectionBytes } = getMemoryAssumptions(readBundledCosts(), true);
  const onlineBytes = (connectionBytes + SIZES.routeBytes) / UTILIZATION_MAX;
  const diskBytes = (machine.diskFreeBytes - LOG_BYTES) * UTILIZATION_MAX;
  const each: readonly (readonly [MachineLimit, number])[] = [
    [
      tried.findLast(({ used }) => used > 1)?.limit ?? 'trial',
      (sustained?.messagesPerSecond ?? 0) / peakRatePerUser(habits),
    ],
    ['connections', machine.connectionsMax / onlineShare],
    ['files', (machine.openFilesMax - OWN_FILES) / onlineShare],
    ['memory', (machine.memoryBytes - nodeBytes) / onlineBytes / onlineShare],
    ['disk', diskBytes / storedBytesPerUser(habits)],
  ];
  const limits = each
    .map(([limit, users]) => ({ limit, users: Math.max(0, Math.floor(users)) }))
    .toSorted((a, b) => a.users - b.users);
  return { ...(limits[0] as (typeof limits)[number]), limits, carried: sustained, tried, machine };
}
