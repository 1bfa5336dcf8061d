/**
 * npm run sizing [-- --results FILE] [--keep-counts]
 *
 * Simulates each cluster size, and regenerates the counts and costs of `parley capacity` and the figures of the sizing
 * guide. FILE holds the output of `npm run sim -- --scale SIZES --json`. Its sizes are not simulated again. With
 * --keep-counts, the other sizes keep their recorded counts.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { getBundledCostsPath } from '../../cli/capacity/costs.ts';
import { fitCosts, type Runs } from '../../cli/capacity/fit.ts';
import {
  COUNTS_FILE,
  readSimulatedCounts,
  type SimulatedCounts,
} from '../../cli/capacity/simulated-counts.ts';
import { fitSustained, type SustainedRuns } from '../../cli/capacity/sustained-fit.ts';
import { simulateScale, type ScaleResult } from './scale-world.ts';
import { GUIDE_FILE, renderGuide } from './sizing-guide.ts';
import { TABLE_SIZES, toSimulatedCounts } from './sizing-table.ts';

const { values } = parseArgs({
  options: { results: { type: 'string' }, 'keep-counts': { type: 'boolean' } },
});
const lines =
  values.results === undefined ? [] : readFileSync(values.results, 'utf8').trim().split('\n');
const saved = lines.map((line) => JSON.parse(line) as ScaleResult);

const table: SimulatedCounts[] = [];
for (const nodes of TABLE_SIZES) {
  const result = saved.findLast(({ options }) => options.nodes === nodes);
  if (result === undefined && values['keep-counts'] === true)
    table.push(readSimulatedCounts(nodes));
  else table.push(toSimulatedCounts(result ?? (await simulateScale({ nodes }))));
  process.stdout.write(`${JSON.stringify(table.at(-1))}\n`);
}
writeJson(COUNTS_FILE, table);

// The cost of a record depends on how many records the measured runs had.
const runs = JSON.parse(readFileSync(getBundledCostsPath(), 'utf8')) as Runs & {
  sustained: SustainedRuns;
};
const costs = fitSustained(fitCosts(runs), runs.sustained);
writeJson(getBundledCostsPath(), { ...runs, ...costs });

const guide = renderGuide(readFileSync(GUIDE_FILE, 'utf8'), costs);
writeFileSync(GUIDE_FILE, guide);
process.stdout.write(`\n${/^## Cluster sizes[\s\S]*?(?=^## )/m.exec(guide)?.[0] ?? ''}`);

function writeJson(file: string | URL, value: unknown): void {
  writeFileSync(file, `${JSON.stringify(value, undefined, 2)}\n`);
}
