/**
 * Decides when to call an external service after failures. An item's failure delays only that item. An outage delays
 * every item, but never counts against one. The README describes the rule.
 */
import { computeBackoffMs } from '../../core/portable/backoff.ts';
import { BoundedMap, BoundedSet } from '../../core/collections/bounded-map.ts';
import type { Clock } from '../../core/clock.ts';
import { MINUTE } from '../../core/units.ts';

/**
 * - `ok`: the service did its work, even if the result is negative, such as "infected".
 * - `item`: the service is reachable, and only this item failed, as with a full mailbox.
 * - `unclear`: either may be at fault, as with status 500 or a timeout.
 * - `outage`: the next item would fail too, as with a refused connection or wrong credentials.
 */
export type CallOutcome = 'ok' | 'item' | 'unclear' | 'outage';

/**
 * Records how a call ended, and the wait that the service requested. Returns true if the failure counts against the
 * item: the service blamed the item, or has worked since the item's previous failure. Only such failures may use up attempts.
 */
type EndCall = (outcome: CallOutcome, retryAfterMs?: number) => boolean;

interface Backoff {
  readonly failures: number;
  readonly untilMs: number;
}

const NO_BACKOFF: Backoff = { failures: 0, untilMs: -Infinity };
const WAIT_MS = 1_000;
/** Unclear failures of this many owners in a row are treated as an outage. */
const OUTAGE_OWNERS = 5;
const ITEMS_MAX = 10_000;

export class CircuitBreaker {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #waitMsMax: number;
  /** The items whose last call failed, with the value of `#successes` at that time. */
  readonly #items = new BoundedMap<string, Backoff & { readonly successes: number }>(ITEMS_MAX);
  /** The owners whose items have begun to fail since the service last worked. */
  readonly #owners = new BoundedSet<string>(ITEMS_MAX);
  /** Failing items have their own pause, so that they never take the other items' probe. */
  readonly #pauses = { healthy: NO_BACKOFF, failing: NO_BACKOFF };
  #successes = 0;
  /** The end of a pause that the service requested. Calls that are still in flight cannot shorten it. */
  #requestedUntilMs = -Infinity;
  #failedMs = -Infinity;

  constructor(clock: Pick<Clock, 'monotonicMs'>, waitMsMax: number = MINUTE) {
    this.#clock = clock;
    this.#waitMsMax = waitMsMax;
  }

  /** True from the start of an outage until the service responds again. */
  get isOpen(): boolean {
    return this.#pauses.healthy !== NO_BACKOFF;
  }

  /** For health checks. Without calls, the end of an outage goes unnoticed, so an old failure proves nothing. */
  wasDownWithin(durationMs: number): boolean {
    return this.isOpen && this.#clock.monotonicMs() - this.#failedMs < durationMs;
  }

  isFailing(item: string, owner: string = item): boolean {
    return this.#items.has(item) || this.#owners.has(owner);
  }

  /** Returns 0 if the item may be tried now. Without an item, returns the wait of an item that has not failed. */
  getWaitMs(item?: string, owner?: string): number {
    const { healthy, failing } = this.#pauses;
    const untilMs =
      item !== undefined && this.isFailing(item, owner)
        ? Math.max(failing.untilMs, (this.#items.get(item) ?? NO_BACKOFF).untilMs)
        : healthy.untilMs;
    return Math.max(
      0,
      Math.ceil(Math.max(untilMs, this.#requestedUntilMs) - this.#clock.monotonicMs()),
    );
  }

  /** Pass an `owner` if one user can have many items, so that one user's failures never look like an outage. */
  begin(item: string, owner: string = item): EndCall {
    const pauses = this.#pauses;
    const lane = this.isFailing(item, owner) ? 'failing' : 'healthy';
    // Concurrent calls start from the same values, so their failures count once.
    const [{ failures }, previous, successes] = [
      pauses[lane],
      this.#items.get(item),
      this.#successes,
    ];
    if (failures > 0) this.#pause(lane, { failures, untilMs: this.#clock.monotonicMs() + WAIT_MS });
    return (outcome, retryAfterMs = 0) => {
      if (outcome === 'ok' || outcome === 'item') {
        pauses.healthy = pauses.failing = NO_BACKOFF;
        if (this.#owners.size > 0) this.#owners.clear();
      }
      if (outcome === 'ok') {
        this.#successes++;
        this.#items.delete(item);
        return false;
      }
      this.#failedMs = this.#clock.monotonicMs();
      const backoff = this.#backOff(previous?.failures ?? 0, retryAfterMs);
      this.#items.set(item, { ...backoff, successes: this.#successes });
      if (outcome === 'item') return true;
      const hasWorkedMeanwhile = this.#successes > successes;
      if (lane === 'healthy' && !hasWorkedMeanwhile) this.#owners.add(owner);
      // A presumed outage may be a run of bad items, so its pause does not grow.
      if (outcome === 'outage' || this.#owners.size >= OUTAGE_OWNERS) {
        const pause = this.#backOff(outcome === 'outage' ? failures : 0, retryAfterMs);
        this.#pause(lane, pause);
        this.#pause('failing', pause);
        if (lane === 'healthy')
          this.#requestedUntilMs = Math.max(this.#requestedUntilMs, this.#failedMs + retryAfterMs);
      }
      return previous !== undefined && this.#successes > previous.successes;
    };
  }

  #pause(lane: 'healthy' | 'failing', pause: Backoff): void {
    if (pause.untilMs >= this.#pauses[lane].untilMs) this.#pauses[lane] = pause;
  }

  #backOff(failures: number, retryAfterMs: number): Backoff {
    const waitMs = Math.max(retryAfterMs, computeBackoffMs(failures, WAIT_MS, this.#waitMsMax));
    return { failures: failures + 1, untilMs: this.#clock.monotonicMs() + waitMs };
  }
}
