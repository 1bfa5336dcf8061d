/**
 * npm run sim -- --seed 42 [--acts N] [--nodes N|5..9] [--engine|--splits] [--regions] [--trace] | --seeds 1..200
 * npm run sim -- --hours 200 [--nodes 5..9] [--seed 1] [--minutes 20] [--workers 2]
 *   Both also take [--scoped] [--deferred] [--wide] [--no-audit].
 * npm run sim -- --case all|NAME [--seed 1] [--trace]
 * npm run sim -- --scale 8,32,128 [--json]
 */
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { CASE_NAMES, formatFigure, isMissed, runCase } from './cases.ts';
import { formatCounters, formatProbes } from './counters.ts';
import { formatScaleResult, simulateScale } from './scale-world.ts';
import { SimRandom } from './sim-random.ts';
import { createLongSwarm } from './long-scenarios.ts';
import { LongRun, pickNodeCount } from './long-run.ts';
import { withRegions } from './regions.ts';
import { withSplits } from './split-faults.ts';
import {
  withEngine,
  withVariants,
  formatVariants,
  VARIANT_NAMES,
  createSwarm,
  type Swarm,
} from './swarm.ts';
import { Simulation } from './simulation.ts';

const ACTS = 150;
/** The default duration of a long cluster run. */
const MINUTES = '20';
/** The default node counts of a long cluster run. */
const LONG_NODES = '5..9';

const { values } = parseArgs({
  options: {
    seed: { type: 'string' },
    seeds: { type: 'string' },
    acts: { type: 'string' },
    nodes: { type: 'string' },
    minutes: { type: 'string' },
    hours: { type: 'string' },
    workers: { type: 'string' },
    scale: { type: 'string' },
    scoped: { type: 'boolean' },
    deferred: { type: 'boolean' },
    wide: { type: 'boolean' },
    'no-audit': { type: 'boolean' },
    regions: { type: 'boolean' },
    json: { type: 'boolean' },
    case: { type: 'string' },
    engine: { type: 'boolean' },
    splits: { type: 'boolean' },
    trace: { type: 'boolean' },
  },
});

const [first, last] = parseRange(values.seed ?? values.seeds ?? '1..100');
const acts = Number(values.acts ?? ACTS);
const nodeRange = parseRange(values.nodes ?? LONG_NODES);
const hasEngine = values.engine === true;
const variants = VARIANT_NAMES.filter((name) => values[name] === true);
const totals = new Map<string, number>();
const started = performance.now();
let runCount = 0;
let failed = 0;
let events = 0;
let virtualMs = 0;
process.on('unhandledRejection', (error) => {
  process.stderr.write(`a promise was rejected and nobody cared: ${String(error)}\n`);
  process.exitCode = 1;
});
if (values.case !== undefined) process.exit(await runCases(values.case));
if (values.scale !== undefined) process.exit(await runScale(values.scale));
if (values.hours !== undefined) {
  const run = new LongRun({
    firstSeed: values.seed === undefined ? 1 : first,
    nodes: nodeRange,
    minutes: Number(values.minutes ?? MINUTES),
    hasEngine,
    variants,
    hours: Number(values.hours),
    workers: Number(values.workers ?? availableParallelism()),
    print,
  });
  process.exit((await run.run()) > 0 ? 1 : 0);
}
for (let seed = first; seed <= last; seed++) {
  runCount++;
  const count = pickNodeCount(seed, nodeRange);
  const nodes = values.nodes === undefined ? undefined : count;
  const plain =
    values.minutes === undefined
      ? createShortSwarm(seed, nodes)
      : createLongSwarm({ seed, nodes: count, minutes: Number(values.minutes), hasEngine });
  const placed = values.regions === true ? withRegions(plain) : plain;
  const swarm = values.splits === true ? withSplits(placed) : placed;
  const trace = values.trace === true ? print : undefined;
  const outcome = await new Simulation(withVariants(swarm, variants), trace).run();
  events += outcome.counts['events'] ?? 0;
  virtualMs += outcome.counts['virtualMs'] ?? 0;
  for (const [name, count] of Object.entries({ ...outcome.counts, ...outcome.faults }))
    totals.set(name, (totals.get(name) ?? 0) + count);
  const isOne = first === last;
  if (isOne) print(JSON.stringify(swarm));
  if (isOne)
    print(JSON.stringify({ ...outcome.counts, ...outcome.faults, digest: outcome.digest }));
  if (outcome.violations.length === 0) continue;
  failed++;
  process.exitCode = 1;
  print(
    `seed ${seed} FAILED: npm run sim -- --seed ${seed}${acts === ACTS ? '' : ` --acts ${acts}`}${values.minutes === undefined ? '' : ` --minutes ${values.minutes}`}${nodes === undefined ? '' : ` --nodes ${nodes}`}${hasEngine ? ' --engine' : ''}${values.splits === true ? ' --splits' : ''}${formatVariants(variants)}${values.regions === true ? ' --regions' : ''}`,
  );
  for (const violation of outcome.violations.slice(0, 8)) print(`    ${violation}`);
}
if ((hasEngine || values.nodes !== undefined) && runCount > 1)
  print(JSON.stringify(Object.fromEntries(totals)));
print(formatCounters(totals));
print(formatProbes(totals));
const seconds = (performance.now() - started) / 1000;
print(
  `${runCount} worlds, ${failed} failed, ${events} events, ${(virtualMs / 3_600_000).toFixed(2)} virtual hours in ${seconds.toFixed(1)} s`,
);

/** Returns the exit code: 1 if a case misses a target or violates a guarantee, and 2 if there is no such case. */
async function runCases(wanted: string): Promise<number> {
  const names = CASE_NAMES.filter((name) => wanted === 'all' || wanted === name);
  if (names.length === 0) {
    print(`There is no case "${wanted}". Use one of: all, ${CASE_NAMES.join(', ')}.`);
    return 2;
  }
  const lastSeed = (values.seed ?? values.seeds) === undefined ? first : last;
  let exitCode = 0;
  for (const name of names)
    for (let seed = first; seed <= lastSeed; seed++) {
      const trace = values.trace === true ? print : undefined;
      const { figures, violations } = await runCase(name, seed, trace);
      const isMet = violations.length === 0 && !figures.some(isMissed);
      print(`${name}, seed ${seed}: ${isMet ? 'met' : 'MISSED'}`);
      for (const figure of figures) print(`    ${formatFigure(figure)}`);
      for (const violation of violations.slice(0, 8)) print(`    violation: ${violation}`);
      if (!isMet) exitCode = 1;
    }
  return Math.max(exitCode, Number(process.exitCode ?? 0));
}

async function runScale(list: string): Promise<number> {
  const sizes = list.split(',').map(Number);
  if (!sizes.every((nodes) => Number.isInteger(nodes) && nodes >= 1 && nodes <= 128)) {
    print('--scale takes node counts from 1 to 128, such as 8,32,128.');
    return 2;
  }
  for (const nodes of sizes) {
    const result = await simulateScale({ nodes, seed: first, changesCluster: nodes >= 3 });
    print(values.json === true ? JSON.stringify(result) : formatScaleResult(result));
  }
  return Number(process.exitCode ?? 0);
}

function createShortSwarm(seed: number, nodes: number | undefined): Swarm {
  const swarm = createSwarm(seed, new SimRandom(seed).fork('swarm'), acts, nodes);
  return hasEngine ? withEngine(swarm) : swarm;
}

function parseRange(given: string): [number, number] {
  const [low, high] = given.split('..').map(Number);
  return [low ?? 1, high ?? low ?? 1];
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
