/** Decides which steps passed, and whether the server or k6 was the limit. */
import { formatMs, formatNumber, GENERATOR_LAG_SHARE } from '../report/content.ts';
import { getQuantileMs, mergeObservations, type Observations } from './observations.ts';
import type { Part } from './part.ts';
import { listPeriods, type Settings } from './schedule.ts';

export interface Step {
  readonly users: number;
  /** With `generator`, the step failed, but k6's own limits explain the failure. */
  readonly outcome: 'passed' | 'failed' | 'generator' | 'incomplete';
  /** Sentences that explain any outcome other than `passed`. */
  readonly reasons: readonly string[];
  readonly messagesPerSecond: number | undefined;
  readonly p50Ms: number | undefined;
  /** Undefined for a minute without deliveries. */
  readonly minuteP99Ms: readonly (number | undefined)[];
  readonly worstP99Ms: number | undefined;
  /** The P99 delay of k6's timers in the minute in which it was highest. */
  readonly generatorLagMs: number | undefined;
  /** Includes the time in which the step's users connected. */
  readonly counts: Observations['counts'];
}

export interface Verdict {
  readonly settings: Settings;
  readonly urls: readonly string[];
  readonly problems: readonly string[];
  readonly steps: readonly Step[];
  /** The largest step that passed. */
  readonly best: Step | undefined;
  /** The step after it, or undefined if the ramp ended first. */
  readonly next: Step | undefined;
}

interface MergedPeriod extends Observations {
  readonly minute: number;
  readonly byPart: readonly Observations[];
  readonly p99Ms: number | undefined;
  readonly lagMs: number | undefined;
}

/** The errors of the Go runtime when the generator's machine cannot open another socket. */
const GENERATOR_ERRORS = [
  ['too many open files', 'ran out of open files. Raise "ulimit -n", or add parts.'],
  [
    'cannot assign requested address',
    'ran out of local ports. Add parts on other machines, or use --local-ips.',
  ],
] as const;
const CAUSES_SHOWN = 2;

export function createVerdict(parts: readonly [Part, ...Part[]]): Verdict {
  const [{ settings }] = parts;
  const periods = listPeriods(settings).map(({ step, minute }, i) => {
    const byPart = parts.map((part) => part.periods[i] ?? mergeObservations([]));
    const merged = mergeObservations(byPart);
    const p99Ms = getQuantileMs(merged.latency, 0.99);
    return { ...merged, step, minute, byPart, p99Ms, lagMs: getQuantileMs(merged.lag, 0.99) };
  });
  const steps = settings.USERS.map((users, i) =>
    createStep(
      parts,
      users,
      periods.filter(({ step }) => step === i),
    ),
  );
  const best = steps.findLastIndex(({ outcome }) => outcome === 'passed');
  return {
    settings,
    urls: [...new Set(parts.map(({ url }) => url))],
    problems: parts.flatMap(({ part, problems }) =>
      problems.map((problem) => (parts.length > 1 ? `Part ${part}: ${problem}` : problem)),
    ),
    steps,
    best: steps[best],
    next: steps[best + 1],
  };
}

function createStep(
  parts: readonly [Part, ...Part[]],
  users: number,
  periods: readonly MergedPeriod[],
): Step {
  const [{ settings }] = parts;
  const minutes = periods.filter(({ minute }) => minute > 0);
  const measured = mergeObservations(minutes);
  const isComplete = listUnfinished(parts, periods).length === 0;
  const seconds = settings.MINUTES * settings.MINUTE_SECONDS;
  const offline = findMax(minutes.map((minute) => minute.counts.offline)) ?? 0;
  const { finished: _, ...counts } = mergeObservations(periods).counts;
  return {
    users,
    ...decideOutcome(parts, periods),
    messagesPerSecond: isComplete ? (measured.counts.messages ?? 0) / seconds : undefined,
    p50Ms: getQuantileMs(measured.latency, 0.5),
    minuteP99Ms: minutes.map(({ p99Ms }) => p99Ms),
    worstP99Ms: findMax(minutes.map(({ p99Ms }) => p99Ms)),
    generatorLagMs: findMax(minutes.map(({ lagMs }) => lagMs)),
    counts: { lost: 0, closed: 0, failedRequests: 0, ...counts, offline },
  };
}

function decideOutcome(
  parts: readonly [Part, ...Part[]],
  periods: readonly MergedPeriod[],
): Pick<Step, 'outcome' | 'reasons'> {
  const [{ settings }] = parts;
  const unfinished = listUnfinished(parts, periods);
  const failing = periods.filter(
    (period) => isSlow(settings, period) || describeErrors(settings, [period]).length > 0,
  );
  if (failing.length === 0) {
    const who = parts.length === 1 ? 'k6' : nameParts(unfinished);
    if (unfinished.length > 0)
      return { outcome: 'incomplete', reasons: [`${capitalize(who)} did not finish this step.`] };
    const empty = periods.find(({ minute, p99Ms }) => minute > 0 && p99Ms === undefined);
    if (empty === undefined) return { outcome: 'passed', reasons: [] };
    const reason = `Minute ${empty.minute} had no deliveries. Raise USERS or MINUTE_SECONDS.`;
    return { outcome: 'incomplete', reasons: [reason] };
  }
  const reasons = [...describeLatency(settings, periods), ...describeErrors(settings, periods)];
  const generator = describeSocketLimit(parts, periods) ?? describeLag(parts, failing);
  if (generator !== undefined) return { outcome: 'generator', reasons: [...reasons, generator] };
  const lagMs = findMax(failing.map((period) => period.lagMs)) ?? 0;
  if (failing.every((period) => mayPassWithoutLag(settings, period)))
    reasons.push(
      `k6 also ran ${formatMs(Math.ceil(lagMs))} late (P99), so repeat the run with more CPU for k6.`,
    );
  return { outcome: 'failed', reasons: [...reasons, ...describeCauses(periods)] };
}

