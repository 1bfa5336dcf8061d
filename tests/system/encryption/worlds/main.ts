/** npm run worlds -- --real --worlds 50 [--first 1] [--steps 40] [--trace] */
import { parseArgs } from 'node:util';
import { describeFailure, runWorlds } from './run-worlds.ts';

const { values } = parseArgs({
  options: {
    real: { type: 'boolean' },
    worlds: { type: 'string', default: '50' },
    first: { type: 'string', default: '1' },
    steps: { type: 'string', default: '40' },
    trace: { type: 'boolean', default: false },
  },
});
const size = {
  worlds: Number(values.worlds),
  first: Number(values.first),
  steps: Number(values.steps),
};
for (const [name, value] of Object.entries(size))
  if (!Number.isInteger(value) || value < 1)
    throw new RangeError(`--${name} is invalid: pass a positive integer`);

const began = performance.now();
const { failures, counts } = await runWorlds({
  ...size,
  onEnd({ seed, steps }, failure) {
    if (failure) print(describeFailure(failure, size.steps));
    else print([`seed ${seed} passed`, ...(values.trace ? steps : [])].join('\n    '));
  },
});
const seconds = Math.round((performance.now() - began) / 1_000);
print(JSON.stringify({ ...size, failed: failures.length, seconds, actions: counts }));
process.exit(failures.length === 0 ? 0 : 1);

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
