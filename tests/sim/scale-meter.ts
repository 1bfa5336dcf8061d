/** Counts the traffic on all Links, including the Link between a node's own gateway and store. */
import { QUERY } from '../../core/wire/query.ts';
import { extraAt, forEachRecord, kindAt, RECORD, type Slab } from '../../core/wire/record.ts';

export interface Cost {
  records: number;
  slabs: number;
  bytes: number;
  /** Log entries, each counted once however many replicas it has. */
  entries: number;
  /** Records by kind, and queries by method. */
  readonly byKind: Record<string, number>;
}

const KIND_NAMES = invert(RECORD);
const QUERY_NAMES = invert(QUERY);

export function createCost(): Cost {
  return { records: 0, slabs: 0, bytes: 0, entries: 0, byKind: {} };
}

export function countSlab(cost: Cost, slab: Slab): void {
  cost.slabs++;
  cost.bytes += slab.used;
  forEachRecord(slab, (at) => {
    const kind = kindAt(slab, at);
    const known = kind === RECORD.query ? QUERY_NAMES.get(extraAt(slab, at)) : KIND_NAMES.get(kind);
    const name = known ?? String(kind);
    cost.records++;
    cost.byKind[name] = (cost.byKind[name] ?? 0) + 1;
  });
}

/** Returns `(cost - idle * seconds) / count`, rounded to two decimals. */
export function averageCost(
  cost: Cost,
  count: number,
  idle: Cost = createCost(),
  seconds = 0,
): Cost {
  const average = (read: (from: Cost) => number): number =>
    Math.round((100 * (read(cost) - seconds * read(idle))) / count) / 100;
  const kinds = Object.keys({ ...cost.byKind, ...idle.byKind })
    .map((name) => [name, average(({ byKind }) => byKind[name] ?? 0)] as const)
    .filter(([, records]) => records !== 0);
  return {
    records: average(({ records }) => records),
    slabs: average(({ slabs }) => slabs),
    bytes: average(({ bytes }) => bytes),
    entries: average(({ entries }) => entries),
    byKind: Object.fromEntries(kinds.sort((a, b) => b[1] - a[1])),
  };
}

export function formatCost({ records, slabs, bytes, entries, byKind }: Cost): string {
  const kinds = Object.entries(byKind).map(([name, count]) => `${name} ${count}`);
  return `${records} records, ${slabs} slabs, ${Math.round(bytes)} bytes, ${entries} entries (${kinds.join(', ')})`;
}

function invert(numbers: Readonly<Record<string, number>>): ReadonlyMap<number, string> {
  return new Map(Object.entries(numbers).map(([name, number]) => [number, name]));
}
