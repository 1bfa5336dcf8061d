/**
 * Feeds almost-valid inputs to a decoder. The decoder may reject them, but it must not throw any other error, take too
 * long, or allocate a lot of memory for a tiny input.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { FuzzRandom } from './fuzz-random.ts';

export interface Decoder {
  readonly name: string;
  /** Generates an input and decodes it. */
  readonly read: (random: FuzzRandom) => unknown;
  /** Returns true if the error is a normal rejection for this decoder. */
  readonly isRejection: (error: unknown) => boolean;
}

export interface Span {
  readonly seed: number;
  readonly from: number;
  readonly to: number;
}

/** Far more than it takes to decode a few hundred bytes. */
const SLOW_MS = 250;
/** The number of inputs between memory checks. A check takes longer than decoding most inputs. */
const MEMORY_CHECK_INTERVAL = 64;
/** Once buffer memory exceeds this limit, the most recent inputs are rerun and measured one at a time. */
const BUFFERS_BYTES_MAX = 64 * 2 ** 20;
/** More than the decoded size of the largest body that a client may send. */
const INPUT_MIB_MAX = 2;
const FAULTS_MAX = 5;

/** Returns the failures, each with its input number. Empty if there were none. */
export async function fuzz(decoder: Decoder, { seed, from, to }: Span): Promise<string[]> {
  const faults: string[] = [];
  let firstUnchecked = from;
  for (let number = from; number < to && faults.length < FAULTS_MAX; number++) {
    const fault = await findFault(decoder, seed, number);
    if (fault !== '') faults.push(`${decoder.name}, seed ${seed}, input ${number}: ${fault}`);
    if ((number + 1) % MEMORY_CHECK_INTERVAL !== 0) continue;
    if (process.memoryUsage().arrayBuffers > BUFFERS_BYTES_MAX) {
      await measureLiveMemory();
      for (let again = firstUnchecked; again <= number; again++) {
        const mib = await measureAllocation(decoder, seed, again);
        if (mib > INPUT_MIB_MAX)
          faults.push(`${decoder.name}, seed ${seed}, input ${again}: asks for ${mib} MiB`);
      }
    }
    firstUnchecked = number + 1;
  }
  return faults;
}

async function findFault(decoder: Decoder, seed: number, number: number): Promise<string> {
  // Retry a slow input, because the CPU may have been busy with other work or with collecting garbage from earlier
  // inputs.
  for (let again = 0; again < 3; again++) {
    const before = process.cpuUsage();
    try {
      await decoder.read(new FuzzRandom(seed, number));
    } catch (error) {
      if (!decoder.isRejection(error))
        return String(error instanceof Error ? (error.stack ?? error) : error);
    }
    const { user, system } = process.cpuUsage(before);
    if (user + system < SLOW_MS * 1000) return '';
  }
  return `takes longer than ${SLOW_MS} ms of the processor`;
}

/** Returns how much buffer memory is allocated while decoding this input. */
async function measureAllocation(decoder: Decoder, seed: number, number: number): Promise<number> {
  const before = process.memoryUsage().arrayBuffers;
  try {
    await decoder.read(new FuzzRandom(seed, number));
  } catch {
    // The error was already checked earlier.
  }
  return Math.round((process.memoryUsage().arrayBuffers - before) / 2 ** 20);
}

/** Runs garbage collection and returns the memory still used by buffers and objects, in MiB. */
export async function measureLiveMemory(): Promise<number> {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  collect();
  // Buffer memory is released with a short delay.
  await new Promise((done) => setImmediate(done));
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return (heapUsed + arrayBuffers) / 2 ** 20;
}
