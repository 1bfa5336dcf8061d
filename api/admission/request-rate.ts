/**
 * Limits requests per minute for each user, or for each IP address if the user is not known yet. A caller's window
 * starts with its first request. With shared counters, a single limit applies across all nodes without adding latency:
 * each node counts locally, and notifies the other nodes each time a caller uses up a fixed fraction of the limit.
 */
import { ParleyError } from '../../core/errors.ts';
import type { SharedTable } from '../../core/collections/shared-table.ts';
import type { CountedWindow, SharedCountSync } from './shared-count-sync.ts';

interface RateDecision {
  readonly isGranted: boolean;
  readonly remaining: number;
  /** The time until the window ends. */
  readonly resetMs: number;
}

interface RateOptions {
  /** Identifies this limit in the shared counters. */
  readonly name: string;
  /** Called on every request. Infinity disables counting and limiting. */
  readonly perMinute: () => number;
  /** If absent, the limit applies to this node only. */
  readonly telling?: SharedCountSync | undefined;
  /** The windows of all gateway threads on this node. Absent if there is only one thread. */
  readonly windows?: SharedTable | undefined;
}

export const WINDOW_MS = 60_000;
/**
 * The maximum number of callers in each generation (young and old). If more callers arrive within a window, the oldest
 * counts are reset.
 */
const CALLERS_MAX = 50_000;
/**
 * A caller's count is reported to other nodes each time it grows by 1/20 of the limit. Human users stay below that, so
 * they never touch the shared counters. Each gateway thread can exceed the limit by at most 1/20.
 */
const PARTS = 20;
const UNLIMITED: RateDecision = { isGranted: true, remaining: Infinity, resetMs: 0 };

/** Throws RATE_LIMITED. */
export function requireGranted({ isGranted, resetMs }: RateDecision): void {
  if (isGranted) return;
  const retryAfterMs = Math.ceil(resetMs);
  throw new ParleyError('RATE_LIMITED', 'too many requests per minute', {}, { retryAfterMs });
}

/** Reads and typing updates have their own counts, so that neither can lock out a message. */
export function toCounterKey(
  account: string,
  { name, isRead }: { readonly name?: string | undefined; readonly isRead?: boolean },
): string {
  if (isRead === true) return `reads ${account}`;
  return name === 'Messages.SendTyping' ? `typing ${account}` : account;
}

function addCount(window: CountedWindow, count: number, quota: number): boolean {
  if (window.count >= quota) return false;
  window.count += count;
  return true;
}

function addSharedCount(
  windows: SharedTable,
  window: CountedWindow,
  { count, quota, nowMs }: { count: number; quota: number; nowMs: number },
): boolean {
  return windows.update(window.name, (row) => {
    // This thread's count is the higher one if it includes other nodes, or if the row was evicted.
    if (row.timeMs > nowMs && row.value > window.count) {
      window.count = row.value;
      window.endsMs = row.timeMs;
    }
    const isGranted = addCount(window, count, quota);
    row.value = window.count;
    row.timeMs = window.endsMs;
    return isGranted;
  });
}

export class RateLimiter {
  readonly #perMinute: () => number;
  readonly #name: string;
  readonly #countSync: SharedCountSync | undefined;
  readonly #windows: SharedTable | undefined;
  /**
   * The windows are split into two generations by age, so that the oldest can be dropped all at once. With a single
   * Map, each removal of the first entry would have to scan past all previously removed entries (measured at 90 µs per
   * caller).
   */
  #young = new Map<string, CountedWindow>();
  #youngSinceMs = -Infinity;
  #old: ReadonlyMap<string, CountedWindow> = new Map();

  constructor({ name, perMinute, telling: countSync, windows }: RateOptions) {
    this.#windows = windows;
    this.#perMinute = perMinute;
    this.#name = name;
    this.#countSync = countSync;
  }

  get quota(): number {
    return this.#perMinute();
  }

  /** A batch is allowed as long as the limit has not been reached yet, even if it pushes the count over the limit. */
  take(caller: string, nowMs: number, count: number = 1, quota: number = this.quota): RateDecision {
    if (quota === Infinity) return UNLIMITED;
    const window = this.#getWindow(caller, nowMs);
    const isGranted =
      this.#windows === undefined
        ? addCount(window, count, quota)
        : addSharedCount(this.#windows, window, { count, quota, nowMs });
    if (isGranted) {
      window.untold += count;
      if (window.untold >= Math.ceil(quota / PARTS)) this.#countSync?.enqueue(window);
    }
    return {
      isGranted,
      // Other nodes may have allowed additional requests.
      remaining: Math.max(0, quota - window.count),
      // Without rounding, floating-point error could make this slightly longer than a minute.
      resetMs: Math.round(window.endsMs - nowMs),
    };
  }

  #getWindow(caller: string, nowMs: number): CountedWindow {
    const known = this.#young.get(caller) ?? this.#old.get(caller);
    if (known !== undefined && nowMs < known.endsMs) return known;
    this.#rotate(nowMs);
    const name = `${this.#name} ${caller}`;
    const window = { name, endsMs: nowMs + WINDOW_MS, count: 0, untold: 0 };
    this.#young.set(caller, window);
    return window;
  }

  /** Drops the old generation once all its windows have expired, or when the young generation is full. */
  #rotate(nowMs: number): void {
    if (this.#young.size < CALLERS_MAX && nowMs - this.#youngSinceMs < WINDOW_MS) return;
    this.#old = this.#young;
    this.#young = new Map();
    this.#youngSinceMs = nowMs;
  }
}
