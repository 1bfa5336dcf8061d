/**
 * Lets a poll of the accounts database skip the rows that the previous poll returned
 * (docs/decisions/0072-account-changes-by-transaction.md). The position is a transaction ID, because a timestamp would
 * miss a slow commit and a write from a node whose clock is behind.
 */
import type { Clock } from '../../../core/clock.ts';

interface ChangeCursorDependencies {
  /** Returns a transaction ID below which every transaction has ended. */
  readonly readHorizon: () => Promise<number>;
  readonly clock: Clock;
}

/**
 * PostgreSQL can reuse transaction IDs after a crash or a failover. That normally fails a poll or lowers the horizon.
 * In case it does neither, a poll skips nothing at this interval, which must be shorter than the polls' one-minute overlap.
 */
const FULL_READ_MS = 30_000;

export class ChangeCursor {
  readonly #deps: ChangeCursorDependencies;
  /** Undefined unless the previous poll succeeded. */
  #horizon: number | undefined;
  #fullReadMs = -Infinity;

  constructor(deps: ChangeCursorDependencies) {
    this.#deps = deps;
  }

  /** `poll` may skip rows from transactions below the horizon that it receives. Calls must not overlap. */
  async advance(poll: (horizon: number | undefined) => Promise<void>): Promise<void> {
    const previous = this.#horizon;
    this.#horizon = undefined;
    // Read the horizon first, so that the poll sees every transaction below it.
    const next = await this.#deps.readHorizon();
    const nowMs = this.#deps.clock.monotonicMs();
    const isFullRead =
      previous === undefined || next < previous || nowMs - this.#fullReadMs >= FULL_READ_MS;
    if (isFullRead) this.#fullReadMs = nowMs;
    await poll(isFullRead ? undefined : previous);
    this.#horizon = next;
  }
}
