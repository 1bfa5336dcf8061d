/** Runs a selection of test files: checks their requirements, runs and retries the jobs, and prints the summary. */
import { once } from 'node:events';
import { sortLongestFirst, type Durations } from './durations.ts';
import { planJobs, runJobs, type Concurrency, type Job } from './jobs.ts';
import { listFailedFiles, runMocha, type JobResult, type MochaOptions } from './mocha-process.ts';
import { findMissing, type Requirement } from './requirements.ts';
import type { Retries } from './retries.ts';
import type { TestFile } from './test-files.ts';

const DETAIL_CHARS_MAX = 6000;
const LINE_CHARS_MAX = 300;

export interface RunOptions extends MochaOptions {
  readonly requirements: Readonly<Record<string, Requirement>>;
  readonly concurrency: Concurrency;
  /** In CI, a file that cannot run counts as a failure. */
  readonly isCi: boolean;
  readonly durations: Durations;
  /** Without this, no file is retried. */
  readonly retries?: Retries | undefined;
  /** Stops at the first failure that a retry does not clear. */
  readonly shouldBail?: boolean;
  /** Stops the run without failing it. The unfinished files are printed as deferred. */
  readonly deadline?: AbortSignal;
  /** More files, whose requirements are checked only when they arrive. */
  readonly laterFiles?: Promise<readonly TestFile[]>;
  /** Called when a job ends without a failure or a retry. */
  readonly onJobPassed?: ((job: Job, result: JobResult) => void) | undefined;
  /** Called with each file's final outcome. An interrupted file has none. */
  readonly onOutcome?: (file: TestFile, outcome: Outcome, hasViolation?: boolean) => void;
  readonly print: (line: string) => void;
}

export type Outcome = 'passed' | 'flaky' | 'failed' | 'skipped';

interface Summary {
  passed: number;
  readonly unfinished: Set<TestFile>;
  readonly flaky: string[];
  readonly failed: string[];
}

/** Resolves to true if nothing failed. */
export async function runTests(files: readonly TestFile[], options: RunOptions): Promise<boolean> {
  const { print, durations, deadline, shouldBail = false } = options;
  const began = performance.now();
  const summary: Summary = { passed: 0, unfinished: new Set(), flaky: [], failed: [] };
  const [runnable, skipped]: [TestFile[], string[]] = [[], []];
  const bail = new AbortController();
  const signal = AbortSignal.any([options.signal, bail.signal, ...(deadline ? [deadline] : [])]);
  const admitFiles = (added: readonly TestFile[]): Job[] => {
    const checked = checkRequirements(added, options);
    runnable.push(...checked.runnable);
    skipped.push(...checked.skipped);
    summary.failed.push(...checked.blocked);
    for (const file of checked.runnable) summary.unfinished.add(file);
    // Also report these up front, so that the user does not have to wait for a run that is already going to fail.
    for (const line of checked.blocked) print(line);
    if (shouldBail && checked.blocked.length > 0) bail.abort();
    // The longest jobs start first, so that none of them ends up running alone at the end.
    return sortLongestFirst(planJobs(checked.runnable), durations);
  };
  const later =
    options.laterFiles && Promise.race([options.laterFiles, once(signal, 'abort').then(() => [])]);
  await runJobs(
    admitFiles(files),
    options.concurrency,
    async (job) => {
      await runWithRetries(job, summary, { ...options, signal });
      if (shouldBail && summary.failed.length > 0) bail.abort();
    },
    later?.then(admitFiles),
  );

  const failures = [...summary.failed, ...(options.signal.aborted ? ['FAILED interrupted'] : [])];
  const count = signal.aborted
    ? `Stopped after ${runnable.length - summary.unfinished.size} of ${runnable.length}`
    : runnable.length;
  print(`\n${count} files in ${Math.round((performance.now() - began) / 1000)} s`);
  if (deadline?.aborted)
    for (const { path } of summary.unfinished) print(`DEFERRED ${path}: did not finish in time`);
  for (const line of [...skipped, ...summary.flaky, ...failures]) print(line);
  const skips = skipped.length === 0 ? '' : `, ${skipped.length} skipped`;
  print(`${summary.passed} passed, ${failures.length} failed${skips}`);
  return failures.length === 0;
}

