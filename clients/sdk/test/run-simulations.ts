/**
 * npm run worlds -- --worlds 1000 [--first 1] [--devices 5] [--steps 40] [--trace] [--dishonest]
 *
 * Runs seeded simulations of users who exchange end-to-end encrypted messages (e2ee-simulation.ts). A seed reproduces the
 * users' actions and the losses, but not the order in which platform cryptography completes.
 */
import { parseArgs } from 'node:util';
import { type DishonestOutcome, DishonestSimulation } from './dishonest-simulation.ts';
import { E2eeSimulation } from './e2ee-simulation.ts';
import type { SimulationResult } from './world/world.ts';

const FAULTS_SHOWN = 5;
const CHARS_SHOWN = 1_000;

const { values } = parseArgs({
  options: {
    worlds: { type: 'string', default: '100' },
    first: { type: 'string', default: '1' },
    devices: { type: 'string', default: '5' },
    steps: { type: 'string', default: '40' },
    dishonest: { type: 'boolean', default: false },
    trace: { type: 'boolean', default: false },
  },
});
const [runCount, first, devices, steps] = [
  values.worlds,
  values.first,
  values.devices,
  values.steps,
].map(Number) as [number, number, number, number];

const sums = new Map<string, number>();
const began = performance.now();
let failed = 0;
for (let seed = first; seed < first + runCount; seed++) {
  const size = { seed, devices, steps, ...(values.trace ? { trace: print } : {}) };
  const faults = await collectFaults(
    values.dishonest ? new DishonestSimulation(size) : new E2eeSimulation(size),
  );
  if (faults.length === 0) continue;
  failed++;
  process.exitCode = 1;
  print(
    `seed ${seed} FAILED: npm run worlds -- --worlds 1 --first ${seed} --devices ${devices} --steps ${steps}${values.dishonest ? ' --dishonest' : ''}`,
  );
  for (const fault of faults.slice(0, FAULTS_SHOWN)) print(`    ${fault}`);
}
const seconds = Number(((performance.now() - began) / 1_000).toFixed(1));
print(
  JSON.stringify({
    worlds: runCount,
    devices,
    steps,
    failed,
    ...Object.fromEntries(sums),
    seconds,
  }),
);
process.exit();

async function collectFaults(
  simulation: E2eeSimulation | DishonestSimulation,
): Promise<readonly string[]> {
  let outcome: SimulationResult | DishonestOutcome;
  try {
    outcome = await simulation.run();
  } catch (error) {
    return [
      error instanceof Error ? (error.stack ?? error.message).slice(0, CHARS_SHOWN) : String(error),
    ];
  }
  const { faults, ...counts } = outcome;
  for (const [name, count] of Object.entries({
    ...counts,
    [values.dishonest ? 'faults' : 'undecryptable']: faults.length,
  }))
    sums.set(name, (sums.get(name) ?? 0) + count);
  return faults;
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
