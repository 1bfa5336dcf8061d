/**
 * Only one tab or process at a time owns an account's data in a browser profile. The owner holds a named lock, which
 * the most recently opened tab steals. The previous owner is notified and queues for the lock, so it regains ownership
 * when the new owner exits. The lock is only advisory: the fence in the `own` database decides which writes are
 * accepted.
 */
export interface Lease {
  /** Resolves when another tab steals the lock. Never resolves after `release`. */
  readonly lost: Promise<void>;
  release(): void;
}

export interface LockPort {
  /** Steals the lock from its holder. */
  take(name: string): Promise<Lease>;
  /** Resolves to undefined if another tab holds the lock. Without this method, the `tabs` option has no effect. */
  tryTake?(name: string): Promise<Lease | undefined>;
  /**
   * Resolves once no other tab holds the lock, without stealing it. Rejects if `signal` aborts. Without this method, a
   * passive client waits for `takeOver`.
   */
  wait?(name: string, signal: AbortSignal): Promise<Lease>;
}
