/** Finds the costs with which the simulation comes closest to real runs. */
import { coresFor, type Costs } from './costs.ts';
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
}

export interface Runs {
  readonly machine: string;
  /** Without search. */
  readonly runs: readonly Run[];
  readonly withSearch: readonly Run[];
}

const GATHER_MS = [0.25, 0.5, 1, 1.5, 2, 3, 4, 6, 8, 12, 16, 24, 32];
const ROUNDS = 5000;
/** An error counts by its share of what was measured; of less than this, as of this. */
const CORES_MIN = 0.02;
/** Nearer to full, the wait says more of the queue than of the way. */
const CALM_SHARE_MAX = 0.8;

export function fitCosts({ machine, runs, withSearch }: Runs): Costs {
  const traffics = runs.map((run) => ({ run, traffic: trafficOf(run.shape, run.mix) }));
  const tried = GATHER_MS.map((gatherMs) => {
    const works = traffics.map(({ run, traffic }) => ({
      run,
      nodes: workOf(traffic, run, gatherMs),
    }));
    const fits = byPart((part) =>
      fitPart(
        works.map(({ run, nodes }) => ({
          work: meanOf(nodes.map((node) => node[part])),
          cores: run.cores[part],
        })),
      ),
    );
    return { gatherMs, fits, error: sumOf(PARTS, (part) => fits[part].error) };
  });
  const best = tried.reduce((one, other) => (other.error < one.error ? other : one));
  const searched = withSearch.map((run) => ({
    run,
    nodes: workOf(trafficOf(run.shape, run.mix), run, best.gatherMs),
  }));
  const searchUsOf = (part: Part): Units =>
    fitPart(
      searched.map(({ run, nodes }) => {
        const known = coresFor(meanOf(nodes.map((node) => node[part])), best.fits[part].unitUs);
        return { work: searchWorkOf(run.shape, run), cores: Math.max(0, run.cores[part] - known) };
      }),
    ).unitUs;
  return {
    machine,
    gatherMs: best.gatherMs,
    unitUs: byPart((part) => best.fits[part].unitUs),
    searchUs: byPart(searchUsOf),
    calmP99Ms: [1, 2, 3].map((nodes) => calmP99Of(runs.filter((run) => run.shape.nodes === nodes))),
  };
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

/** The median of what was seen, without the part that being busy explains. */
function calmP99Of(runs: readonly Run[]): number {
  const seen = runs
    .filter((run) => run.isPaced && run.messagesPerSecond > 0)
    .map((run) => run.p99Ms * (1 - Math.min(CALM_SHARE_MAX, busyShareOf(run))))
    .toSorted((a, b) => a - b);
  const [low = 0, high = 0] = [seen[(seen.length - 1) >> 1], seen[seen.length >> 1]];
  return rounded((low + high) / 2);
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
