/**
 * Identifies the owner of the work that is running on the main thread, so that a pool can share itself fairly without
 * a parameter in every call between the request and the pool.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { ParleyError } from '../../core/errors.ts';

export interface WorkContext {
  readonly owner: string;
  /** Charges the owner's work budget. Costs are expressed in bytes of request text. */
  charge?(cost: number): void;
  /** Charges the owner for a store's estimated time. */
  chargeQuery?(costUs: number): void;
  /** Returns true while nobody else uses the node. */
  readonly isAlone?: () => boolean;
  /** Set if the owner has a work budget. */
  readonly pacer?: Pacer;
}

/** Spreads the work of one call over time. */
export interface Pacer {
  /** The cost that the call has been charged so far. */
  readonly spent: number;
  /** The cost that a full budget covers. */
  readonly capacity: number;
  /** Waits until the budget's own rate has paid for this cost, regardless of the deadline. */
  pauseInFull(cost: number): Promise<void>;
  /**
   * Waits after work of this cost. The wait is shortened if it exceeds this share of the time until the call's deadline.
   * Rejects with RATE_LIMITED if a read-only call has passed its deadline.
   */
  pause(cost: number, shareMax: number): Promise<void>;
  /** Returns RATE_LIMITED once the deadline is less than `marginMs` away, unless the owner is alone. */
  checkDeadline(marginMs?: number): ParleyError | undefined;
}

/** Background work and the operators' calls. */
const SERVER: WorkContext = { owner: '' };
const storage = new AsyncLocalStorage<{ context: WorkContext }>();

export function getWorkContext(): WorkContext {
  return storage.getStore()?.context ?? SERVER;
}

export async function runInWorkContext<T>(
  context: WorkContext,
  work: () => T | Promise<T>,
): Promise<T> {
  const store = { context };
  try {
    return await storage.run(store, work);
  } finally {
    // Timers and connections that the work created keep the store, but they now belong to the server.
    store.context = SERVER;
  }
}
