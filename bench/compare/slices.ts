/**
 * Compares warm servers by giving each the machine for a short slice in turn, so that changes in the host's speed affect
 * them alike. The other servers are suspended meanwhile, because a server without load starts its deferred work.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import {
  aggregate,
  fetchSearchLag,
  Fleet,
  getServerRss,
  readUsage,
  round,
  sleepUntil,
  subtractSamples,
  takeSample,
  type MeasuredServer,
  type Measurements,
  type Sample,
} from '../load/fleet.ts';
import { estimateTotalRatio, estimateTypicalRatio, type Ratio, type Turns } from './intervals.ts';
import { now, type LoadResult, type SendLoad } from '../load/load.ts';
import { getProcessTree } from '../../tests/harness/machine.ts';

/** This part of a slice is not measured. The pipeline fills, and search indexing notices the load and is throttled. */
const LEAD_IN_SECONDS = 0.75;
/** With the lead-in, this stays below the silence after which Parley closes a Link or NATS elects a leader. */
export const SLICE_SECONDS = 1.5;
/** All servers run for this long between slices, to exchange heartbeats and renew leases. */
const GAP_MS = 120;
const EXIT_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** A running server, with the load whose users it already has. */
export interface Contender {
  readonly name: string;
  readonly server: MeasuredServer & { stop(): Promise<void> };
  readonly loads: readonly SendLoad[];
  readonly warmSeconds: number;
}

export interface Series {
  readonly total: Measurements & { readonly overallCpuUsPerSend?: number };
  readonly turns: readonly Measurements[];
}

interface Slice {
  readonly results: readonly LoadResult[];
  readonly cost: Sample;
}

/** Measures the contenders once all have started, and stops them. */
export async function measureInSlices(
  starting: readonly Promise<Contender>[],
  turns: number,
): Promise<Series[]> {
  const sides = (await Promise.allSettled(starting)).flatMap((one) =>
    one.status === 'fulfilled' ? [new Side(one.value)] : [],
  );
  const cancel = resumeOnExit(() => {
    for (const side of sides) side.resume();
  });
  try {
    await Promise.all(starting);
    await Promise.all(sides.map((side) => side.connect()));
    await runTurns(sides, turns);
    return await Promise.all(sides.map((side) => side.summarize()));
  } finally {
    cancel();
    await Promise.all(sides.map((side) => side.stop()));
  }
}

/** Turns below zero are the warm-up. Every other turn runs backwards, so that a drift in speed favors no side. */
async function runTurns(sides: readonly Side[], turns: number): Promise<void> {
  for (let turn = -Math.max(...sides.map((side) => side.warmTurns)); turn < turns; turn++) {
    if (turn === 0) await Promise.all(sides.map((side) => side.endWarmUp()));
    for (const side of turn % 2 === 0 ? sides : sides.toReversed())
      if (turn >= -side.warmTurns)
        await side.runSlice(
          sides.filter((other) => other !== side),
          turn === turns - 1,
        );
    if (turn >= 0)
      process.stderr.write(
        `Turn ${turn + 1} of ${turns}: ${sides.map((side) => side.describeSlice()).join('; ')}\n`,
      );
  }
}

class Side {
  readonly warmTurns: number;
  readonly #contender: Contender;
  readonly #fleet: Fleet;
  #slices: Slice[] = [];
  #suspended: readonly number[] = [];
  #warm: { readonly sample: Sample; readonly acknowledged: number } | undefined;
  readonly #gauges = { rssBefore: 0, rss: 0, searchLagSeconds: 0 };

  constructor(contender: Contender) {
    this.#contender = contender;
    this.#fleet = new Fleet(contender.loads);
    this.warmTurns = Math.ceil(contender.warmSeconds / (LEAD_IN_SECONDS + SLICE_SECONDS));
  }

  connect(): Promise<void> {
    return this.#fleet.connect();
  }

  async endWarmUp(): Promise<void> {
    const { server } = this.#contender;
    this.#gauges.rssBefore = getServerRss(server);
    this.#warm = { sample: await takeSample(server), acknowledged: this.#countAcknowledged() };
    this.#slices = [];
  }

  async runSlice(others: readonly Side[], isLast: boolean): Promise<void> {
    const { server } = this.#contender;
    const pids = this.#listProcesses();
    for (const other of others) other.#suspend();
    const fromMs = now() + LEAD_IN_SECONDS * 1000;
    const untilMs = fromMs + SLICE_SECONDS * 1000;
    const done = this.#fleet.run(fromMs, untilMs, !isLast);
    await sleepUntil(fromMs);
    const before = readUsage(server, pids);
    await sleepUntil(untilMs);
    const cost = subtractSamples(readUsage(server, pids), before);
    for (const other of others) other.resume();
    if (isLast) this.#gauges.rss = getServerRss(server);
    const [results] = await Promise.all([done, sleep(GAP_MS)]);
    this.#slices.push({ results, cost });
  }

