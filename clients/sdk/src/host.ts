/**
 * The platform services that the SDK needs. They are injected so that tests can control time and randomness. Nothing
 * else in the SDK references window, document, process or Buffer.
 */
import { platformFetch } from '../../../core/portable/platform-fetch.ts';
export interface HostPort {
  /**
   * The device's wall clock, in ms. Used for display and, together with the monotonic clock, to measure how long a
   * message has been waiting. Never used for sorting.
   */
  nowMs(): number;
  /** Increases steadily, regardless of changes to the wall clock. */
  monotonicMs(): number;
  /** Calls `fn` once after `ms`. Returns a cancel function. */
  after(ms: number, fn: () => void): () => void;
  /** Returns a random number in [0, 1). */
  random(): number;
  randomBytes(count: number): Uint8Array;
  /**
   * `online`: the network is back. `offline`: the network was lost. `wake`: the user returned to the app, or the
   * machine woke from sleep. Returns an unsubscribe function.
   */
  onSignal(fn: (signal: HostSignal) => void): () => void;
  /** True if the page is not visible, so it does not need to be up to date. */
  isHidden?(): boolean;
  /**
   * Requests persistent storage, so that the platform keeps the data when the device runs low on space. Called on the
   * first send and the first decryption after each startup, so that the user is not prompted until there is data worth
   * keeping.
   */
  keepStorage?(): void;
  /** Used to check for an erasure after a session has ended. Without it, an erased account keeps its drafts, outbox and keys. */
  readonly fetch?: typeof fetch;
}

export type HostSignal = 'online' | 'offline' | 'wake';

/** The current time and a random value, passed to a state machine with each event. */
export interface EventContext {
  readonly nowMs: number;
  readonly monotonicMs: number;
  /** A random value for jitter, 0 <= x < 1. */
  readonly chance: number;
}

export function createEventContext(host: HostPort): EventContext {
  return { nowMs: host.nowMs(), monotonicMs: host.monotonicMs(), chance: host.random() };
}

interface SignalTarget {
  addEventListener?(type: string, fn: () => void): void;
  removeEventListener?(type: string, fn: () => void): void;
}

const SIGNALS: readonly (readonly [string, HostSignal])[] = [
  ['online', 'online'],
  ['offline', 'offline'],
  ['focus', 'wake'],
  ['pageshow', 'wake'],
];

interface Page extends SignalTarget {
  readonly visibilityState: string;
}

interface Platform extends SignalTarget {
  /** Absent in workers and Node. */
  readonly document?: Page;
  readonly navigator?: { readonly storage?: { persist?(): Promise<boolean> } };
}

/**
 * Phones drop a page's connections while it is hidden, and on many phones this event is the only sign that this may
 * have happened.
 */
function onVisible(fn: () => void): () => void {
  const page = (globalThis as Platform).document;
  const listener = (): void => {
    if (page?.visibilityState === 'visible') fn();
  };
  page?.addEventListener?.('visibilitychange', listener);
  return () => page?.removeEventListener?.('visibilitychange', listener);
}

/** Returns the host for the current platform (browser, worker or Node). */
export function platformHost(): HostPort {
  return {
    nowMs: () => Date.now(),
    monotonicMs: () => performance.now(),
    after(ms, fn) {
      const timer = setTimeout(fn, ms);
      return () => clearTimeout(timer);
    },
    fetch: platformFetch,
    random: () => Math.random(),
    randomBytes: (count) => crypto.getRandomValues(new Uint8Array(count)),
    onSignal(fn) {
      const target = globalThis as SignalTarget;
      const listeners = SIGNALS.map(([type, signal]) => [type, () => fn(signal)] as const);
      for (const [type, listener] of listeners) target.addEventListener?.(type, listener);
      const stop = onVisible(() => fn('wake'));
      return () => {
        stop();
        for (const [type, listener] of listeners) target.removeEventListener?.(type, listener);
      };
    },
    isHidden: () => (globalThis as Platform).document?.visibilityState === 'hidden',
    keepStorage() {
      const { navigator } = globalThis as Platform;
      // If the request is denied, the data is kept as long as there is space.
      navigator?.storage?.persist?.().catch(() => undefined);
    },
  };
}
