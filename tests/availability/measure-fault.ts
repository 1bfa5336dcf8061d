/** Applies one fault under load, repairs it, and waits for everything to recover. */
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import type { Fault } from './faults.ts';
import { HOST_IDS, PATIENT } from './hosts.ts';
import type { Installation } from './installation.ts';
import { sumSeconds, toSeconds, type Period } from './outage.ts';
import { getSlowMs, OPERATIONS, type Operation, type Probes } from './probes.ts';
import { fetchNodeStates } from './proxies.ts';
import type { FaultResult, Seconds } from './report.ts';
import type { Workload } from './workload.ts';

const FAULT_MS_MIN = 8000;
/** A fault that the clients do not recover from is repaired this long after it was applied, or after the promotion. */
const FAULT_MS_MAX = 20_000;
/** An operation has recovered when it has worked for this long. */
const STABLE_MS = 2000;
/** On a busy machine, an operation can stay slow. After this long, any success counts as its recovery. */
const SETTLE_MS_MAX = 20_000;
const WARM_UP_MS = 15_000;
/** docs/operate/clustering.md tells operators to allow this many. */
const CONNECTIONS_MAX = 40;
const SOCKETS_PER_HOST = 3;
/** The shipped alert rules fire at once for any of these series. */
const ALARMS = [
  /^parley_gateway_lost_messages_total/,
  /^parley_store_state_differences_total/,
  /^parley_gateway_refusals_total.*"INVARIANT"/,
  /^parley_health_check.*check="(losses|quarantine)".*status="failed"/,
];

interface Observations {
  connections: number;
  promotedMs?: number;
  readonly unready: Set<number>;
}

export async function measureFault(
  site: Installation,
  workload: Workload,
  fault: Fault,
): Promise<FaultResult> {
  await fault.prepare?.(site);
  const primary = await site.database.waitUntilReplicated();
  const host = HOST_IDS.find((id) => (id === primary) === (fault.target === 'primary')) ?? primary;
  await waitForBalancedLeaders(site);
  const probes = await waitFor(
    () => startProbes(site, workload, host),
    'stable connections',
    PATIENT,
  );
  if (fault.prepare) await deliberatePause(WARM_UP_MS, 'restarted nodes are slow at first');
  const seen: Observations = { connections: 0, unready: new Set() };
  const observer = setInterval(() => void observe(site, primary, seen), 250);

  const fromMs = performance.now();
  const repair = await fault.apply({ site, workload, host });
  if (fault.promotes) await waitFor(() => seen.promotedMs, 'a promotion', PATIENT);
  const appliedMs = performance.now();
  const canEnd = (): boolean =>
    performance.now() - appliedMs > FAULT_MS_MAX ||
    (performance.now() - fromMs > (fault.durationMsMin ?? FAULT_MS_MIN) &&
      listFailing(probes, STABLE_MS).every((operation) => fault.disables?.includes(operation)));
  await waitFor(canEnd, 'the end of the fault', PATIENT);
  const untilRepaired = listFailing(probes, STABLE_MS);
  const toMs = performance.now();
  repair?.();

  await site.database.waitUntilReplicated();
  await site.waitUntilServing();
  await waitForRecovery(probes, toMs, STABLE_MS);
  await stopProbes(workload, probes);
  clearInterval(observer);

  const problems = await listAlarms(site);
  for (const id of seen.unready)
    if (fault.target !== 'all' && (fault.target === undefined || id !== host))
      problems.push(`node ${id} left rotation without a fault of its own`);
  if (seen.connections > CONNECTIONS_MAX)
    problems.push(`a node held ${seen.connections} database connections`);
  const [witness] = fault.disables ?? [];
  if (witness !== undefined && !untilRepaired.includes(witness))
    problems.push(`${witness} succeeded without its store`);
  if (!fault.promotes && seen.promotedMs !== undefined) problems.push('Patroni promoted a standby');
  return {
    ...summarize(probes, { fromMs, toMs }, seen.promotedMs),
    untilRepaired,
    connections: seen.connections,
    problems,
  };
}

/** Returns undefined if a client is no longer on its host, because the fault would then miss it. */
async function startProbes(
  site: Installation,
  workload: Workload,
  host: number,
): Promise<Probes | undefined> {
  const probes = await workload.start();
  await waitForRecovery(probes, 0, 0);
  const connections = await site.readMetric(host, /^parley_gateway_connections\b/);
  if (connections >= SOCKETS_PER_HOST && !workload.hasReconnected) return probes;
  await stopProbes(workload, probes);
  return undefined;
}

