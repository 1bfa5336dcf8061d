/** Fits the costs so that the simulation matches the real runs as closely as possible. */
import { computeCores, countWaits, readBundledCosts, type Costs } from './costs.ts';
import type { MessageMix } from './usage-profile.ts';
import { computeTraffic, type Topology } from './traffic.ts';
import {
  PARTS,
  THREADS,
  UNITS,
  mapParts,
  computeSearchWork,
  sumBy,
  computeWork,
  type Part,
  type Units,
  type Work,
} from './work.ts';

/** A load test against real nodes on a single machine, along with its resource usage. */
export interface Run {
  readonly shape: Topology;
  readonly mix: MessageMix;
  readonly connections: number;
  /** Counts only acknowledged messages. */
  readonly messagesPerSecond: number;
  /** True if messages were sent at a fixed rate and all were accepted. Otherwise they were sent as fast as responses arrived. */
  readonly isPaced: boolean;
  /** Average per node. */
  readonly cores: Readonly<Record<Part, number>>;
  /** The machine's cores, minus those used by the load generator. */
  readonly coresLeft: number;
  readonly p99Ms: number;
  /** Average log syncs per node. */
  readonly syncsPerSecond: number;
}

export interface Runs extends Pick<Costs, 'machine' | 'linkUs' | 'sessionUs' | 'push'> {
  /** The runs that had search disabled. */
  readonly runs: readonly Run[];
  readonly withSearch: readonly Run[];
}

const ROUNDS = 2000;
/** Errors are weighted relative to the measured value. Measurements below this minimum are rounded up to it. */
const CORES_MIN = 0.02;

export function fitCosts({ machine, linkUs, sessionUs, push, runs, withSearch }: Runs): Costs {
  const all = runs.map(simulateRun);
  const known: Partial<Record<Part, Units>> = {
    gateway: { slabs: linkUs.gatewaySlab },
    store: { slabs: linkUs.storeSlab, calls: linkUs.call },
  };
  const unitUs = mapParts((part) =>
    fitPart(
      all.map(({ run, work }) => ({ work: work[part], cores: run.cores[part] })),
      known[part],
    ),
  );
  const searched = withSearch.map(simulateRun);
  const searchUs = mapParts((part) =>
    fitPart(
      searched.map(({ run, work }) => ({
        work: computeSearchWork(run.shape, run),
        // Gateways take no part in indexing.
        cores:
          part === 'gateway'
            ? 0
            : Math.max(0, run.cores[part] - computeCores(work[part], unitUs[part])),
      })),
    ),
  );
  const written = all.filter(({ run }) => run.messagesPerSecond > 0);
  const gatherMs = roundSignificant(
    median(written.filter(({ run }) => run.isPaced).map((one) => one.gatherMs)),
  );
  const full = written.filter(({ run }) => !run.isPaced);
  const turns = fitLine(full.map((one) => ({ x: one.run.shape.nodes - 1, y: one.gatherMs })));
  return {
    machine,
    users: readBundledCosts().users,
    gatherMs,
    fullGatherMs: Math.max(gatherMs, roundSignificant(turns.atZero)),
    furtherNodeMs: roundSignificant(turns.slope),
    unitUs,
    searchUs,
    linkUs,
    sessionUs,
    push,
    p99Ms: fitP99([...runs, ...withSearch]),
  };
}

/** Simulates the work done by an average node in a run, using the batch sizes observed in that run. */
function simulateRun(run: Run): { run: Run; gatherMs: number; work: Omit<Work, 'gatewaySlabs'> } {
  const traffic = computeTraffic(run.shape, run.mix);
  const held = sumBy(traffic.stores, (store) => store.held * (1 + traffic.marks));
  const entries = (run.messagesPerSecond * held) / run.shape.nodes;
  // Between two syncs, a store waits for an entry and then batches the entries that follow it.
  const betweenMs = 1000 / run.syncsPerSecond - 1000 / entries;
  const gatherMs = Number.isFinite(betweenMs) ? Math.max(0, betweenMs) : 0;
  const nodes = computeWork(traffic, run, gatherMs);
  return { run, gatherMs, work: mapParts((part) => averageUnits(nodes.map((node) => node[part]))) };
}

