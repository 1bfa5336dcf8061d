/** The test runner's CLI. tests/README.md describes the tiers and the annotations. */
import { existsSync, writeFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command, InvalidArgumentError, Option } from 'commander';
import { toErrorMessage } from '../../core/errors.ts';
import { untilCpuIdle } from './idle-cpu.ts';
import type { Concurrency } from './jobs.ts';
import { REQUIREMENTS } from './requirements.ts';
import { findTestFiles, selectTestFiles, TIERS, type Kind, type Tier } from './test-files.ts';
import { runTests, type RunOptions } from './test-run.ts';
import { affectedTests, watchSources } from './watch.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/**
 * The number of jobs is capped because each one may start a cluster and a browser, and reserves a block of ports from
 * the range that tests share.
 */
const JOBS_MAX = 8;

interface Flags {
  readonly tier: Tier;
  readonly skipDefault?: true;
  readonly watch?: true;
  readonly jobs?: number;
  readonly flakyFile?: string;
}

const program = new Command('npm test --')
  .description('Run the tests of one tier: npm run test:fast, npm test, test:all or test:soak.')
  .argument('[path...]', 'test files or folders (default: the whole repository)')
  .addOption(
    new Option('--tier <name>', 'the tier to run').choices(Object.keys(TIERS)).default('default'),
  )
  .option('--watch', 'keep running, and rerun the tests that import a changed file')
  .option('--jobs <count>', 'test processes at a time', parseCount)
  .option('--skip-default', 'with test:all, leave out the tests that npm test runs')
  .option(
    '--flaky-file <file>',
    'unless this file exists, rerun one failed end-to-end file and record it there if it passes',
  )
  .addHelpText('after', '\nTo run single tests of a file: npm run mocha -- <file> --grep <text>')
  .showHelpAfterError()
  .action(main);

async function main(args: readonly string[], flags: Flags): Promise<void> {
  // npm runs scripts from the repository root. INIT_CWD is the directory where the user ran the command.
  const paths = args.map((path) => relative(ROOT, resolve(process.env['INIT_CWD'] ?? '', path)));
  const kinds: readonly Kind[] =
    flags.tier === 'all' && flags.skipDefault ? ['full'] : TIERS[flags.tier].kinds;
  const select = (): ReturnType<typeof findTestFiles> =>
    selectTestFiles(findTestFiles(ROOT), kinds, paths);
  const interrupt = new AbortController();
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => interrupt.abort());
  const options: RunOptions = {
    root: ROOT,
    signal: interrupt.signal,
    requirements: REQUIREMENTS,
    concurrency: flags.jobs === undefined ? getConcurrency(flags.tier) : { limit: flags.jobs },
    isCi: !['', '0', 'false'].includes(process.env['CI'] ?? ''),
    mayRerun: flags.flakyFile !== undefined && !existsSync(flags.flakyFile),
    print: (line) => process.stdout.write(`${line}\n`),
  };
  const changes = flags.watch ? watchSources(ROOT, interrupt.signal) : undefined;
  const { isPassed, flaky } = await runTests(select(), options);
  if (flaky !== undefined && flags.flakyFile !== undefined)
    writeFileSync(flags.flakyFile, `${flaky}\n`);
  process.exitCode = isPassed ? 0 : 1;
  if (changes === undefined) return;

  options.print('\nWatching for changes. Press Ctrl-C to stop.');
  let lastError = '';
  for await (const changed of changes)
    try {
      const affected = affectedTests(ROOT, select(), changed);
      if (affected.length > 0) await runTests(affected, options);
      else if (lastError !== '') options.print('The error is resolved. Watching for changes.');
      lastError = '';
    } catch (error) {
      // Print each error only once, because the output may be redirected to a file in a watched folder.
      if (String(error) !== lastError) printError(error);
      lastError = String(error);
    }
}

/**
 * Single-server tests often wait for timers, so running one more job than there are cores keeps the cores busy. In the
 * slower tiers, always running an extra job would starve the clusters and browsers, so extra jobs are only started
 * while the CPU is idle.
 */
function getConcurrency(tier: Tier): Concurrency {
  const cores = Math.min(JOBS_MAX - 1, availableParallelism());
  return tier === 'default' ? { limit: cores + 1 } : { limit: cores, untilIdle: untilCpuIdle };
}

function parseCount(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new InvalidArgumentError('Use a whole number of at least 1.');
}

function printError(error: unknown): void {
  process.stderr.write(`${toErrorMessage(error)}\n`);
}

await program.parseAsync().catch((error: unknown) => {
  printError(error);
  process.exitCode = 2;
});
process.exit();
