/**
 * `npm run fuzz`: mutates valid inputs and feeds the results to all of our own decoders. The last line of output is
 * JSON. The same seed always produces the same inputs, and each failure reports the input that caused it.
 */
import { Worker } from 'node:worker_threads';
import { Command, InvalidArgumentError } from 'commander';
import { CLIENT_DECODERS } from './client-decoders.ts';
import type { FuzzProgress, FuzzTask } from './fuzz-thread.ts';
import { INTERNAL_DECODERS } from './internal-decoders.ts';

const THREAD = new URL('./fuzz-thread.ts', import.meta.url);
/** Several times longer than one batch of inputs takes on a busy machine. */
const SILENCE_MS_MAX = 600_000;

interface Options {
  readonly inputs: number;
  readonly seed: number;
  readonly decoder: string;
}

function parseCount(text: string): number {
  const value = Number(text);
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw new InvalidArgumentError('It is a number from 1 on.');
}

async function main(): Promise<void> {
  const { inputs, seed, decoder } = new Command('fuzz')
    .option('--inputs <count>', 'inputs for all decoders together', parseCount, 1_000_000)
    .option('--seed <number>', 'another one makes other inputs', parseCount, 1)
    .option('--decoder <text>', 'only those with this in their names', '')
    .parse()
    .opts<Options>();
  const names = [...CLIENT_DECODERS, ...INTERNAL_DECODERS]
    .map(({ name }) => name)
    .filter((name) => name.includes(decoder));
  if (names.length === 0) throw new TypeError(`no decoder has ${decoder} in its name`);
  const each = Math.ceil(inputs / names.length);
  let done = 0;
  const faults: string[] = [];
  for (const name of names) {
    const began = performance.now();
    const found = await run({ decoder: name, seed, inputs: each });
    done += found.done;
    faults.push(...found.faults);
    const seconds = ((performance.now() - began) / 1000).toFixed(1);
    process.stderr.write(`${name}: ${found.done} inputs, ${seconds} s\n`);
    for (const fault of found.faults) process.stderr.write(`  ${fault}\n`);
  }
  process.stdout.write(`${JSON.stringify({ inputs: done, seed, faults: faults.length })}\n`);
  process.exitCode = faults.length === 0 ? 0 : 1;
}

/** Runs one decoder until it has processed all inputs or hangs on one. */
async function run(task: FuzzTask): Promise<FuzzProgress> {
  const worker = new Worker(THREAD, { workerData: task });
  const faults: string[] = [];
  let done = 0;
  const silence = setTimeout(() => {
    faults.push(`${task.decoder}, seed ${task.seed}: hangs behind input ${done}`);
    void worker.terminate();
  }, SILENCE_MS_MAX);
  worker.on('message', (progress: FuzzProgress) => {
    done = progress.done;
    faults.push(...progress.faults);
    silence.refresh();
  });
  worker.on('error', (error) =>
    faults.push(`${task.decoder}, behind input ${done}: ${String(error)}`),
  );
  await new Promise((ended) => worker.once('exit', ended));
  clearTimeout(silence);
  return { done, faults };
}

await main();