/** Models the logarithm of P99 as a linear function of utilization. */
function fitP99(runs: readonly Run[]): Costs['p99Ms'] {
  const aloneMs = ({ p99Ms, shape }: Run): number => p99Ms / countWaits(shape.nodes);
  const paced = runs.filter(({ isPaced, p99Ms }) => isPaced && p99Ms > 0);
  const { atZero, slope } = fitLine(
    paced.map((run) => ({ x: computeUtilization(run), y: Math.log(aloneMs(run)) })),
  );
  const calm = Math.exp(atZero);
  const busy = calm * Math.exp(slope);
  const full = median(runs.filter(({ isPaced }) => !isPaced).map(aloneMs));
  return {
    calm: roundSignificant(calm),
    busy: roundSignificant(busy),
    full: roundSignificant(Math.max(busy, full)),
  };
}

/**
 * Fits a line with a non-negative slope. Uses Siegel's repeated median, because a single disk stall can inflate a run's
 * latencies several times over.
 */
function fitLine(points: readonly { readonly x: number; readonly y: number }[]): {
  readonly atZero: number;
  readonly slope: number;
} {
  const slopes = points.map(({ x, y }) =>
    median(points.filter((to) => to.x !== x).map((to) => (to.y - y) / (to.x - x))),
  );
  const slope = Math.max(0, median(slopes));
  return { atZero: median(points.map(({ x, y }) => y - slope * x)), slope };
}

function averageUnits(works: readonly Units[]): Units {
  const mean = UNITS.map((unit) => [unit, sumBy(works, (one) => one[unit] ?? 0) / works.length]);
  return Object.fromEntries(mean) as Units;
}

/** `known` costs are not fitted. */
function fitPart(
  points: readonly { readonly work: Units; readonly cores: number }[],
  known: Units = {},
): Units {
  const units = UNITS.filter(
    (unit) => known[unit] === undefined && points.some(({ work }) => (work[unit] ?? 0) > 0),
  );
  const fitted = fitNonNegative(
    units.map((unit) => points.map(({ work }) => (work[unit] ?? 0) / 1e6)),
    points.map(({ cores }) => cores),
    points.map(({ work }) => computeCores(work, known)),
  );
  return { ...Object.fromEntries(units.map((unit, i) => [unit, fitted[i]])), ...known };
}

/**
 * Non-negative least squares: optimizes each cost in turn while holding the others fixed. For each run, `effects` has the
 * cores that 1 µs of each cost adds, and `known` the cores that other costs explain.
 */
export function fitNonNegative(
  effects: readonly (readonly number[])[],
  measured: readonly number[],
  known: readonly number[],
): number[] {
  const weigh = (value: number, i: number): number => value / Math.max(measured[i] ?? 0, CORES_MIN);
  const columns = effects.map((effect) => {
    const values = effect.map(weigh);
    return { values, square: dot(values, values) || Infinity, us: 0 };
  });
  const left = measured.map((cores, i) => weigh(cores - (known[i] ?? 0), i));
  for (let round = 0; round < ROUNDS; round++)
    for (const column of columns) {
      const step = Math.max(-column.us, dot(column.values, left) / column.square);
      column.us += step;
      for (let i = 0; i < left.length; i++)
        left[i] = (left[i] ?? 0) - step * (column.values[i] ?? 0);
    }
  return columns.map(({ us }) => roundSignificant(us));
}

function dot(one: readonly number[], other: readonly number[]): number {
  return one.reduce((sum, value, i) => sum + value * (other[i] ?? 0), 0);
}

export function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
}

/** The utilization of the busiest thread or of the CPU, whichever is higher. */
export function computeUtilization({ shape, cores, coresLeft }: Run): number {
  const all = shape.nodes * sumBy(PARTS, (part) => cores[part]);
  return Math.max(all / coresLeft, ...THREADS.map((thread) => cores[thread]));
}

/** Rounds to three significant digits, since none of these figures are more precise than that. */
export function roundSignificant(value: number): number {
  return Number(value.toPrecision(3));
}
