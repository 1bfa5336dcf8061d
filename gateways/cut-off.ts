/**
 * Sends people to other nodes while this one reaches no leader. It cannot know whether it is cut off or most nodes are
 * away, so whoever comes back is taken, hears SHARD_UNAVAILABLE, and is told to move again only much later.
 */
import type { Timer, Timers } from '../core/clock.ts';

interface CutOffParts {
  readonly timers: Timers;
  readonly isCutOff: () => boolean;
  readonly sendAway: () => void;
  /** There are leaders again: whoever was not told yet stays. */
  readonly back: () => void;
}

/** What /readyz says. */
export const CUT_OFF = 'no shard has a leader here: this node is cut off, or most nodes are away';

const LOOK_MS = 1000;
/** By then a proxy that asks /readyz every second brings nobody back here. */
const FIRST_AFTER_LOOKS = 3;
const AGAIN_AFTER_LOOKS = 30;

export function watchCutOff({ timers, isCutOff, sendAway, back }: CutOffParts): Timer {
  let looks = 0;
  return timers.every(LOOK_MS, () => {
    if (isCutOff()) {
      if (++looks % AGAIN_AFTER_LOOKS === FIRST_AFTER_LOOKS) sendAway();
      return;
    }
    if (looks >= FIRST_AFTER_LOOKS) back();
    looks = 0;
  });
}
