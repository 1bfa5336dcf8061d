/** Converts one client's attempts at an operation to periods of outage. */

export interface Attempt {
  readonly startMs: number;
  /** Undefined while the attempt is in flight. */
  endMs?: number;
  error?: string;
}

export interface Period {
  readonly fromMs: number;
  /** Infinity if the operation has not recovered. */
  readonly toMs: number;
}

/**
 * A slow attempt counts in full. A failed attempt counts until a later attempt succeeds. The attempts must be in the
 * order in which they started, and overlapping periods are merged.
 */
export function findOutages(attempts: readonly Attempt[], slowMs: number, nowMs: number): Period[] {
  const periods: { fromMs: number; toMs: number }[] = [];
  for (const [i, { startMs, endMs, error }] of attempts.entries()) {
    if (error === undefined && (endMs ?? nowMs) - startMs <= slowMs) continue;
    const successes = attempts.slice(i).filter((later) => later.error === undefined);
    const successMs = Math.min(...successes.map((later) => later.endMs ?? Infinity));
    const toMs = Math.max(endMs ?? Infinity, successMs);
    const last = periods.at(-1);
    if (last !== undefined && startMs <= last.toMs) last.toMs = Math.max(last.toMs, toMs);
    else periods.push({ fromMs: startMs, toMs });
  }
  return periods;
}

/** Returns the part of the periods that falls within the window, in seconds. */
export function sumSeconds(periods: readonly Period[], window: Period): number {
  const lengths = periods.map(
    ({ fromMs, toMs }) => Math.min(toMs, window.toMs) - Math.max(fromMs, window.fromMs),
  );
  return toSeconds(lengths.reduce((sum, ms) => sum + Math.max(0, ms), 0));
}

export function toSeconds(ms: number): number {
  return Math.round(ms / 100) / 10;
}
