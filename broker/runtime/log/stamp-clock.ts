/**
 * The leader's clock for entry timestamps. It follows the wall clock, but waits a minute before accepting a jump
 * relative to the monotonic clock. Timestamps are therefore correct one minute after a machine wakes from sleep, and a
 * clock that is accidentally set 31 days ahead and corrected within that minute has no effect on the log.
 *
 * If the clock moves back by a few seconds, timestamps stop advancing until it catches up. If a clock that was far
 * ahead is corrected, timestamps move back once it has stayed correct for a minute. In a cluster, other nodes can
 * confirm that this clock is correct. In that case the change takes effect immediately, and timestamps from a leader
 * whose clock is ahead are ignored. Limitation: when a single node restarts, it reads the highest timestamps from the log
 * again and has to wait another minute.
 */
import { CLOCK_CORRECTION_MS_MIN, type Clock } from '../../../core/clock.ts';

const CLOCK_JUMP_MS = 500;
export const CLOCK_CONFIRM_MS = 60_000;
/** How long a confirmation from other nodes remains valid. Also used as the tolerance for small amounts of clock skew. */
const AGREED_MS = 5000;

export class StampClock {
  readonly #clock: Clock;
  readonly #onRewind: (byMs: number) => void;
  /** The offset between the wall clock and the monotonic clock that is currently used to compute timestamps. */
  #offset: number;
  /** A new offset that has not been accepted yet, and the monotonic time at which it was first observed. */
  #candidate: { readonly offset: number; readonly sinceMs: number } | undefined;
  #last = 0;
  #aheadMs = 0;
  /** The monotonic time at which timestamps were first found to be far ahead of the wall clock. */
  #aheadSinceMs: number | undefined;
  /** Timestamps up to this value came from a clock that has since been corrected, so `observe` ignores them. */
  #invalidUntilMs = 0;
  /** Any timestamp above this value must have come from an incorrect clock. */
  #highestMs = Infinity;

  /** `fell` is called when timestamps move back after a clock correction. */
  constructor(clock: Clock, fell: (byMs: number) => void) {
    this.#clock = clock;
    this.#onRewind = fell;
    this.#offset = clock.nowMs() - clock.monotonicMs();
  }

  /** The highest timestamp issued or seen since timestamps last moved back. */
  get last(): number {
    return this.#last;
  }

  /** How far the last timestamp is ahead of the clock. Timestamps do not advance until the clock catches up. */
  get aheadMs(): number {
    return this.#aheadMs;
  }

  /** False while a wall clock jump is still unconfirmed. Time-based trimming must not run during that period. */
  get isConfirmed(): boolean {
    return this.#candidate === undefined;
  }

  /** Records the timestamp of a log entry. Later timestamps will not be lower, unless a clock correction moves them back. */
  observe(timeMs: number): void {
    if (timeMs > this.#last && timeMs > this.#invalidUntilMs && timeMs <= this.#highestMs)
      this.#last = timeMs;
  }

  /** Records whether a majority of nodes agree with this node's time. Call this about once per second. */
  setAgreement(isAgreed: boolean): void {
    this.#highestMs = Infinity;
    if (!isAgreed) return;
    const wallMs = this.#clock.nowMs();
    this.#highestMs = wallMs + AGREED_MS;
    this.#offset = wallMs - this.#clock.monotonicMs();
    this.#candidate = undefined;
    if (this.#last - wallMs > CLOCK_JUMP_MS) this.#rewindTo(wallMs);
  }

  /** Returns the timestamp for all commands proposed in this event loop iteration. */
  now(): number {
    const monotonic = this.#clock.monotonicMs();
    const wallMs = this.#clock.nowMs();
    this.#trackOffset(wallMs - monotonic, monotonic);
    if (this.#last - wallMs <= CLOCK_CORRECTION_MS_MIN) this.#aheadSinceMs = undefined;
    else this.#aheadSinceMs ??= monotonic;
    const clockMs = Math.floor(monotonic + this.#offset);
    if (clockMs > this.#last) this.#last = clockMs;
    else if (this.#aheadSinceMs !== undefined)
      this.#rewindIfDue(clockMs, monotonic - this.#aheadSinceMs);
    this.#aheadMs = this.#last - clockMs;
    return this.#last;
  }

  /** Moves timestamps back if the wall clock has been behind them for a minute. */
  #rewindIfDue(clockMs: number, sinceMs: number): void {
    const byMs = this.#last - clockMs;
    if (sinceMs < CLOCK_CONFIRM_MS || byMs <= CLOCK_CORRECTION_MS_MIN) return;
    this.#rewindTo(clockMs);
    this.#onRewind(byMs);
  }

  #rewindTo(clockMs: number): void {
    this.#invalidUntilMs = this.#last;
    this.#last = clockMs;
    this.#aheadSinceMs = undefined;
  }

  #trackOffset(offset: number, monotonic: number): void {
    if (Math.abs(offset - this.#offset) <= CLOCK_JUMP_MS) {
      this.#offset = offset;
      this.#candidate = undefined;
      return;
    }
    const candidate = this.#candidate;
    if (candidate === undefined || Math.abs(offset - candidate.offset) > CLOCK_JUMP_MS) {
      this.#candidate = { offset, sinceMs: monotonic };
      return;
    }
    if (monotonic - candidate.sinceMs < CLOCK_CONFIRM_MS) return;
    this.#offset = offset;
    this.#candidate = undefined;
  }
}