async function runWithRetries(job: Job, summary: Summary, options: RunOptions): Promise<void> {
  const first = await runAndPrint(job, options);
  if (first === undefined) return;
  for (const file of job.files) summary.unfinished.delete(file);
  const failed = listFailedFiles(job, first);
  if (failed.length === 0) options.onJobPassed?.(job, first);
  const isRetried = failed.length > 0 && options.retries?.claim(failed, first) === true;
  if (!isRetried) summary.failed.push(...describeFailures('FAILED', job, first.failures));
  for (const file of job.files) {
    if (isRetried && failed.includes(file)) await retryFile(file, first, summary, options);
    else {
      summary.passed += first.files.get(file.path)?.passed ?? 0;
      options.onOutcome?.(file, failed.includes(file) ? 'failed' : 'passed', first.hasViolation);
    }
  }
}

/** Runs the file again, without the rest of its group. */
async function retryFile(
  file: TestFile,
  first: JobResult,
  summary: Summary,
  options: RunOptions,
): Promise<void> {
  options.print(`Retrying ${file.path}`);
  const job = { name: file.path, kind: file.kind, files: [file] };
  const second = await runAndPrint(job, options);
  const firstFailures = first.failures.filter((failure) => failure.file === file.path);
  // An interrupted retry does not clear the first failure.
  const failures = second?.failures ?? firstFailures;
  summary.passed += second?.passed ?? 0;
  summary.failed.push(...describeFailures('FAILED', job, failures));
  options.onOutcome?.(file, failures.length === 0 ? 'flaky' : 'failed', second?.hasViolation);
  if (failures.length > 0) return;
  const [line = ''] = describeFailures('FLAKY', job, firstFailures);
  summary.flaky.push(line);
  options.retries?.recordFlaky(line);
}

function checkRequirements(
  files: readonly TestFile[],
  { requirements, isCi, onOutcome }: RunOptions,
): { runnable: TestFile[]; skipped: string[]; blocked: string[] } {
  const [runnable, skipped, blocked]: [TestFile[], string[], string[]] = [[], [], []];
  for (const [file, missing] of findMissing(files, requirements)) {
    const needs = missing.map(({ name, fix }) => `${name} (${fix})`).join(', ');
    if (missing.length === 0) runnable.push(file);
    else if (isCi && missing.some(({ optionalInCi }) => optionalInCi === undefined)) {
      blocked.push(`FAILED ${file.path} cannot run without ${needs}`);
      onOutcome?.(file, 'failed');
    } else {
      skipped.push(`SKIPPED ${file.path} needs ${needs}`);
      onOutcome?.(file, 'skipped');
    }
  }
  return { runnable, skipped, blocked };
}

/** Resolves to undefined if the run was stopped. */
async function runAndPrint(job: Job, options: RunOptions): Promise<JobResult | undefined> {
  const { print, signal } = options;
  const result = signal.aborted ? undefined : await runMocha(job, options);
  if (result === undefined || signal.aborted) return undefined;
  const { passed, failures, seconds, output } = result;
  const status = failures.length === 0 ? 'ok  ' : 'FAIL';
  const count = String(passed + failures.length).padStart(4);
  print(`${status} ${seconds.toFixed(1).padStart(6)} s ${count} tests  ${job.name}`);
  for (const title of options.listOmitted?.(job) ?? [])
    print(indent(`NOTE Left for another run: ${title}`));
  for (const note of output.match(/^NOTE .*/gm) ?? []) print(indent(note));
  for (const { title, detail } of failures)
    print(`\n${indent(`${title}\n${detail.slice(0, DETAIL_CHARS_MAX)}`)}\n`);
  if (failures.length > 0 && output.trim() !== '') print(`${indent(`Output:\n${output}`)}\n`);
  return result;
}

/** Returns one line per failure, because logs are often truncated to their last few lines. */
function describeFailures(label: string, job: Job, failures: JobResult['failures']): string[] {
  return failures.map(({ file = job.name, title, detail }) => {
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
