/** Repeats operations on a fixed schedule, whether or not earlier attempts have finished, and records the results. */
import { findOutages, type Attempt, type Period } from './outage.ts';

export const CHAT = ['send', 'receive', 'history', 'publish', 'subscribe', 'read'] as const;
export const OPERATIONS = [
  'send',
  'receive',
  'history',
  'publish',
  'subscribe',
  'read',
  'caddySend',
  'open',
  'newDm',
  'signIn',
  'search',
  'upload',
  'push',
] as const;
export type Operation = (typeof OPERATIONS)[number];

/** The nightly test shares its machine, so it stretches the intervals and the limits by this factor. */
const SLOWDOWN = Number(process.env['PROBE_SLOWDOWN'] ?? 1);
const SLOW_MS = 1000;
/** A healthy server gathers notifications for up to two seconds. */
const SLOW_PUSH_MS = 3000;

interface Probe {
  readonly operation: Operation;
  readonly attempts: Attempt[];
}

export function getSlowMs(operation: Operation): number {
  return SLOWDOWN * (operation === 'push' ? SLOW_PUSH_MS : SLOW_MS);
}

export class Probes {
  readonly #probes: Probe[] = [];
  readonly #timers: NodeJS.Timeout[] = [];

  /** Adds a client, and returns the function that records its attempts. */
  add(operation: Operation): (work: Promise<unknown> | undefined) => void {
    const attempts: Attempt[] = [];
    this.#probes.push({ operation, attempts });
    return (work) => {
      if (work === undefined) return;
      const attempt: Attempt = { startMs: performance.now() };
      attempts.push(attempt);
      void work
        .catch((error: unknown) => (attempt.error = String(error).slice(0, 120)))
        .then(() => (attempt.endMs = performance.now()));
    };
  }

  /** `attempt` returns undefined to skip a turn. */
  repeat(
    operation: Operation,
    intervalMs: number,
    attempt: () => Promise<unknown> | undefined,
  ): void {
    const record = this.add(operation);
    // Slightly different intervals keep the clients from acting in step.
    this.#timers.push(
      setInterval(() => record(attempt()), SLOWDOWN * intervalMs - this.#timers.length),
    );
  }

  /** Returns the outages of each client. */
  listOutages(operation: Operation): readonly (readonly Period[])[] {
    return this.#select(operation).map(({ attempts }) =>
      findOutages(attempts, getSlowMs(operation), performance.now()),
    );
  }

  listAttempts(operation: Operation): readonly Attempt[] {
    return this.#select(operation).flatMap(({ attempts }) => attempts);
  }

  /** Returns true if every client has succeeded, and none has had an outage since that time. */
  hasWorkedSince(operation: Operation, sinceMs: number): boolean {
    const hasEnded = ({ endMs }: Attempt): boolean => endMs !== undefined;
    return (
      this.#select(operation).every(({ attempts }) => attempts.some(hasEnded)) &&
      this.listOutages(operation)
        .flat()
        .every(({ toMs }) => toMs <= sinceMs)
    );
  }

  /** Returns true if every client has completed an attempt that began after that time, however slowly. */
  hasSucceededSince(operation: Operation, sinceMs: number): boolean {
    return this.#select(operation).every(({ attempts }) =>
      attempts.some(
        ({ startMs, endMs, error }) =>
          startMs >= sinceMs && endMs !== undefined && error === undefined,
      ),
    );
  }

  stop(): void {
    for (const timer of this.#timers) clearInterval(timer);
  }

  #select(operation: Operation): readonly Probe[] {
    return this.#probes.filter((probe) => probe.operation === operation);
  }
}
