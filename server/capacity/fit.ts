/** Finds the costs with which the simulation comes closest to real runs. */
import { coresFor, type Costs } from './costs.ts';
import type { Mix } from './habits.ts';
import { trafficOf, type Shape, type Traffic } from './traffic.ts';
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

/** A load on real nodes that share one machine, and what it took. */
export interface Run {
  readonly shape: Shape;
  readonly mix: Mix;
  readonly connections: number;
  /** That were acknowledged. */
  readonly messagesPerSecond: number;
  /** Messages came at a set rate, and all were taken. Else they came as fast as answers did. */
  readonly isPaced: boolean;
  /** Of one node, on average. */
  readonly cores: Readonly<Record<Part, number>>;
  /** Of the machine, without what the load itself took. */
  readonly coresLeft: number;
  readonly p99Ms: number;
  /** Of the log of one node, on average. */
  readonly syncsPerSecond: number;
}

export interface Runs {
  readonly machine: string;
  /** Without search. */
  readonly runs: readonly Run[];
  readonly withSearch: readonly Run[];
}

const GATHER_MS = [0.5, 1, 1.5, 2, 3, 4, 6];
const FULL_GATHER_MS = [8, 16, 32, 64, 128];
const ROUNDS = 2000;
/** An error counts by its share of what was measured; of less than this, as of this. */
const CORES_MIN = 0.02;
/** Nodes that share a machine take what is left of it for smaller batches: beyond this a run shows that, not costs. */
const CALM_SHARE_MAX = 0.8;

export function fitCosts({ machine, runs, withSearch }: Runs): Costs {
  const simulated = (run: Run): Simulated => ({ run, traffic: trafficOf(run.shape, run.mix) });
  const all = runs.map(simulated);
  const telling = all.filter(({ run }) => !run.isPaced || busyShareOf(run) <= CALM_SHARE_MAX);
  const tried = GATHER_MS.flatMap((gatherMs) =>
    FULL_GATHER_MS.map((fullGatherMs) => {
      const works = telling.map((one) => meanWork(one, one.run.isPaced ? gatherMs : fullGatherMs));
      const fits = byPart((part) =>
        fitPart(works.map(({ run, work }) => ({ work: work[part], cores: run.cores[part] }))),
      );
      return { gatherMs, fullGatherMs, fits, error: sumOf(PARTS, (part) => fits[part].error) };
    }),
  );
  const { gatherMs, fullGatherMs, fits } = tried.reduce((one, other) =>
    other.error < one.error ? other : one,
  );
  const unitUs = byPart((part) => fits[part].unitUs);
  const searched = withSearch.map((run) => meanWork(simulated(run), gatherMs));
  const searchUsOf = (part: Part): Units =>
    fitPart(
      searched.map(({ run, work }) => ({
        work: searchWorkOf(run.shape, run),
        cores: Math.max(0, run.cores[part] - coresFor(work[part], unitUs[part])),
      })),
    ).unitUs;
  // What was seen, without the part that the load explains.
  const calmP99Of = (one: Simulated): number => {
    const { run, work } = meanWork(one, fullGatherMs);
    const cores = byPart((part) => coresFor(work[part], unitUs[part]));
    return run.p99Ms * (1 - Math.min(CALM_SHARE_MAX, busyShareOf({ ...run, cores })));
  };
  const paced = all.filter(({ run }) => run.isPaced && run.messagesPerSecond > 0);
  const calmP99Ms = [1, 2, 3].map((nodes) =>
    rounded(medianOf(paced.filter(({ run }) => run.shape.nodes === nodes).map(calmP99Of))),
  );
  return { machine, gatherMs, fullGatherMs, unitUs, searchUs: byPart(searchUsOf), calmP99Ms };
}

interface Simulated {
  readonly run: Run;
  readonly traffic: Traffic;
}

function meanWork({ run, traffic }: Simulated, gatherMs: number): { run: Run; work: Work } {
  const nodes = workOf(traffic, run, gatherMs);
  return { run, work: byPart((part) => meanOf(nodes.map((node) => node[part]))) };
}

function meanOf(works: readonly Units[]): Units {
  const mean = UNITS.map((unit) => [unit, sumOf(works, (one) => one[unit] ?? 0) / works.length]);
  return Object.fromEntries(mean) as Units;
}

/** Least squares without negative costs: each cost in turn becomes the best beside the others. */
function fitPart(points: readonly { readonly work: Units; readonly cores: number }[]): {
  readonly unitUs: Units;
  readonly error: number;
} {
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
  const unitUs: Units = Object.fromEntries(columns.map(({ unit, us }) => [unit, rounded(us)]));
  const errors = weighted(({ work, cores }) => coresFor(work, unitUs) - cores);
  return { unitUs, error: dot(errors, errors) };
}

function dot(one: readonly number[], other: readonly number[]): number {
  return one.reduce((sum, value, i) => sum + value * (other[i] ?? 0), 0);
}

function medianOf(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return ((sorted[(sorted.length - 1) >> 1] ?? 0) + (sorted[sorted.length >> 1] ?? 0)) / 2;
}

/** Of the thread or the processor that was fullest. */
export function busyShareOf({ shape, cores, coresLeft }: Run): number {
  const all = shape.nodes * sumOf(PARTS, (part) => cores[part]);
  return Math.max(all / coresLeft, ...THREADS.map((thread) => cores[thread]));
}

/** Three digits: no figure here is known better. */
export function rounded(value: number): number {
  return Number(value.toPrecision(3));
}
