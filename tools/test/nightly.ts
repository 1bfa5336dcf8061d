/** The CLI of `.ci/nightly`. */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { InvalidArgumentError } from 'commander';
import {
  createCommand,
  createRunOptions,
  parseCount,
  resolvePaths,
  ROOT,
  runCommand,
  type RunFlags,
} from './command.ts';
import { saveDurations, splitJobs } from './durations.ts';
import { selectByChanges } from './gate-selection.ts';
import { describeCommit, readChanges } from './git.ts';
import { planJobs } from './jobs.ts';
import { createState, listPaths, readState, runNightly, type NightlyState } from './nightly-run.ts';
import { chooseInstallScope, listMissingNames } from './requirements.ts';
import { Retries } from './retries.ts';
import {
  advanceRotation,
  FIRST_PART,
  omitRepeatedFiles,
  planPart,
  TURN_CYCLE,
} from './rotation.ts';
import { findTestFiles, selectTestFiles, TIERS, type TestFile } from './test-files.ts';
import type { RunOptions } from './test-run.ts';

const STATE_FILE = '.parley/nightly.json';
/** A run of some paths is saved separately, so that it neither replaces nor waits for a whole run. */
const PATHS_STATE_FILE = '.parley/nightly-paths.json';
const SEED_MAX = 1_000_000;

interface Part {
  readonly number: number;
  readonly count: number;
}

interface Flags extends RunFlags {
  readonly seed?: number;
  readonly part?: Part;
  readonly release?: true;
  readonly changed?: true;
  readonly resume?: true;
  readonly failed?: true;
  readonly restart?: true;
  readonly saveDurations?: true;
  readonly list?: true;
  readonly state?: string;
}

interface Plan {
  readonly state: NightlyState;
  readonly files: readonly TestFile[];
}

const program = createCommand('.ci/nightly')
  .description(
    'Run the next part of the tests, from every tier, with a new seed. Stop it at any time with Ctrl-C.',
  )
  .argument('[path...]', 'test files or folders (default: the next part in rotation)')
  .option('--release', 'run every test, with the long loops at full length')
  .option('--seed <number>', 'use this seed instead of a new one', parseSeed)
  .option(
    '--part <n/count>',
    'run one of several parts of similar duration, such as 2/8',
    parsePart,
  )
  .option('--changed', 'run the files outside the gate that cover the changes since $CI_BASE')
  .option('--resume', 'run the files that the saved run did not finish')
  .option('--failed', 'rerun the files that failed in the saved run')
  .option('--restart', 'start a new run even if the saved run has not passed')
  .option(
    '--state <file>',
    `where the run is saved (default: ${STATE_FILE}, or ${PATHS_STATE_FILE} with paths)`,
  )
  .option(
    '--save-durations',
    'copy the durations of the saved run to tools/test/durations.json, and run nothing',
  )
  .option('--list', 'print the files without running them')
  .action(main);

async function main(args: readonly string[], flags: Flags): Promise<void> {
  const options = createRunOptions(flags, 'all');
  const defaultFile = args.length === 0 && !flags.changed ? STATE_FILE : PATHS_STATE_FILE;
  const [stateFile = defaultFile] = resolvePaths(flags.state === undefined ? [] : [flags.state]);
  const saved = readState(stateFile);
  if (flags.saveDurations) {
    if (saved?.durations === undefined)
      throw new Error(`There are no durations in ${stateFile}. Name a saved run with --state.`);
    return saveDurations(saved.durations);
  }
  const all = findTestFiles(ROOT);
  const requested = selectTestFiles(all, [...TIERS.all.kinds, 'soak'], resolvePaths(args));
  let plan: Plan;
  if (flags.resume || flags.failed) {
    if (saved === undefined)
      throw new Error(
        `There is no saved run at ${stateFile}. To continue a run of some paths, repeat them. To start a run: .ci/nightly`,
      );
    for (const path of listPaths(saved, 'pending', 'failed'))
      if (!all.some((file) => file.path === path))
        throw new Error(
          `${path} has not passed and no longer exists. Rename or remove its entry in ${stateFile}.`,
        );
    if (listPaths(saved, 'pending', 'failed').length === 0)
      options.print(`The run in ${stateFile} had already passed, so nothing runs now.`);
    plan = planSavedRun(requested, saved, flags);
  } else {
    const mayReplace = flags.restart || flags.list || stateFile === PATHS_STATE_FILE;
    if (saved && !mayReplace && listPaths(saved, 'pending', 'failed').length > 0)
      throw new Error(
        `The run saved in ${stateFile} has not passed. Continue it with --resume or --failed, discard it with --restart, or save the new run elsewhere with --state.`,
      );
    const files = omitRepeatedFiles(flags.changed ? selectChanged(requested, options) : requested);
    const isRotating = args.length === 0 && !flags.changed && !flags.part && !flags.release;
    plan = isRotating
      ? planNextPart(files, saved, flags, options)
      : planNewRun(files, flags, options);
  }
  if (flags.list) {
    for (const { path } of plan.files) options.print(path);
    return;
  }
  const commit = describeCommit(ROOT);
  installMissingPrograms(plan.files, options);
  const retries = options.retries ?? new Retries(undefined, listPaths(plan.state, 'flaky').length);
  const isPassed = await runNightly(plan.files, plan.state, {
    ...options,
    retries,
    stateFile,
    commit,
  });
  process.exitCode = isPassed ? 0 : 1;
}

