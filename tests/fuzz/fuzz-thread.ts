/** Runs one decoder for `npm run fuzz` in its own thread, so that a hang can be detected. */
import { parentPort, workerData } from 'node:worker_threads';
import { CLIENT_DECODERS } from './client-decoders.ts';
import { measureLiveMemory, fuzz } from './fuzz.ts';
import { INTERNAL_DECODERS } from './internal-decoders.ts';

export interface FuzzTask {
  readonly decoder: string;
  readonly seed: number;
  readonly inputs: number;
}

export interface FuzzProgress {
  /** The number of inputs processed so far. */
  readonly done: number;
  readonly faults: readonly string[];
}

const STEP = 5000;
/** The memory growth allowed for compiled code and caches after the first step. */
const GROWTH_MIB_MAX = 16;

async function runTask({ decoder: name, seed, inputs }: FuzzTask): Promise<void> {
  const decoder = [...CLIENT_DECODERS, ...INTERNAL_DECODERS].find((one) => one.name === name);
  if (decoder === undefined) throw new TypeError(`no decoder ${name}`);
  const report = (progress: FuzzProgress): void => parentPort?.postMessage(progress);
  let before = 0;
  for (let from = 0; from < inputs; from += STEP) {
    const to = Math.min(inputs, from + STEP);
    const faults = await fuzz(decoder, { seed, from, to });
    if (from === 0) before = await measureLiveMemory();
    report({ done: to, faults });
  }
  const grown = Math.round((await measureLiveMemory()) - before);
  if (grown > GROWTH_MIB_MAX)
    report({ done: inputs, faults: [`${name}, seed ${seed}: holds ${grown} MiB more at the end`] });
}

await runTask(workerData as FuzzTask);
