/** The test runner's CLI. tests/README.md describes the tiers and the annotations. */
import { Option } from 'commander';
import {
  createCommand,
  createRunOptions,
  printError,
  resolvePaths,
  ROOT,
  runCommand,
  type RunFlags,
} from './command.ts';
import { findTestFiles, selectTestFiles, TIERS, type Kind, type Tier } from './test-files.ts';
import { runTests } from './test-run.ts';
import { affectedTests, watchSources } from './watch.ts';

interface Flags extends RunFlags {
  readonly tier: Tier;
  readonly skipDefault?: true;
  readonly watch?: true;
}

const program = createCommand('npm test --')
  .description('Run the tests of one tier: npm run test:fast, npm test, test:all or test:soak.')
  .argument('[path...]', 'test files or folders (default: the whole repository)')
  .addOption(
    new Option('--tier <name>', 'the tier to run').choices(Object.keys(TIERS)).default('default'),
  )
  .option('--watch', 'keep running, and rerun the tests that import a changed file')
  .option('--bail', 'stop at the first failure')
  .option('--skip-default', 'with test:all, leave out the tests that npm test runs')
  .addHelpText('after', '\nTo run single tests of a file: npm run mocha -- <file> --grep <text>')
  .action(main);

async function main(args: readonly string[], flags: Flags): Promise<void> {
  const paths = resolvePaths(args);
  const kinds: readonly Kind[] =
    flags.tier === 'all' && flags.skipDefault ? ['full'] : TIERS[flags.tier].kinds;
  const select = (): ReturnType<typeof findTestFiles> =>
    selectTestFiles(findTestFiles(ROOT), kinds, paths);
  const options = createRunOptions(flags, flags.tier);
  const changes = flags.watch ? watchSources(ROOT, options.signal) : undefined;
  process.exitCode = (await runTests(select(), options)) ? 0 : 1;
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

await runCommand(program);