async function stopProbes(workload: Workload, probes: Probes): Promise<void> {
  probes.stop();
  const listBusy = (): Operation[] =>
    OPERATIONS.filter((name) => probes.listAttempts(name).some(({ endMs }) => endMs === undefined));
  await waitFor(
    () => listBusy().length === 0,
    () => `the end of ${listBusy().join(', ')}`,
    PATIENT,
  );
  await workload.stop();
}

/**
 * A host that has just returned leads no shards, so its loss would cost less than usual. Leadership transfers during a
 * fault would also count toward its outage.
 */
async function waitForBalancedLeaders(site: Installation): Promise<void> {
  const isBalanced = async (): Promise<boolean> => {
    const led = await Promise.all(
      HOST_IDS.map((host) => site.readMetric(host, /^parley_store_shards_led/)),
    );
    return Math.min(...led) > 0 && Math.max(...led) - Math.min(...led) <= 1;
  };
  await waitFor(isBalanced, 'the hosts to lead equal shares of the shards', PATIENT);
}

function listFailing(probes: Probes, withinMs: number): Operation[] {
  return OPERATIONS.filter(
    (operation) => !probes.hasWorkedSince(operation, performance.now() - withinMs),
  );
}

async function waitForRecovery(probes: Probes, sinceMs: number, stableMs: number): Promise<void> {
  const describe = (operation: Operation): string =>
    `${operation} (${probes.listAttempts(operation).findLast(({ error }) => error)?.error ?? 'slow'})`;
  const startMs = performance.now();
  const recovered = new Set<Operation>();
  const listRemaining = (): Operation[] => {
    const slow = performance.now() - startMs < SETTLE_MS_MAX ? listFailing(probes, stableMs) : [];
    const failing = OPERATIONS.filter(
      (name) => slow.includes(name) || !probes.hasSucceededSince(name, sinceMs),
    );
    // On a busy machine, some operation may be slow at any given time.
    for (const operation of OPERATIONS) if (!failing.includes(operation)) recovered.add(operation);
    return failing.filter((operation) => !recovered.has(operation));
  };
  await waitFor(
    () => listRemaining().length === 0,
    () => listRemaining().map(describe).join(', '),
    PATIENT,
  );
}

async function observe(
  { database }: Installation,
  primary: number,
  seen: Observations,
): Promise<void> {
  if ((await database.listPrimaries()).some((id) => id !== primary))
    seen.promotedMs ??= performance.now();
  seen.connections = Math.max(await database.countConnections(), seen.connections);
  for (const { host, isUnready } of await fetchNodeStates()) if (isUnready) seen.unready.add(host);
}

async function listAlarms(site: Installation): Promise<string[]> {
  const alarms = site.hosts.crashed.splice(0).map((name) => `${name} exited`);
  for (const host of HOST_IDS)
    for (const series of ALARMS)
      if ((await site.readMetric(host, series)) > 0)
        alarms.push(`node ${host} raised ${series.source}`);
  return alarms;
}

function summarize(
  probes: Probes,
  fault: Period,
  promotedMs: number | undefined,
): Omit<FaultResult, 'untilRepaired' | 'connections' | 'problems'> {
  const measureWorstClient = (
    measure: (periods: readonly Period[], name: Operation) => number,
  ): Seconds =>
    Object.fromEntries(
      OPERATIONS.map((name) => [
        name,
        Math.max(...probes.listOutages(name).map((periods) => measure(periods, name))),
      ]),
    );
  const measureReturn = (periods: readonly Period[], name: Operation, sinceMs: number): number => {
    // An attempt that became slow only after the repair counts toward `afterRepair`.
    const last = periods.findLast(({ fromMs }) => fromMs + getSlowMs(name) < fault.toMs);
    return toSeconds(Math.max(0, (last?.toMs ?? 0) - sinceMs));
  };
  const afterRepair = { fromMs: fault.toMs, toMs: performance.now() };
  const errors = OPERATIONS.flatMap((name) =>
    probes
      .listAttempts(name)
      .flatMap(({ error }) => (error === undefined ? [] : `${name}: ${error}`)),
  );
  return {
    seconds: toSeconds(fault.toMs - fault.fromMs),
    outage: measureWorstClient((periods) => sumSeconds(periods, fault)),
    afterRepair: measureWorstClient((periods) => sumSeconds(periods, afterRepair)),
    ...(promotedMs !== undefined && {
      promotionSeconds: toSeconds(promotedMs - fault.fromMs),
      afterPromotion: measureWorstClient((periods, name) =>
        measureReturn(periods, name, promotedMs),
      ),
    }),
    periods: OPERATIONS.flatMap((name) =>
      probes
        .listOutages(name)
        .flat()
        .map(
          ({ fromMs, toMs }) =>
            `${name} ${toSeconds(fromMs - fault.fromMs)} to ${toSeconds(toMs - fault.fromMs)}`,
        ),
    ),
    errors: [...new Set(errors)],
  };
}
