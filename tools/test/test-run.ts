/**
 * Runs a selection of test files. It checks their requirements, runs the jobs, performs the single rerun that CI
 * allows, and prints the summary.
 */
import { planJobs, runJobs, type Concurrency, type Job } from './jobs.ts';
import { runMocha, type JobResult, type MochaOptions } from './mocha-process.ts';
import type { Requirement } from './requirements.ts';
import type { TestFile } from './test-files.ts';

const DETAIL_CHARS_MAX = 6000;
const LINE_CHARS_MAX = 300;

export interface RunOptions extends MochaOptions {
  readonly requirements: Readonly<Record<string, Requirement>>;
  readonly concurrency: Concurrency;
  /** In CI, a file that cannot run counts as a failure. */
  readonly isCi: boolean;
  /** Whether a single failed end-to-end file may be rerun. */
  readonly mayRerun: boolean;
  readonly print: (line: string) => void;
}

export interface RunResult {
  readonly isPassed: boolean;
  /** The FLAKY line to print if a file only passed when it was rerun. */
  readonly flaky: string | undefined;
}

export async function runTests(
  files: readonly TestFile[],
  options: RunOptions,
): Promise<RunResult> {
  const { print, signal } = options;
  const began = performance.now();
  const { runnable, skipped, blocked } = checkRequirements(files, options);
  // Also report these up front, so that the user does not have to wait for a run that is already going to fail.
  for (const line of blocked) print(line);
  const results = new Map<Job, JobResult>();
  await runJobs(planJobs(runnable), options.concurrency, async (job) => {
    const result = signal.aborted ? undefined : await runAndPrint(job, options);
    if (result !== undefined && !signal.aborted) results.set(job, result);
  });
  const flaky = options.mayRerun && !signal.aborted ? await rerun(results, options) : undefined;

  const failed = [...results.values()].flatMap((result) => describeFailures('FAILED', result));
  const passed = [...results.values()].reduce((sum, result) => sum + result.passed, 0);
  const failures = [...blocked, ...failed, ...(signal.aborted ? ['FAILED interrupted'] : [])];
  print(`\n${runnable.length} files in ${Math.round((performance.now() - began) / 1000)} s`);
  for (const line of [...skipped, ...(flaky === undefined ? [] : [flaky]), ...failures])
    print(line);
  const skips = skipped.length === 0 ? '' : `, ${skipped.length} skipped`;
  print(`${passed} passed, ${failures.length} failed${skips}`);
  return { isPassed: failures.length === 0, flaky };
}

function checkRequirements(
  files: readonly TestFile[],
  { requirements, isCi }: RunOptions,
): { runnable: TestFile[]; skipped: string[]; blocked: string[] } {
  const met = new Map<string, boolean>();
  const [runnable, skipped, blocked]: [TestFile[], string[], string[]] = [[], [], []];
  for (const file of files) {
    const missing = file.requires.flatMap((name) => {
      const requirement = requirements[name];
      if (requirement === undefined)
        throw new Error(
          `${file.path} requires "${name}", which tools/test/requirements.ts does not define.`,
        );
      if (!met.has(name)) met.set(name, requirement.isMet());
      return met.get(name) === true ? [] : [{ name, ...requirement }];
    });
    const needs = missing.map(({ name, fix }) => `${name} (${fix})`).join(', ');
    if (missing.length === 0) runnable.push(file);
    else if (isCi && missing.some(({ optionalInCi }) => optionalInCi === undefined))
      blocked.push(`FAILED ${file.path} cannot run without ${needs}`);
    else skipped.push(`SKIPPED ${file.path} needs ${needs}`);
  }
  return { runnable, skipped, blocked };
}

async function runAndPrint(job: Job, options: RunOptions): Promise<JobResult> {
  const { print } = options;
  const result = await runMocha(job, options);
  if (options.signal.aborted) return result;
  const { passed, failures, seconds, output } = result;
  const status = failures.length === 0 ? 'ok  ' : 'FAIL';
  const count = String(passed + failures.length).padStart(4);
  print(`${status} ${seconds.toFixed(1).padStart(6)} s ${count} tests  ${job.name}`);
  for (const { title, detail } of failures)
    print(`\n${indent(`${title}\n${detail.slice(0, DETAIL_CHARS_MAX)}`)}\n`);
  if (failures.length > 0 && output.trim() !== '') print(`${indent(`Output:\n${output}`)}\n`);
  return result;
}

/**
 * If exactly one file failed and the failure could be due to timing, reruns that file's job by itself. Returns the
 * FLAKY line if the rerun passes.
 */
async function rerun(
  results: Map<Job, JobResult>,
  options: RunOptions,
): Promise<string | undefined> {
  const [only, ...others] = [...results].filter(([, { failures }]) => failures.length > 0);
  if (only === undefined || others.length > 0) return undefined;
  const [job, first] = only;
  const file = job.files.find(({ path }) => first.failures.every((each) => each.file === path));
  if (file?.isRerunnable !== true || first.hasViolation) return undefined;
  options.print(`Rerunning ${job.name}`);
  const second = await runAndPrint(job, options);
  results.set(job, second);
  return second.failures.length === 0 ? describeFailures('FLAKY', first)[0] : undefined;
}

/** Returns one line per failure, because logs are often truncated to their last few lines. */
function describeFailures(label: string, { failures }: JobResult): string[] {
  return failures.map(({ file, title, detail }) => {
    const error = detail
      .split(/\n\s+at /)[0]
      ?.trim()
      .replace(/\s+/g, ' ')
      .slice(0, LINE_CHARS_MAX);
    return `${label} ${file}: ${title.slice(-LINE_CHARS_MAX)}: ${error}`;
  });
}

function indent(text: string): string {
  return text.trimEnd().replace(/^/gm, '    ');
}
