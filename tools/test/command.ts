/** The flags and setup that the test commands share: main.ts, gate.ts and nightly.ts. */
import { availableParallelism } from 'node:os';
import { relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command, InvalidArgumentError } from 'commander';
import { toErrorMessage } from '../../core/errors.ts';
import { readDurations, recordDurations } from './durations.ts';
import { untilCpuIdle } from './idle-cpu.ts';
import type { Concurrency } from './jobs.ts';
import { REQUIREMENTS } from './requirements.ts';
import { Retries } from './retries.ts';
import type { Tier } from './test-files.ts';
import type { RunOptions } from './test-run.ts';

export const ROOT: string = fileURLToPath(new URL('../..', import.meta.url));
/**
 * The number of jobs is capped because each one may start a cluster and a browser, and reserves a block of ports from
 * the range that tests share.
 */
const JOBS_MAX = 8;

export interface RunFlags {
  readonly jobs?: number;
  readonly bail?: true;
  readonly record?: true;
  readonly flakyFile?: string;
}

export function createCommand(name: string): Command {
  return new Command(name)
    .option('--jobs <count>', 'test processes at a time', parseCount)
    .option('--record', 'save the durations of passed jobs in tools/test/durations.json')
    .option(
      '--flaky-file <file>',
      'retry up to three end-to-end files, and list the flaky ones here',
    )
    .showHelpAfterError();
}

export async function runCommand(program: Command): Promise<never> {
  await program.parseAsync().catch((error: unknown) => {
    printError(error);
    process.exitCode = 2;
  });
  // Writes to a pipe can still be pending, and exiting would discard them.
  await new Promise((done) => process.stdout.write('', done));
  process.exit();
}

/** Also installs the signal handlers that stop the run. */
export function createRunOptions(flags: RunFlags, tier: Tier): RunOptions {
  const interrupt = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interrupt.abort());
  return {
    root: ROOT,
    signal: interrupt.signal,
    requirements: REQUIREMENTS,
    concurrency: flags.jobs === undefined ? getConcurrency(tier) : { limit: flags.jobs },
    isCi: !['', '0', 'false'].includes(process.env['CI'] ?? ''),
    durations: readDurations(),
    retries: flags.flakyFile === undefined ? undefined : new Retries(flags.flakyFile),
    shouldBail: flags.bail === true,
    onJobPassed: flags.record ? recordDurations : undefined,
    print: (line) => process.stdout.write(`${line}\n`),
  };
}

/** npm runs scripts from the repository root. INIT_CWD is the directory where the user ran the command. */
export function resolvePaths(args: readonly string[]): string[] {
  return args.map((path) => relative(ROOT, resolve(process.env['INIT_CWD'] ?? '', path)));
}

export function parseCount(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Use a whole number of at least 1.');
}

export function printError(error: unknown): void {
  process.stderr.write(`${toErrorMessage(error)}\n`);
}

/**
 * Single-server tests often wait for timers, so running one more job than there are cores keeps the cores busy. In the
 * slower tiers, always running an extra job would starve the clusters and browsers. In every tier, further jobs start
 * while the CPU is idle. They are bounded, because waiting jobs can all become busy at once.
 */
function getConcurrency(tier: Tier): Concurrency {
  const cores = Math.min(JOBS_MAX - 1, availableParallelism());
  const limit = tier === 'default' ? cores + 1 : cores;
  return { limit, idleLimit: Math.min(JOBS_MAX, 2 * limit), untilIdle: untilCpuIdle };
}