function selectChanged(files: readonly TestFile[], options: RunOptions): TestFile[] {
  const { base, paths: changed } = readChanges(ROOT, process.env['CI_BASE']);
  const { selected, deferred } = selectByChanges(files, { ...options, changed, seconds: 0 });
  const covering = [...selected, ...deferred.map(({ file }) => file)];
  if (covering.length > 0) return covering;
  throw new Error(`No file outside the gate covers the changes since ${base}. Run .ci/run.`);
}

function planNewRun(requested: readonly TestFile[], flags: Flags, { durations }: RunOptions): Plan {
  const { number, count } = flags.part ?? { number: 1, count: 1 };
  const jobs = splitJobs(planJobs(requested), count, durations)[number - 1]?.jobs ?? [];
  if (jobs.length === 0) throw new Error(`Part ${number}/${count} has no tests. Use fewer parts.`);
  const files = jobs.flatMap((job) => job.files);
  const state = createState(files, flags.seed ?? drawSeed(randomInt(TURN_CYCLE)));
  return { files, state: { ...state, isRelease: flags.release === true } };
}

/** The rotation advances only after a part has passed. */
function planNextPart(
  requested: readonly TestFile[],
  saved: NightlyState | undefined,
  flags: Flags,
  { durations }: RunOptions,
): Plan {
  let next = saved?.rotation ?? FIRST_PART;
  if (saved?.rotation && listPaths(saved, 'pending', 'failed').length === 0)
    next = advanceRotation(saved.rotation, Object.keys(saved.files));
  const { files, rotation } = planPart(requested, next, durations);
  const state = createState(files, flags.seed ?? drawSeed(rotation.round));
  return { files, state: { ...state, rotation } };
}

/** The seed's last digit selects the tests that take turns, so that --seed repeats them. The gate uses seed 1. */
function drawSeed(turn: number): number {
  return randomInt(1, SEED_MAX / TURN_CYCLE) * TURN_CYCLE + (turn % TURN_CYCLE);
}

function planSavedRun(requested: readonly TestFile[], state: NightlyState, flags: Flags): Plan {
  if (flags.seed !== undefined && flags.seed !== state.seed)
    throw new Error(`The saved run has seed ${state.seed}. Remove --seed, or start a new run.`);
  if (flags.release && !state.isRelease)
    throw new Error('The saved run is not a release run. Remove --release, or start a new run.');
  const paths = [
    ...(flags.resume ? listPaths(state, 'pending') : []),
    ...(flags.failed ? listPaths(state, 'failed') : []),
  ];
  return { state, files: requested.filter(({ path }) => paths.includes(path)) };
}

/** If the installation fails, only the files that need a missing program fail. */
function installMissingPrograms(
  files: readonly TestFile[],
  { requirements, print }: RunOptions,
): void {
  const names = listMissingNames(files, requirements);
  if (names.length === 0) return;
  print(`Installing programs, because the tests need ${names.join(', ')} ...`);
  const scope = chooseInstallScope(names);
  spawnSync('bash', ['-c', `source .ci/install-tools ${scope}`], { cwd: ROOT, stdio: 'inherit' });
}

function parseSeed(text: string): number {
  if (parseCount(text) <= SEED_MAX) return Number(text);
  throw new InvalidArgumentError(`Use a whole number of at most ${SEED_MAX}.`);
}

function parsePart(text: string): Part {
  const [, number = 0, count = 0] = (/^(\d{1,2})\/(\d{1,2})$/.exec(text) ?? []).map(Number);
  if (number >= 1 && number <= count) return { number, count };
  throw new InvalidArgumentError('Use the part and the number of parts (at most 99), such as 2/8.');
}

await runCommand(program);
