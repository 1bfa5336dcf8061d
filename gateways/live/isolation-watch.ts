/**
 * Redirects clients to other nodes while this node cannot reach any leader. The node cannot tell whether it is
 * partitioned or most of the other nodes are down, so it only drains briefly. A rejected client tries another gateway.
 * If no other gateway is available, the client comes back and receives SHARD_UNAVAILABLE. A backend's stream has no
 * way to report an outage, so those streams are ended for as long as the isolation lasts.
 */
import type { Timer, Timers } from '../../core/clock.ts';

interface IsolationDependencies {
  readonly timers: Timers;
  readonly isIsolated: () => boolean;
  readonly drain: (withinMs: number) => void;
  readonly undrain: () => void;
  readonly endStreams: () => void;
}

const CHECK_MS = 250;
/** By this point, a proxy that polls /readyz every second has stopped routing clients here. */
const DRAIN_AFTER_MS = 1500;
const DRAIN_MS = 4000;
const CYCLE_MS = 30_000;
const END_STREAMS_EVERY_MS = 1000;
/** Clients are notified early enough that even the last one is rejected once before draining ends. */
const NOTIFY_WITHIN_MS = 1000;

export function watchIsolation({
  timers,
  isIsolated,
  drain,
  undrain,
  endStreams,
}: IsolationDependencies): Timer {
  let isolatedMs = 0;
  let isDraining = false;
  return timers.every(CHECK_MS, () => {
    isolatedMs = isIsolated() ? isolatedMs + CHECK_MS : 0;
    const overdueMs = isolatedMs - DRAIN_AFTER_MS;
    if (overdueMs >= 0 && overdueMs % END_STREAMS_EVERY_MS === 0) endStreams();
    const shouldDrain = overdueMs >= 0 && overdueMs % CYCLE_MS < DRAIN_MS;
    if (shouldDrain === isDraining) return;
    isDraining = shouldDrain;
    if (isDraining) drain(NOTIFY_WITHIN_MS);
    else undrain();
  });
}
