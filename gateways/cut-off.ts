/**
 * Sends people to other nodes while this one reaches no leader. It cannot know whether it is cut off or most nodes are
 * away, so it drains only for a moment: a client that is refused tries another gateway, and one that finds none comes
 * back and hears SHARD_UNAVAILABLE.
 */
import type { Timer, Timers } from '../core/clock.ts';

interface CutOffParts {
  readonly timers: Timers;
  readonly isCutOff: () => boolean;
  readonly drain: (withinMs: number) => void;
  readonly undrain: () => void;
}

const LOOK_MS = 1000;
/** By then a proxy that asks /readyz every second brings nobody back here. */
const DRAIN_AT_LOOK = 3;
const UNDRAIN_AT_LOOK = 7;
const AGAIN_AFTER_LOOKS = 30;
/** The last one that is told has time to be refused once. */
const TOLD_WITHIN_MS = 2000;

export function watchCutOff({ timers, isCutOff, drain, undrain }: CutOffParts): Timer {
  let looks = 0;
  let isDraining = false;
  return timers.every(LOOK_MS, () => {
    looks = isCutOff() ? (looks + 1) % AGAIN_AFTER_LOOKS : 0;
    const shouldDrain = looks >= DRAIN_AT_LOOK && looks < UNDRAIN_AT_LOOK;
    if (shouldDrain === isDraining) return;
    isDraining = shouldDrain;
    if (isDraining) drain(TOLD_WITHIN_MS);
    else undrain();
  });
}
