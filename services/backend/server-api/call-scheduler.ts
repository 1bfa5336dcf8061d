/**
 * Shares the main thread between the backends' calls and everything else. A call starts when its application has work
 * budget, and then runs in short time slices, with pauses while others use the node. A write that has started always
 * finishes.
 */
import { performance } from 'node:perf_hooks';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import {
  toApplicationAccount,
  type ApplicationWork,
} from '../../../api/admission/application-work.ts';
import type { ServerMethod } from '../../../api/codecs/server-methods.ts';
import { hasRule, METHOD_RULES } from '../../../api/methods/method-table.ts';
import type { ApplicationId } from '../../../core/rules/application.ts';
import { ParleyError, retryError } from '../../../core/errors.ts';
import { FairPool } from '../../../core/concurrency/fair-pool.ts';
import { runInWorkContext, type WorkContext } from '../../../platform/system/work-context.ts';
import { BURST_MS, computeTimeCost } from '../../../api/admission/work-budget.ts';
import { REAL_TIMERS } from '../../../platform/system/real-time.ts';

/** Calls in progress spend the budget at up to this multiple of its rate, unless the application is in debt. */
const PEAK_FACTOR = 2;
/** A call that would be late runs at up to this multiple of the peak rate. It never skips a pause, however many calls are late. */
const HURRY_FACTOR = 2;
/** One pause delays all of the application's long calls. Its work budget still pays the full cost. */
const PAUSE_MS_MAX = 1000;
/** Calls try to finish within this time, because their clients wait for 30 seconds. */
const LATE_MS = 20_000;
/** The cost of a batch or a page is known only afterwards, so more calls in flight would escape the budget. */
const LISTS_AT_ONCE = 8;
const START_COST = 256 * 1024;
const LIST_WAIT_MS_MAX = 10_000;

/** Selects one of an application's two work budgets. */
export interface Payer {
  readonly application: ApplicationId;
  readonly isRead: boolean;
}

/** Such a call can be abandoned at any point. */
export function isReadOnly({ descriptor }: ServerMethod): boolean {
  const name = `Server.${descriptor.name}`;
  return hasRule(name) && METHOD_RULES[name].isRead;
}

export class CallScheduler {
  readonly #work: ApplicationWork;
  /** The dispatcher limits the total. */
  readonly #lists = new FairPool({
    slots: Infinity,
    slotsPerOwner: LISTS_AT_ONCE,
    waitingMax: Infinity,
    timeout: { ms: LIST_WAIT_MS_MAX, timers: REAL_TIMERS },
    createFullError: () =>
      retryError(
        'OVERLOADED',
        `the application has ${LISTS_AT_ONCE} calls of this method in flight: retry with fewer concurrent calls`,
      ),
  });
  readonly #pauses = new FairPool({
    slots: Infinity,
    slotsPerOwner: 1,
    waitingMax: Infinity,
    createFullError: () => new ParleyError('OVERLOADED', 'too many calls are in flight'),
  });

  constructor(work: ApplicationWork) {
    this.#work = work;
  }

  run<T>(application: ApplicationId, method: ServerMethod, call: () => Promise<T>): Promise<T> {
    const lateMs = performance.now() + LATE_MS;
    const payer = { application, isRead: isReadOnly(method) };
    const start = async (): Promise<T> => {
      await this.#work.waitForApplication(application, payer.isRead);
      return runInWorkContext(this.#createContext(payer, lateMs), call);
    };
    const { name, output } = method.descriptor;
    const returnsList = output.fields.some((one) => one.fieldKind === 'list' && one.message);
    return returnsList && this.#work.isLimited(application)
      ? this.#lists.run(`${application} ${name}`, async () => {
          // Calls that start together would run their first slices without a pause between them.
          if (this.#pauses.isRunning(toApplicationAccount(application, payer.isRead)))
            await this.#pause(payer, START_COST, 0);
          return start();
        })
      : start();
  }

  #createContext(payer: Payer, lateMs: number): WorkContext {
    const { application, isRead } = payer;
    const work = this.#work;
    const owner = `backend of ${application}`;
    const isAlone = (): boolean => work.activity.isAlone(application);
    if (!work.isLimited(application)) return { owner, isAlone };
    const checkDeadline = (marginMs = 0): ParleyError | undefined =>
      performance.now() + marginMs < lateMs || isAlone()
        ? undefined
        : work.createError(application, isRead);
    const pacer = {
      spent: 0,
      capacity: BURST_MS * work.costPerMs,
      checkDeadline,
      pauseInFull: (cost: number) => this.#pause(payer, cost, Infinity),
      pause: async (cost: number, shareMax: number) => {
        const lateError = isRead ? checkDeadline() : undefined;
        if (lateError !== undefined) throw lateError;
        await this.#pause(payer, cost, (lateMs - performance.now()) * shareMax);
      },
    };
    const charge = (cost: number): void => {
      pacer.spent += cost;
      work.chargeApplication(application, cost, isRead);
    };
    const chargeQuery = (costUs: number): void => charge(computeTimeCost(costUs / 1000));
    return { owner, isAlone, charge, chargeQuery, pacer };
  }

  /**
   * The pauses of one budget run one after another. Independent timers would expire together on a busy thread, and the
   * slices of all its calls would then run without a gap.
   */
  async #pause({ application, isRead }: Payer, cost: number, waitMsMax: number): Promise<void> {
    const fullMs = cost / this.#work.costPerMs / PEAK_FACTOR;
    const untilMs = performance.now() + waitMsMax;
    await this.#pauses.run(toApplicationAccount(application, isRead), async () => {
      // The slice that the previous pause released runs first.
      await setImmediate();
      if (this.#work.activity.isAlone(application)) return;
      const isAtBaseRate = waitMsMax === Infinity || this.#work.isInDebt(application, isRead);
      const pauseMs = isAtBaseRate
        ? fullMs * PEAK_FACTOR
        : Math.max(fullMs / HURRY_FACTOR, Math.min(fullMs, untilMs - performance.now()));
      await sleep(Math.min(pauseMs, PAUSE_MS_MAX));
    });
  }
}
