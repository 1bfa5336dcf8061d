/**
 * Tracks the background tasks on this thread that keep failing or hang. A task that is slow or idle is not stalled.
 * Every follower and loop reports here, so the health checks cover a new task without any wiring.
 */
import { MINUTE } from '../../core/units.ts';
import { listStalls as listJobStalls } from './job.ts';

interface Failure {
  readonly task: string;
  readonly cause: string;
  readonly sinceMs: number;
}

/** Much longer than any request timeout or throttling pause. */
export const STEP_MS_MAX: number = 10 * MINUTE;

const watched = new Set<Watchdog>();

/** Watches one piece of work at a time. */
export class Watchdog {
  readonly task: string;
  readonly #limitMs: number;
  #progressMs = 0;

  constructor(task: string, limitMs: number = STEP_MS_MAX) {
    this.task = task;
    this.#limitMs = limitMs;
  }

  /** Returns the same promise. */
  watch<T>(work: Promise<T>): Promise<T> {
    this.recordProgress();
    watched.add(this);
    const end = (): boolean => watched.delete(this);
    void work.then(end, end);
    return work;
  }

  recordProgress(): void {
    this.#progressMs = performance.now();
  }

  isOverdue(nowMs: number): boolean {
    return nowMs - this.#progressMs > this.#limitMs;
  }
}

const HANG = 'a step hangs without an error (check for database locks, or restart the node)';
const failing = new Set<ReadonlyMap<number | undefined, Failure>>();

export class FailureTracker {
  readonly #task: string;
  /** Keyed by shard. Undefined stands for the whole task. */
  readonly #failures = new Map<number | undefined, Failure>();

  constructor(task: string) {
    this.#task = task;
  }

  record(cause: string, shard?: number): void {
    this.#failures.set(shard, {
      task: this.#task,
      cause: shard === undefined ? cause : `shard ${shard}: ${cause}`,
      sinceMs: this.#failures.get(shard)?.sinceMs ?? performance.now(),
    });
    failing.add(this.#failures);
  }

  clear(isResolved: (shard: number | undefined) => boolean = () => true): void {
    for (const shard of this.#failures.keys()) if (isResolved(shard)) this.#failures.delete(shard);
    if (this.#failures.size === 0) failing.delete(this.#failures);
  }
}

/** Maps each task that hangs, or has failed for at least this long, without a success in between, to one cause. */
export function listStalls(
  durationMs: number,
  nowMs: number = performance.now(),
): ReadonlyMap<string, string> {
  const stalled = [...failing]
    .flatMap((failures) => [...failures.values()])
    .filter(({ sinceMs }) => nowMs - sinceMs >= durationMs);
  const hung = [...watched]
    .filter((one) => one.isOverdue(nowMs))
    .map(({ task }) => ({ task, cause: HANG }));
  return new Map([
    ...listJobStalls(durationMs, nowMs),
    ...[...hung, ...stalled].map(({ task, cause }) => [task, cause] as const),
  ]);
}
