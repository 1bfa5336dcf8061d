/** How long the hops of a trace took, told as `parley trace` tells it. */
import type { TracedHop } from './contract.ts';

/** Of each hop the time since the one before it, and of the first since `sinceMs`; '' = nothing was before. */
export function stepsOf(hops: readonly TracedHop[], sinceMs?: number): readonly string[] {
  return hops.map(({ timeMs }, i) => {
    const beforeMs = i === 0 ? sinceMs : hops[i - 1]?.timeMs;
    return timeMs === undefined || beforeMs === undefined ? '' : `+${lasting(timeMs - beforeMs)}`;
  });
}

/** In the unit that a person would take. */
export function lasting(ms: number): string {
  if (ms < 1000) return `${Math.max(0, ms)} ms`;
  if (ms < 120_000) return `${(ms / 1000).toFixed(1)} s`;
  return ms < 7_200_000 ? `${Math.round(ms / 60_000)} min` : `${Math.round(ms / 3_600_000)} h`;
}
