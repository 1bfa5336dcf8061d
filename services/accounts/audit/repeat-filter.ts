/** Detects recently repeated events, so that a page that polls every second does not flood the audit log. */
import type { Clock } from '../../../core/clock.ts';

/** After an event is logged, identical events are suppressed for ten minutes. */
const SAME_MS = 600_000;
const KNOWN_MAX = 10_000;

export class RepeatFilter {
  readonly #clock: Clock;
  /** The time at which each key was first seen, oldest first. */
  readonly #firstSeen = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  isNew(key: string): boolean {
    const nowMs = this.#clock.monotonicMs();
    for (const [known, beganMs] of this.#firstSeen) {
      if (nowMs - beganMs < SAME_MS && this.#firstSeen.size < KNOWN_MAX) break;
      this.#firstSeen.delete(known);
    }
    if (this.#firstSeen.has(key)) return false;
    this.#firstSeen.set(key, nowMs);
    return true;
  }

  /** Removes the record of an event that did not actually happen, so that the next occurrence counts as new. */
  forget(key: string): void {
    this.#firstSeen.delete(key);
  }
}
