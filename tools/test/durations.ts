/** The recorded test durations, which order the jobs, cap the gate's selection and balance the nightly parts. */
import { readFileSync, writeFileSync } from 'node:fs';
import type { Job } from './jobs.ts';
import type { JobResult } from './mocha-process.ts';
import type { Kind, TestFile } from './test-files.ts';

/** Seconds on two cores that other jobs share. The key is the job's name for in-process tests, and otherwise the file. */
export type Durations = Readonly<Record<string, number>>;

const DURATIONS_FILE = new URL('./durations.json', import.meta.url);
const UNRECORDED_SECONDS: Readonly<Record<Kind, number>> = {
  unit: 10,
  int: 30,
  sys: 30,
  full: 60,
  soak: 1200,
};

export function readDurations(): Durations {
  return JSON.parse(readFileSync(DURATIONS_FILE, 'utf8')) as Durations;
}

export function recordDurations(job: Job, result: JobResult): void {
  saveDurations(toDurations(job, result));
}

export function saveDurations(measured: Durations): void {
  const entries = Object.entries({ ...readDurations(), ...measured });
  entries.sort(([a], [b]) => (a < b ? -1 : 1));
  writeFileSync(DURATIONS_FILE, `${JSON.stringify(Object.fromEntries(entries), undefined, 2)}\n`);
}

/** The files of a group get equal shares of the time that it spent loading and in hooks. */
export function toDurations(
  job: Job,
  { seconds, files }: Pick<JobResult, 'seconds' | 'files'>,
): Durations {
  if (isInProcess(job)) return { [job.name]: Math.ceil(seconds) };
  const setupSeconds = [...files.values()].reduce((rest, file) => rest - file.seconds, seconds);
  return Object.fromEntries(
    job.files.map(({ path }) => [
      path,
      Math.ceil((files.get(path)?.seconds ?? 0) + setupSeconds / job.files.length),
    ]),
  );
}

export function estimateFileSeconds({ path, kind }: TestFile, durations: Durations): number {
  return durations[path] ?? UNRECORDED_SECONDS[kind];
}

export function estimateJobSeconds(job: Job, durations: Durations): number {
  if (isInProcess(job)) return durations[job.name] ?? UNRECORDED_SECONDS[job.kind];
  return job.files.reduce((sum, file) => sum + estimateFileSeconds(file, durations), 0);
}

export function sortLongestFirst(jobs: readonly Job[], durations: Durations): Job[] {
  return jobs.toSorted(
    (a, b) =>
      estimateJobSeconds(b, durations) - estimateJobSeconds(a, durations) ||
      (a.name < b.name ? -1 : 1),
  );
}

/** Divides jobs into parts of similar duration. Every machine computes the same parts from the same commit. */
export function splitJobs(
  jobs: readonly Job[],
  count: number,
  durations: Durations,
): { jobs: Job[]; seconds: number }[] {
  const parts = Array.from({ length: count }, () => ({ jobs: [] as Job[], seconds: 0 }));
  for (const job of sortLongestFirst(jobs, durations)) {
    const shortest = parts.reduce((a, b) => (b.seconds < a.seconds ? b : a));
    shortest.jobs.push(job);
    shortest.seconds += estimateJobSeconds(job, durations);
  }
  return parts;
}

export function isInProcess({ kind }: Job): boolean {
  return kind === 'unit' || kind === 'int';
}