  describeSlice(): string {
    const { sendsPerSecond, serverCpuUsPerSend } = this.#aggregate(this.#slices.slice(-1));
    return `${this.#contender.name} ${sendsPerSecond}/s, ${Math.round(serverCpuUsPerSend)} µs`;
  }

  async summarize(): Promise<Series> {
    const { server } = this.#contender;
    const sample = await takeSample(server);
    const overall = subtractSamples(sample, this.#warm?.sample ?? sample);
    const sends = this.#countAcknowledged() - (this.#warm?.acknowledged ?? 0);
    this.#gauges.searchLagSeconds = await fetchSearchLag(server);
    // The generators count these since they connected.
    const { duplicates, disorder, skips, lost, closed, refusals } = this.#aggregate(
      this.#slices.slice(-1),
    );
    return {
      total: {
        ...this.#aggregate(this.#slices),
        duplicates,
        disorder,
        skips,
        lost,
        closed,
        refusals,
        syncsPer1000Sends: round((overall.syncs * 1000) / sends),
        overallCpuUsPerSend: round((overall.cpu * 1e6) / sends),
      },
      turns: this.#slices.map((slice) => this.#aggregate([slice])),
    };
  }

  resume(): void {
    signalAll(this.#suspended, 'SIGCONT');
    this.#suspended = [];
  }

  stop(): Promise<void> {
    this.resume();
    this.#fleet.stop();
    return this.#contender.server.stop();
  }

  #suspend(): void {
    this.#suspended = [...this.#listProcesses(), ...this.#fleet.pids];
    signalAll(this.#suspended, 'SIGSTOP');
  }

  #listProcesses(): number[] {
    const { pid } = this.#contender.server;
    return pid === undefined ? [] : getProcessTree(pid);
  }

  #countAcknowledged(): number {
    return this.#slices.at(-1)?.results.reduce((sum, one) => sum + one.acknowledged, 0) ?? 0;
  }

  #aggregate(slices: readonly Slice[]): Measurements {
    const sum = (field: keyof Sample): number =>
      slices.reduce((total, { cost }) => total + cost[field], 0);
    const cost = {
      cpu: sum('cpu'),
      nodeCpu: sum('nodeCpu'),
      switches: sum('switches'),
      syncs: sum('syncs'),
      diskFlushes: sum('diskFlushes'),
    };
    return aggregate(
      slices.flatMap(({ results }) => results),
      { ...cost, ...this.#gauges },
      slices.length * SLICE_SECONDS,
    );
  }
}

/** A suspended server would outlive an interrupted benchmark. Returns a function that cancels. */
export function resumeOnExit(resume: () => void): () => void {
  const interrupt = (signal: NodeJS.Signals): void => {
    resume();
    process.kill(process.pid, signal);
  };
  for (const signal of EXIT_SIGNALS) process.once(signal, interrupt);
  return () => {
    for (const signal of EXIT_SIGNALS) process.off(signal, interrupt);
  };
}

export function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids)
    try {
      process.kill(pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
}

/** Divides a series by its baseline, turn by turn. */
export function compareSeries(series: Series, baseline: Series): Record<string, Ratio | number> {
  const all = series.turns.map((turn, i) => [turn, baseline.turns[i] as Measurements] as const);
  // A slice without sends has no cost per send and no latency.
  const active = all.filter((turn) => turn.every((one) => one.sendsPerSecond > 0));
  const select = (turns: typeof all, read: (one: Measurements) => number): Turns =>
    turns.map(([own, other]) => [read(own), read(other)]);
  const divide = (read: (one: Measurements) => number): Ratio =>
    estimateTypicalRatio(select(active, read));
  return {
    stalledTurns: all.length - active.length,
    sends: estimateTotalRatio(select(all, (one) => one.sendsPerSecond)),
    deliveries: estimateTotalRatio(select(all, (one) => one.deliveriesPerSecond)),
    cpuPerSend: divide((one) => one.serverCpuUsPerSend),
    ackP50: divide((one) => one.ackMs.p50),
    ackP99: divide((one) => one.ackMs.p99),
    endToEndP50: divide((one) => one.endToEndMs.p50),
    endToEndP99: divide((one) => one.endToEndMs.p99),
    memory: round(series.total.serverRssMb / baseline.total.serverRssMb),
  };
}

export function countInvalid(all: readonly Series[]): number {
  const isInvalid = ({ lost, skips, duplicates, disorder, closed }: Measurements): boolean =>
    lost + skips + duplicates + disorder + closed > 0;
  return all.filter(({ turns }) => turns.some(isInvalid)).length;
}
