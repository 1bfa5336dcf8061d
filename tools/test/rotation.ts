/** Divides the tests among nightly runs: which files a run takes, and which tests take turns within a file. */
import { estimateJobSeconds, splitJobs, type Durations } from './durations.ts';
import { planJobs, type Job } from './jobs.ts';
import type { TestFile } from './test-files.ts';

/** Two jobs at a time for 135 minutes. The rest of three hours is for installing programs and for slower machines. */
const PART_SECONDS_MAX = 2 * 135 * 60;

/**
 * Sets of long tests that take turns, by parts of their titles. A nightly run keeps one set, and every test of the file
 * that is in no set.
 */
export const TURNS: Readonly<Record<string, readonly (readonly string[])[]>> = {
  'tests/browser/mobile/day.full.test.ts': [['a day on android'], ['a day on ios']],
  'tests/lifecycle/lifecycle.soak.test.ts': [['with kills (directory'], ['with kills (S3']],
  'tests/sim/sim.soak.test.ts': [
    ['no violation in 100 seeds'],
    ['no violation in 20 seeds', 'no violation in 60 seeds'],
    ['no violation in 6 clusters'],
    ['no violation in 12 clusters'],
    ['when a user deletes an expired message', 'passes the availability check when'],
  ],
};
/** A multiple of each file's number of turns. */
export const TURN_CYCLE = 10;

/** A run's place in the rotation. In each round, every file runs once. */
export interface Rotation {
  readonly round: number;
  readonly part: number;
  readonly parts: number;
  /** The files of this round's earlier parts. */
  readonly covered: readonly string[];
}

export const FIRST_PART: Rotation = { round: 0, part: 1, parts: 1, covered: [] };

/** Returns the place after a part that ran `paths`. */
export function advanceRotation(rotation: Rotation, paths: readonly string[]): Rotation {
  const { round, part, parts, covered } = rotation;
  if (part >= parts) return { ...FIRST_PART, round: round + 1 };
  return { round, part: part + 1, parts, covered: [...covered, ...paths] };
}

/** Divides only the files that the round has not covered, so that no file is missed when tests or durations change. */
export function planPart(
  files: readonly TestFile[],
  rotation: Rotation,
  durations: Durations,
): { files: TestFile[]; rotation: Rotation } {
  const jobs = planJobs(files.filter(({ path }) => !rotation.covered.includes(path)));
  const seconds = jobs.reduce((sum, job) => sum + estimateJobSeconds(job, durations), 0);
  const partsLeft = Math.ceil(seconds / PART_SECONDS_MAX);
  const [first] = splitJobs(jobs, partsLeft, durations);
  return {
    files: first?.jobs.flatMap((job) => job.files) ?? [],
    rotation: { ...rotation, parts: rotation.part - 1 + partsLeft },
  };
}

/** Leaves out the files whose tests a soak file among `files` already runs. */
export function omitRepeatedFiles(files: readonly TestFile[]): TestFile[] {
  const repeated = new Set(files.flatMap(({ replaces }) => replaces));
  return files.filter(({ path }) => !repeated.has(path));
}

/** Returns parts of the titles that a nightly run with this seed leaves out. */
export function listOmittedTitles({ files }: Job, seed: number): string[] {
  return files.flatMap(({ path }) => {
    const sets = TURNS[path] ?? [];
    return sets.filter((_, turn) => turn !== seed % sets.length).flat();
  });
}
