/** Divides test files into jobs, each of which runs in its own mocha process, and runs several jobs at a time. */
import type { Kind, TestFile } from './test-files.ts';

export interface Job {
  readonly name: string;
  readonly kind: Kind;
  readonly files: readonly TestFile[];
}

export interface Concurrency {
  readonly limit: number;
  /** The most jobs that run at a time while the machine is idle. */
  readonly idleLimit?: number;
  /** Resolves when there is spare capacity, or when the signal is aborted. */
  readonly untilIdle?: (signal: AbortSignal) => Promise<void>;
}

/** In-process tests for the same module share a process, because loading the module takes longer than most of the tests. */
export function planJobs(files: readonly TestFile[]): Job[] {
  const jobs = new Map<string, { name: string; kind: Kind; files: TestFile[] }>();
  for (const file of files) {
    const name = getJobName(file);
    const job = jobs.get(name) ?? { name, kind: file.kind, files: [] };
    job.files.push(file);
    jobs.set(name, job);
  }
  return [...jobs.values()];
}

function getJobName({ path, kind, group }: TestFile): string {
  if (group !== undefined) return `${group} (${kind})`;
  if (kind !== 'unit' && kind !== 'int') return path;
  return `${/^(clients\/)?[^/]+/.exec(path)?.[0] ?? path} (${kind})`;
}

/**
 * Runs up to `limit` jobs at a time. Jobs that hold the same lock never run concurrently. If `untilIdle` is given, an
 * additional job starts each time it resolves, up to `idleLimit`. The `later` jobs join the front of the queue when
 * they arrive.
 */
export async function runJobs(
  jobs: readonly Job[],
  { limit, idleLimit = limit, untilIdle }: Concurrency,
  run: (job: Job) => Promise<void>,
  later?: Promise<readonly Job[]>,
): Promise<void> {
  const waiting = [...jobs];
  const running = new Map<Job, Promise<void>>();
  const locks = (job: Job): string[] => job.files.flatMap(({ lock }) => lock ?? []);
  const arrivals: Promise<void>[] = [];
  if (later)
    arrivals.push(
      later.then((arrived) => {
        waiting.unshift(...arrived);
        arrivals.length = 0;
      }),
    );
  while (waiting.length + running.size + arrivals.length > 0) {
    const held = new Set([...running.keys()].flatMap(locks));
    const next = waiting.find((job) => !locks(job).some((lock) => held.has(lock)));
    if (next === undefined || running.size >= limit) {
      const waited = new AbortController();
      const mayAddOne = next !== undefined && running.size < idleLimit;
      const idle = mayAddOne && untilIdle ? [untilIdle(waited.signal).then(() => true)] : [];
      const isIdle = await Promise.race([...running.values(), ...arrivals, ...idle]);
      waited.abort();
      if (next === undefined || isIdle !== true) continue;
    }
    waiting.splice(waiting.indexOf(next), 1);
    running.set(
      next,
      run(next).finally(() => running.delete(next)),
    );
  }
}
