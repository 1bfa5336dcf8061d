/**
 * Shares a gateway's thread fairly between accounts. Request counts cannot do that, because one request can cost a
 * thousand times as much as another. Work is charged after it is done. While an account is in debt, its further input
 * waits, so a heavy client slows down instead of failing. Costs are expressed in bytes of request text. The cost of a
 * read depends on what others have written, so reads have a budget of their own, and never delay a write.
 */
import { BoundedMap } from '../../core/collections/bounded-map.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import { retryError, type ParleyError } from '../../core/errors.ts';
import type { SharedTable } from '../../core/collections/shared-table.ts';
import { KIB, MIB } from '../../core/units.ts';
import type { ConnectionLimits } from '../validation/limits.ts';

type Limits = Pick<ConnectionLimits, 'rateLimits' | 'frameRate' | 'requestRate'>;

interface BudgetRule {
  readonly getCostPerSecond: () => number;
  /** While this is true, the account's work is free and its debt is not enforced. */
  readonly isExempt: (account: string) => boolean;
  /** The message of RATE_LIMITED. */
  readonly message: string;
}

const COST_PER_SECOND = 512 * KIB;
/** An idle account saves up this many seconds of budget. */
export const BURST_MS: number = ((16 * MIB) / COST_PER_SECOND) * 1000;
/** Spending all savings at once would stall the thread for a second, so expensive work runs at this multiple of the rate. */
const PEAK_FACTOR = 4;
const PEAK_BURST_MS = 125;
const PEAK_DELAY_MS_MAX = 1000;
/** The frame and request rates already pace work below this cost. */
export const PACED_COST_MIN: number = 16 * KIB;
/** The budget grows in proportion when the operator raises either setting above these values. */
const BASE_RATES = { frameRate: 200, requestRate: 600 };
const FRAME_COST = KIB;
const ELEMENT_COST = 128;
const RESPONSE_BYTE_COST = 1 / 4;
/** Converting a stored page to JSON decodes it. Unlike a request, a page needs no validation. */
const RESPONSE_ELEMENT_COST = 16;
/** With the default limits, one budget pays for a sixteenth of a thread. */
const COST_PER_MS = 8 * KIB;
/**
 * Unauthenticated input below this cost is free, so that many clients behind one address can reconnect at once. A hello
 * with the most cursors costs about half as much.
 */
const ANONYMOUS_FREE_COST = 64 * KIB;
/** Unauthenticated input below this size never waits, even if its address is in debt. */
export const ANONYMOUS_SMALL_BYTES: number = 16 * KIB;
/** An account recovers within this time after it stops. */
const DEBT_MS_MAX = 60_000;
const ACCOUNTS_MAX = 200_000;
const WAITING_REQUESTS_MAX = 256;
const REQUEST_WAIT_MS_MAX = 10_000;
/** An account that saves up this much while its input waits is limited by the timer, not by its budget. */
const CATCH_UP_SAVED_MS = 1000;
const CATCH_UP_WAITERS_MAX = 64;

export function computeRequestCost(bytes: number, elements: number, frames: number = 0): number {
  return Math.max(bytes, elements * ELEMENT_COST, frames * FRAME_COST);
}

export function computeResponseCost(bytes: number, elements: number): number {
  return bytes * RESPONSE_BYTE_COST + elements * RESPONSE_ELEMENT_COST;
}

/** Returns the cost of time on a gateway's or a store's thread. */
export function computeTimeCost(timeMs: number): number {
  return timeMs * COST_PER_MS;
}

/** Returns the account that pays for the reads of `account`. */
export function toReadAccount(account: string): string {
  return `${account} reads`;
}

/** Returns the time at which the debt is paid off. */
function addDebt(paidMs: number, costMs: number, nowMs: number): number {
  return Math.min(Math.max(paidMs, nowMs - BURST_MS) + costMs, nowMs + DEBT_MS_MAX);
}

function addSharedDebt(debts: SharedTable, account: string, costMs: number, nowMs: number): number {
  return debts.update(account, (row) => (row.timeMs = addDebt(row.timeMs, costMs, nowMs)));
}

/** An account is a user ID, or `@` and an address before authentication. */
export class WorkBudget {
  readonly #limits: Limits;
  readonly #clock: Clock;
  readonly #timers: Timers;
  /** The time at which each account's debt is paid off, and the same at the peak rate. */
  readonly #accounts = new BoundedMap<string, { paidMs: number; pacedMs: number }>(ACCOUNTS_MAX);
  /** Has an entry for each account that is in debt or has input waiting. */
  readonly #queues = new Map<string, Set<() => void>>();
  /** The debts on all of the node's gateway threads. A thread learns an account's total whenever it charges the account. */
  readonly #nodeDebts: SharedTable | undefined;
  #rule: BudgetRule | undefined;

