/** Finds the costs that make the simulation best fit the real runs. */
import { coresFor, waitsOn, type Costs } from './costs.ts';
import type { Mix } from './habits.ts';
import { trafficOf, type Shape } from './traffic.ts';
import {
  PARTS,
  THREADS,
  UNITS,
  byPart,
  searchWorkOf,
  sumOf,
  workOf,
  type Part,
  type Units,
  type Work,
} from './work.ts';

/** A load test on real nodes that share one machine, and the resources that it used. */
export interface Run {
  readonly shape: Shape;
  readonly mix: Mix;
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

export interface Runs {
  readonly machine: string;
  /** Runs without search. */
  readonly runs: readonly Run[];
  readonly withSearch: readonly Run[];
}

const ROUNDS = 2000;
/** Errors are weighted relative to the measured value. Measurements below this minimum are rounded up to it. */
const CORES_MIN = 0.02;

export function fitCosts({ machine, runs, withSearch }: Runs): Costs {
  const all = runs.map(simulated);
  const unitUs = byPart((part) =>
    fitPart(all.map(({ run, work }) => ({ work: work[part], cores: run.cores[part] }))),
  );
  const searched = withSearch.map(simulated);
  const searchUs = byPart((part) =>
    fitPart(
      searched.map(({ run, work }) => ({
        work: searchWorkOf(run.shape, run),
        cores: Math.max(0, run.cores[part] - coresFor(work[part], unitUs[part])),
      })),
    ),
  );
  const written = all.filter(({ run }) => run.messagesPerSecond > 0);
  const gatherMs = rounded(
    medianOf(written.filter(({ run }) => run.isPaced).map((one) => one.gatherMs)),
  );
  const full = written.filter(({ run }) => !run.isPaced);
  const turns = lineThrough(full.map((one) => ({ x: one.run.shape.nodes - 1, y: one.gatherMs })));
  return {
    machine,
    gatherMs,
    fullGatherMs: Math.max(gatherMs, rounded(turns.atZero)),
    furtherNodeMs: rounded(turns.slope),
    unitUs,
    searchUs,
    p99Ms: fitP99([...runs, ...withSearch]),
  };
}

/** Simulates the work of an average node in a run, using the run's actual batch sizes. */
function simulated(run: Run): { run: Run; gatherMs: number; work: Work } {
  const traffic = trafficOf(run.shape, run.mix);
  const held = sumOf(traffic.stores, ({ held: { messages, marks } }) => messages + marks);
  const entries = (run.messagesPerSecond * held) / run.shape.nodes;
  // Between two syncs, a store waits for an entry and then batches the entries that follow it.
  const betweenMs = 1000 / run.syncsPerSecond - 1000 / entries;
  const gatherMs = Number.isFinite(betweenMs) ? Math.max(0, betweenMs) : 0;
  const nodes = workOf(traffic, run, gatherMs);
  return { run, gatherMs, work: byPart((part) => meanOf(nodes.map((node) => node[part]))) };
}

/** Models the logarithm of P99 as a linear function of utilization. */
function fitP99(runs: readonly Run[]): Costs['p99Ms'] {
  const aloneMs = ({ p99Ms, shape }: Run): number => p99Ms / waitsOn(shape.nodes);
  const paced = runs.filter(({ isPaced, p99Ms }) => isPaced && p99Ms > 0);
  const { atZero, slope } = lineThrough(
    paced.map((run) => ({ x: busyShareOf(run), y: Math.log(aloneMs(run)) })),
  );
  const calm = Math.exp(atZero);
  const busy = calm * Math.exp(slope);
  const full = medianOf(runs.filter(({ isPaced }) => !isPaced).map(aloneMs));
  return { calm: rounded(calm), busy: rounded(busy), full: rounded(Math.max(busy, full)) };
}

/**
 * Fits a line with a non-negative slope. Uses medians (Siegel's repeated median), because a single disk stall
 * multiplies a run's latencies.
 */
function lineThrough(points: readonly { readonly x: number; readonly y: number }[]): {
  readonly atZero: number;
  readonly slope: number;
} {
  const slopes = points.map(({ x, y }) =>
    medianOf(points.filter((to) => to.x !== x).map((to) => (to.y - y) / (to.x - x))),
  );
  const slope = Math.max(0, medianOf(slopes));
  return { atZero: medianOf(points.map(({ x, y }) => y - slope * x)), slope };
}

function meanOf(works: readonly Units[]): Units {
  const mean = UNITS.map((unit) => [unit, sumOf(works, (one) => one[unit] ?? 0) / works.length]);
  return Object.fromEntries(mean) as Units;
}

/** Non-negative least squares: optimizes each cost in turn while holding the others fixed. */
function fitPart(points: readonly { readonly work: Units; readonly cores: number }[]): Units {
  const weights = points.map(({ cores }) => 1 / Math.max(cores, CORES_MIN));
  const weighted = (of: (point: (typeof points)[number]) => number): number[] =>
    points.map((point, i) => of(point) * (weights[i] ?? 0));
  const columns = UNITS.map((unit) => {
    const values = weighted(({ work }) => (work[unit] ?? 0) / 1e6);
    return { unit, values, square: dot(values, values), us: 0 };
  }).filter(({ square }) => square > 0);
  const left = weighted(({ cores }) => cores);
  for (let round = 0; round < ROUNDS; round++)
    for (const column of columns) {
      const step = Math.max(-column.us, dot(column.values, left) / column.square);
      column.us += step;
      for (let i = 0; i < left.length; i++)
        left[i] = (left[i] ?? 0) - step * (column.values[i] ?? 0);
    }
  return Object.fromEntries(columns.map(({ unit, us }) => [unit, rounded(us)]));
}

function dot(one: readonly number[], other: readonly number[]): number {
  return one.reduce((sum, value, i) => sum + value * (other[i] ?? 0), 0);
}

function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
}

/** The utilization of the busiest thread or of the CPU, whichever is higher. */
export function busyShareOf({ shape, cores, coresLeft }: Run): number {
  const all = shape.nodes * sumOf(PARTS, (part) => cores[part]);
  return Math.max(all / coresLeft, ...THREADS.map((thread) => cores[thread]));
}

/** Rounds to three significant digits. No figure here is more precise than that. */
export function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
