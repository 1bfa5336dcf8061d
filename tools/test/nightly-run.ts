/** A nightly run and its saved progress, from which it resumes or reruns its failures. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { scaleLoop } from '../../core/testing/soak.ts';
import { isInProcess, toDurations, type Durations } from './durations.ts';
import { planJobs, type Job } from './jobs.ts';
import { listOmittedTitles, omitRepeatedFiles, type Rotation } from './rotation.ts';
import { findTestFiles, TIERS, type Kind, type TestFile } from './test-files.ts';
import { runTests, type Outcome, type RunOptions } from './test-run.ts';

/** The stages do not overlap, because a soak file shares downloads and build folders with its full-tier version. */
const STAGES: readonly (readonly Kind[])[] = [TIERS.default.kinds, ['full'], ['soak']];
/** The seeds of the notification models at full length. The environment overrides them. */
const MODEL_SEEDS = { PUSH_MODEL_SEEDS: 100, EMAIL_MODEL_SEEDS: 200 };

export type Status = Outcome | 'pending';

export interface NightlyState {
  readonly seed: number;
  /** Set if every loop runs at full length, and no tests take turns. */
  readonly isRelease?: boolean;
  /** Set if the run is a part of the rotation. */
  readonly rotation?: Rotation;
  /** Each file's results, oldest first. */
  readonly files: Record<string, FileResult[]>;
  /** Kept here, because a change to durations.json would move files between the parts of `--part`. */
  durations?: Durations;
}

interface FileResult {
  readonly outcome: Outcome;
  readonly commit: string;
  readonly hasViolation?: boolean;
}

export interface NightlyOptions extends RunOptions {
  readonly stateFile: string;
  readonly commit: string;
}

export function createState(files: readonly TestFile[], seed: number): NightlyState {
  return { seed, files: Object.fromEntries(files.map(({ path }) => [path, []])) };
}

export function readState(stateFile: string): NightlyState | undefined {
  if (!existsSync(stateFile)) return undefined;
  try {
    const state = JSON.parse(readFileSync(stateFile, 'utf8')) as NightlyState;
    if (Number.isInteger(state.seed) && Object.values(state.files).every(Array.isArray))
      return state;
  } catch {
    // Reported below.
  }
  throw new Error(
    `${stateFile} is not a saved nightly run. Name another file with --state, or delete it.`,
  );
}

export function listPaths({ files }: NightlyState, ...statuses: Status[]): string[] {
  return Object.keys(files).filter((path) =>
    statuses.includes(files[path]?.at(-1)?.outcome ?? 'pending'),
  );
}

/** Runs `files`, and resolves to true if the whole saved run is now complete and has no failures. */
export async function runNightly(
  files: readonly TestFile[],
  state: NightlyState,
  options: NightlyOptions,
): Promise<boolean> {
  const { stateFile, commit, print, signal } = options;
  const { seed, isRelease = false } = state;
  const env: Record<string, string> = {
    TEST_SEED: String(seed),
    FULL_LENGTH: isRelease ? '1' : '',
  };
  for (const [name, count] of Object.entries(MODEL_SEEDS))
    env[name] = process.env[name] || String(scaleLoop(count, isRelease));
  const listOmitted = (job: Job): string[] => (isRelease ? [] : listOmittedTitles(job, seed));
  const onOutcome = ({ path }: TestFile, outcome: Outcome, hasViolation = false): void => {
    const results = state.files[path] ?? [];
    const isUnfixed = results.some(
      (each) => each.outcome === 'failed' && each.hasViolation === true && each.commit === commit,
    );
    if (isUnfixed)
      print(`${path} stays failed: the chat checker found a violation at ${commit}. Commit a fix.`);
    results.push({ outcome: isUnfixed ? 'failed' : outcome, commit, hasViolation });
    saveState(stateFile, state);
  };
  const sizes = new Map(
    planJobs(omitRepeatedFiles(findTestFiles(options.root))).map((job) => [
      job.name,
      job.files.length,
    ]),
  );
  const onJobPassed: RunOptions['onJobPassed'] = (job, result) => {
    // The recorded durations are those of the short loops.
    if (isRelease) return;
    // A run of some of a module's files does not measure the module.
    if (isInProcess(job) && job.files.length < (sizes.get(job.name) ?? 0)) return;
    state.durations = { ...state.durations, ...toDurations(job, result) };
    options.onJobPassed?.(job, result);
  };
  saveState(stateFile, state);
  print(`Seed ${state.seed}, commit ${commit}, files to run: ${files.length}`);
  if (state.rotation)
    print(`Part ${state.rotation.part} of ${state.rotation.parts} in the rotation`);
  for (const kinds of STAGES) {
    const stage = files.filter(({ kind }) => kinds.includes(kind));
    if (stage.length > 0 && !signal.aborted)
      await runTests(stage, { ...options, env, listOmitted, onOutcome, onJobPassed });
  }
  printSummary(state, print);
  return listPaths(state, 'failed', 'pending').length === 0;
}

/** Replaces the file atomically, so that it stays readable if the run is killed. */
function saveState(stateFile: string, state: NightlyState): void {
  mkdirSync(dirname(stateFile), { recursive: true });
  writeFileSync(`${stateFile}.tmp`, JSON.stringify(state));
  renameSync(`${stateFile}.tmp`, stateFile);
}

function printSummary(state: NightlyState, print: (line: string) => void): void {
  print(`\nNightly results with seed ${state.seed}:`);
  const commits = new Set<string>();
  for (const [path, results] of Object.entries(state.files)) {
    const last = results.at(-1);
    if (last === undefined) continue;
    commits.add(last.commit);
    const failure = results.findLast(({ outcome }) => outcome === 'failed');
    if (last.outcome !== 'passed') print(`${last.outcome.toUpperCase()} ${path}`);
    else if (failure)
      print(`RERUN ${path} failed at ${failure.commit} and passed at ${last.commit}`);
  }
  if (commits.size > 1)
    print(`These results come from several commits: ${[...commits].join(', ')}`);
  const count = (...statuses: Status[]): number => listPaths(state, ...statuses).length;
  if (count('pending') > 0)
    print(`${count('pending')} files have not run. To continue, repeat the command with --resume.`);
  if (count('failed') > 0)
    print('To rerun only the failures with the same seed, repeat the command with --failed.');
  print(
    `Files: ${count('passed', 'flaky')} passed, ${count('failed')} failed, ${count('skipped')} skipped`,
  );
}