function listUnfinished(parts: readonly Part[], periods: readonly MergedPeriod[]): Part[] {
  return parts.filter(({ virtualUsers }, i) =>
    periods.some(({ byPart }) => byPart[i]?.counts.finished !== virtualUsers),
  );
}

function isSlow({ DELIVERY_P99_MS }: Settings, { minute, p99Ms = 0 }: MergedPeriod): boolean {
  return minute > 0 && p99Ms > DELIVERY_P99_MS;
}

function mayPassWithoutLag(settings: Settings, period: MergedPeriod): boolean {
  const { p99Ms = 0, lagMs = 0 } = period;
  if (describeErrors(settings, [period]).length > 0) return false;
  const { DELIVERY_P99_MS: limitMs } = settings;
  return lagMs >= Math.max(limitMs, p99Ms - limitMs) * GENERATOR_LAG_SHARE;
}

function describeLatency(settings: Settings, periods: readonly MergedPeriod[]): string[] {
  const slow = periods.filter((period) => isSlow(settings, period));
  if (slow.length === 0) return [];
  const worstMs = Math.ceil(findMax(slow.map(({ p99Ms }) => p99Ms)) ?? 0);
  return [
    `The P99 exceeded ${formatMs(settings.DELIVERY_P99_MS)} in ${slow.length} of ${settings.MINUTES} minutes, and reached ${formatMs(worstMs)}.`,
  ];
}

function describeErrors(settings: Settings, periods: readonly MergedPeriod[]): string[] {
  const { lost, closed, failedRequests } = mergeObservations(periods).counts;
  const offline = findMax(periods.map(({ minute, counts }) => (minute > 0 ? counts.offline : 0)));
  const errors = [
    [lost, `Deliveries missing after ${settings.TIMEOUT_SECONDS} s`],
    [closed, 'Closed connections'],
    [failedRequests, 'Failed requests'],
    [offline, 'Users who were not connected'],
  ] as const;
  return errors.flatMap(([count, label]) => (count ? [`${label}: ${formatNumber(count)}.`] : []));
}

function describeCauses(periods: readonly MergedPeriod[]): string[] {
  return Object.entries(mergeObservations(periods).causes)
    .sort(([, a], [, b]) => b - a)
    .slice(0, CAUSES_SHOWN)
    .map(([cause, count]) => `Error (${formatNumber(count)}×): ${cause}`);
}

function describeSocketLimit(
  parts: readonly Part[],
  periods: readonly MergedPeriod[],
): string | undefined {
  for (const [error, advice] of GENERATOR_ERRORS) {
    const affected = parts.filter((_, i) =>
      periods.some(({ byPart }) =>
        Object.keys(byPart[i]?.causes ?? {}).some((cause) => cause.includes(error)),
      ),
    );
    if (affected.length > 0)
      return `k6${parts.length > 1 ? ` in ${nameParts(affected)}` : ''} ${advice}`;
  }
  return undefined;
}

/** Returns undefined unless k6 was late enough to explain every failing period. Errors need a delay near the timeout. */
function describeLag(
  parts: readonly [Part, ...Part[]],
  failing: readonly MergedPeriod[],
): string | undefined {
  const [{ settings }] = parts;
  const isExplained = failing.every((period) => {
    const hasErrors = describeErrors(settings, [period]).length > 0;
    const delayMs = hasErrors ? settings.TIMEOUT_SECONDS * 1000 : (period.p99Ms ?? 0);
    return (period.lagMs ?? 0) >= delayMs * GENERATOR_LAG_SHARE;
  });
  if (!isExplained) return undefined;
  const lags = parts.map(
    (_, i) => findMax(failing.map(({ byPart }) => getQuantileMs(byPart[i]?.lag ?? {}, 0.99))) ?? 0,
  );
  const lagMs = Math.max(...lags);
  const where = parts.length > 1 ? ` in part ${parts[lags.indexOf(lagMs)]?.part}` : '';
  return `k6 itself ran ${formatMs(Math.ceil(lagMs))} late (P99)${where}. Give k6 more CPU and HOLDERS, or add parts.`;
}

function nameParts(parts: readonly Part[]): string {
  return `${parts.length === 1 ? 'part' : 'parts'} ${parts.map(({ part }) => part).join(', ')}`;
}

function capitalize(text: string): string {
  return text.replace(/^p/, 'P');
}

function findMax(values: readonly (number | undefined)[]): number | undefined {
  const known = values.filter((value) => value !== undefined);
  return known.length === 0 ? undefined : Math.max(...known);
}