  constructor(limits: Limits, clock: Clock, timers: Timers, nodeDebts?: SharedTable) {
    this.#nodeDebts = nodeDebts;
    this.#limits = limits;
    this.#clock = clock;
    this.#timers = timers;
  }

  /** Replaces the rate that applies to users. */
  withRule(rule: BudgetRule): this {
    this.#rule = rule;
    return this;
  }

  charge(account: string, cost: number, nowMs: number = this.#clock.monotonicMs()): void {
    const { rateLimits, frameRate, requestRate } = this.#limits;
    if (rateLimits === 'off' || (cost < ANONYMOUS_FREE_COST && account.startsWith('@'))) return;
    if (this.#rule?.isExempt(account) === true) return;
    const costPerSecond =
      this.#rule?.getCostPerSecond() ??
      COST_PER_SECOND *
        Math.max(1, frameRate / BASE_RATES.frameRate, requestRate / BASE_RATES.requestRate);
    let state = this.#accounts.get(account);
    if (state === undefined)
      this.#accounts.set(account, (state = { paidMs: -Infinity, pacedMs: -Infinity }));
    const costMs = (cost * 1000) / costPerSecond;
    state.paidMs =
      this.#nodeDebts === undefined
        ? addDebt(state.paidMs, costMs, nowMs)
        : addSharedDebt(this.#nodeDebts, account, costMs, nowMs);
    if (cost >= PACED_COST_MIN) {
      const pacedMs = Math.max(state.pacedMs, nowMs - PEAK_BURST_MS) + costMs / PEAK_FACTOR;
      state.pacedMs = Math.min(pacedMs, nowMs + PEAK_DELAY_MS_MAX);
    }
    if (Math.max(state.paidMs, state.pacedMs) <= nowMs || this.#queues.has(account)) return;
    const queue = new Set<() => void>();
    this.#queues.set(account, queue);
    this.#scheduleTurn(account, queue);
  }

  isThrottled(account: string): boolean {
    return this.#queues.size > 0 && this.#queues.has(account);
  }

  /** Calls `resume` on its turn, which is immediately unless the account is throttled. Returns a function that cancels. */
  enqueue(account: string, resume: () => void): () => void {
    const queue = this.#queues.get(account);
    if (queue === undefined) resume();
    else queue.add(resume);
    return () => void queue?.delete(resume);
  }

  /** Delays a request whose body has not been read. Rejects with RATE_LIMITED if the delay would be too long. */
  async waitForTurn(account: string): Promise<void> {
    const queue = this.#queues.get(account);
    if (queue === undefined) return;
    if (queue.size >= WAITING_REQUESTS_MAX || this.getDebtMs(account) > REQUEST_WAIT_MS_MAX)
      throw this.createError(account);
    await new Promise<void>((resolve, reject) => {
      const deadline = this.#timers.after(REQUEST_WAIT_MS_MAX, () => {
        cancel();
        reject(this.createError(account));
      });
      const cancel = this.enqueue(account, () => resolve(deadline.cancel()));
    });
  }

  /**
   * Returns the error for a page that was requested before the account fell deep into debt. The cost of a page is known
   * only afterwards, so pipelined requests would otherwise escape the budget.
   */
  checkPage(account: string): ParleyError | undefined {
    const isOverdrawn = this.isThrottled(account) && this.getDebtMs(account) > REQUEST_WAIT_MS_MAX;
    return isOverdrawn ? this.createError(account) : undefined;
  }

  /** Resumes one waiter per timer, so that other accounts run in between, or several if the budget is going unused. */
  #scheduleTurn(account: string, queue: Set<() => void>): void {
    // A long debt is rechecked every second, because the limits can stop applying.
    this.#timers.after(Math.min(1000, Math.max(1, this.getDebtMs(account))), () => {
      for (let i = 0; i < CATCH_UP_WAITERS_MAX && this.getDebtMs(account) <= 0; i++) {
        const [resume] = queue;
        if (resume === undefined) return void this.#queues.delete(account);
        queue.delete(resume);
        resume();
        if (this.getDebtMs(account) > -CATCH_UP_SAVED_MS) break;
      }
      this.#scheduleTurn(account, queue);
    });
  }

  getDebtMs(account: string): number {
    const state = this.#accounts.get(account);
    if (state === undefined || this.#limits.rateLimits === 'off') return -BURST_MS;
    if (this.#rule?.isExempt(account) === true) return -BURST_MS;
    return Math.ceil(Math.max(state.paidMs, state.pacedMs) - this.#clock.monotonicMs());
  }

  createError(account: string): ParleyError {
    return retryError(
      'RATE_LIMITED',
      this.#rule?.message ?? 'the work budget is used up: send fewer or smaller requests',
      Math.max(1000, this.getDebtMs(account)),
    );
  }
}
