/** Checks that background marking leaves V8's random numbers and hash seeds random. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

interface Output {
  readonly state: string;
  readonly samples: Record<string, { readonly random: number; readonly hashSeed?: string }>;
}

const PROGRAM = join(import.meta.dirname, 'random-seeds-program.ts');

/** Runs the program twice, and returns the places whose values occurred more than once. */
export async function findRepeatedSeeds(
  flags: readonly string[] = [],
): Promise<{ readonly state: string; readonly hashSeeds: number; readonly repeated: string[] }> {
  const run = async (): Promise<Output> => {
    const args = [...flags, '--expose-internals', '--no-warnings', PROGRAM];
    return JSON.parse((await promisify(execFile)(process.execPath, args)).stdout) as Output;
  };
  const [first, second] = await Promise.all([run(), run()]);
  const values = [first, second].flatMap(({ samples }, turn) =>
    Object.entries(samples).flatMap(([place, sample]) => {
      // The threads of a process share one hash seed.
      const owner = `${turn} ${place === 'child' ? 'child' : 'parent'}`;
      return Object.entries(sample).map(([kind, value]) => ({
        name: `${place} ${kind}`,
        source: kind === 'hashSeed' ? owner : `${turn} ${place}`,
        value,
      }));
    }),
  );
  const count = (kind: string): number => values.filter(({ name }) => name.endsWith(kind)).length;
  assert.equal(count('random'), 12);
  const repeated = values
    .filter((one) =>
      values.some(({ source, value }) => source !== one.source && value === one.value),
    )
    .map(({ name }) => name);
  return { state: first.state, hashSeeds: count('hashSeed'), repeated: [...new Set(repeated)] };
}
