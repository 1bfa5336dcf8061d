/** Formats the hop durations of a trace the same way as `parley trace`. */
import type { TracedHop } from './contract.ts';

/**
 * Returns the time elapsed between each hop and the previous hop. The first hop is measured from `sinceMs`. The value
 * is '' if there is no earlier timestamp.
 */
export function formatHopTimes(hops: readonly TracedHop[], sinceMs?: number): readonly string[] {
  return hops.map(({ timeMs }, i) => {
    const beforeMs = i === 0 ? sinceMs : hops[i - 1]?.timeMs;
    return timeMs === undefined || beforeMs === undefined
      ? ''
      : `+${formatDuration(timeMs - beforeMs)}`;
  });
}

/** Formats a duration in a human-friendly unit. */
export function formatDuration(ms: number): string {
  if (ms < 1000) return `${Math.max(0, ms)} ms`;
  if (ms < 120_000) return `${(ms / 1000).toFixed(1)} s`;
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`;
}
