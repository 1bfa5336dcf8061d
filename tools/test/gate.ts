/** The last stage of `.ci/run`: the fixed full-tier files, and then a selection by changed paths. */
import { posix } from 'node:path';
import {
  createCommand,
  createRunOptions,
  parseCount,
  ROOT,
  runCommand,
  type RunFlags,
} from './command.ts';
import { selectByChanges, type Selection } from './gate-selection.ts';
import { readChanges } from './git.ts';
import { findTestFiles } from './test-files.ts';
import { runTests } from './test-run.ts';

const SELECTION_SECONDS_MAX = 3 * 60;
/** The selection shrinks so that it ends by this time, which leaves room within 25 minutes to overrun and shut down. */
const PLANNED_END_SECONDS = 22 * 60;
/** Durations are estimates, so the selected files are stopped once they exceed their time by this much. */
const OVERRUN_SECONDS_MAX = 45;

interface Flags extends RunFlags {
  readonly list?: true;
  readonly elapsed?: number;
}

const program = createCommand('npm run test:gate --')
  .description(
    'Run the files marked @gate, and the full-tier files that cover the changes since $CI_BASE.',
  )
  .option('--list', 'print the files without running them')
  .option('--elapsed <seconds>', 'the time that earlier CI stages took', parseCount)
  .action(main);

async function main(flags: Flags): Promise<void> {
  const options = createRunOptions({ ...flags, bail: true }, 'all');
  const { print } = options;
  const files = findTestFiles(ROOT);
  const { base, paths: changed } = readChanges(ROOT, process.env['CI_BASE']);
  const fixed = files.filter(({ isGate }) => isGate);
  process.exitCode = 1;
  if (flags.list) for (const { path } of fixed) print(`FIXED ${path}`);
  else if (!(await runTests(fixed, options))) return;

  const secondsLeft = Math.floor(PLANNED_END_SECONDS - (flags.elapsed ?? 0) - process.uptime());
  const seconds = Math.max(0, Math.min(SELECTION_SECONDS_MAX, secondsLeft));
  const selection = selectByChanges(files, { ...options, changed, seconds });
  print(`\nPaths changed since ${base}: ${changed.length}. Time for their tests: ${seconds} s.`);
  printSelection(selection, print);
  const { selected } = selection;
  const deadline = AbortSignal.timeout((seconds + OVERRUN_SECONDS_MAX) * 1000);
  if (flags.list || selected.length === 0 || (await runTests(selected, { ...options, deadline })))
    process.exitCode = 0;
}

function printSelection(
  { selected, deferred, unaffected }: Selection,
  print: (line: string) => void,
): void {
  for (const { path } of selected) print(`SELECTED ${path}`);
  for (const { file, reason } of deferred) print(`DEFERRED ${file.path}: ${reason}`);
  const paths = unaffected.map(({ path }) => path).sort();
  for (const folder of new Set(paths.map((path) => posix.dirname(path)))) {
    const inFolder = paths.filter((path) => posix.dirname(path) === folder);
    const names = inFolder.map((path) => posix.basename(path, '.test.ts'));
    print(`DEFERRED ${folder}/ (${names.join(', ')}): no changed path`);
  }
  print(
    `${deferred.length + unaffected.length} files are deferred. To run those that cover the changes: .ci/nightly --changed\n`,
  );
}

await runCommand(program);
