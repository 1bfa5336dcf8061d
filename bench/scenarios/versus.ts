/** `versus`: runs the same loads against Parley and NATS JetStream in alternating turns. Each load has its own servers. */
import {
  startNatsContender,
  startParleyContender,
  type NatsOptions,
} from '../compare/contenders.ts';
import { runLoads, type Measurements } from '../load/fleet.ts';
import { withLibrary, type Library } from '../load/libraries.ts';
import { computeMedians } from '../compare/medians.ts';
import { getNatsVersion } from '../load/nats-server.ts';
import { NATS_SETUPS, selectFastestDurable, type LoadName } from '../load/nats-setups.ts';
import type { Report } from '../options.ts';
import {
  compareSeries,
  countInvalid,
  measureInSlices,
  type Contender,
  type Series,
} from '../compare/slices.ts';

const PARLEY_ONLY = new Set([
  'coresPerNode',
  'syncsPer1000Sends',
  'searchLagSeconds',
  'duplicates',
  'disorder',
  'skips',
]);

export interface VersusOptions extends NatsOptions {
  readonly loads: readonly LoadName[];
  readonly natsSetups: readonly string[];
  readonly library?: readonly Library[];
  readonly slices: boolean;
}

export async function runVersus(options: VersusOptions): Promise<Report> {
  const version = getNatsVersion();
  const report: Record<string, unknown> = { version };
  // The NATS loads have one generator and one conversation per pair.
  const equal = { ...options, processes: 1, conversations: options.pairs };
  for (const load of options.loads) {
    process.stderr.write(`Comparing ${load} with ${version}\n`);
    report[load] = await compareLoad(load, equal);
  }
  return report;
}

async function compareLoad(load: LoadName, options: VersusOptions): Promise<Report> {
  const libraries: readonly Library[] = options.library ?? ['ws'];
  // The less durable setup only shows how much throughput the synced positions cost.
  const setups = options.natsSetups.filter(
    (name) => load === 'pairs' || NATS_SETUPS[name]?.syncsPositions,
  );
  const starts = [
    ...libraries.map(
      (name) => () => withLibrary(name, () => startParleyContender(name, load, options)),
    ),
    ...setups.map((name) => () => startNatsContender(name, load, options)),
  ];
  const all = await (options.slices
    ? measureInSlices(
        starts.map((start) => start()),
        options.turns,
      )
    : measureWholeRuns(starts, options));
  const get = (name: string): Series => all[[...libraries, ...setups].indexOf(name)] as Series;
  const { setup } = selectFastestDurable<Measurements>(
    load,
    mapNames(setups, (name) => ({ [load]: get(name).total })),
  );
  return {
    invalidRuns: countInvalid(all),
    parley: mapNames(libraries, (name) => get(name).total),
    nats: mapNames(setups, (name) => omitUnmeasured(get(name).total)),
    setup,
    ratios: {
      ...mapNames(libraries, (name) => compareSeries(get(name), get(setup))),
      ...(new Set(libraries).size > 1 && { uwsToWs: compareSeries(get('uws'), get('ws')) }),
    },
  };
}

/** Starts a new server for every measurement, and never suspends it. */
async function measureWholeRuns(
  starts: readonly (() => Promise<Contender>)[],
  options: VersusOptions,
): Promise<Series[]> {
  const sides = starts.map((start) => ({ start, turns: [] as Measurements[] }));
  for (let turn = 0; turn < options.turns; turn++)
    for (const { start, turns } of turn % 2 === 0 ? sides : sides.toReversed()) {
      const { name, server, loads, warmSeconds } = await start();
      let measured;
      try {
        measured = await runLoads(server, loads, { warmSeconds, seconds: options.seconds });
      } finally {
        await server.stop();
      }
      turns.push(measured);
      process.stderr.write(
        `Turn ${turn + 1} of ${options.turns}: ${name} ${measured.sendsPerSecond}/s\n`,
      );
    }
  return sides.map(({ turns }) => ({ turns, total: computeMedians(turns) as Measurements }));
}

function mapNames<T>(names: readonly string[], getValue: (name: string) => T): Record<string, T> {
  return Object.fromEntries(names.map((name) => [name, getValue(name)]));
}

function omitUnmeasured(nats: Measurements): Report {
  return Object.fromEntries(Object.entries(nats).filter(([field]) => !PARLEY_ONLY.has(field)));
}
