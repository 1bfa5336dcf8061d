/**
 * Shares the main thread between the backends' calls and everything else. A call starts when its application has work
 * budget, and then runs in short time slices.
 */
import { performance } from 'node:perf_hooks';
import { setImmediate, setTimeout as sleep } from 'node:timers/promises';
import type { ApplicationWork } from '../../api/admission/application-work.ts';
import type { ServerMethod } from '../../api/codecs/server-methods.ts';
import type { ApplicationId } from '../../core/application.ts';
import { ParleyError } from '../../core/errors.ts';
import { FairPool } from '../../core/fair-pool.ts';
import { runInWorkContext, type WorkContext } from '../system/work-context.ts';
import { BURST_MS } from '../../api/admission/work-budget.ts';
import { REAL_TIMERS } from '../system/real-time.ts';

/** Calls in progress spend the budget at up to this multiple of its rate. */
const PEAK_FACTOR = 2;
/** An older call no longer pauses, because its client waits for 30 seconds. */
const LATE_MS = 20_000;
/** The cost of a batch or a page is known only afterwards, so more calls in flight would escape the budget. */
const LISTS_AT_ONCE = 8;
const LIST_WAIT_MS_MAX = 10_000;

export class CallScheduler {
  readonly #work: ApplicationWork;
  /** The dispatcher limits the total. */
  readonly #lists = new FairPool({
    slots: Infinity,
    slotsPerOwner: LISTS_AT_ONCE,
    waitingMax: Infinity,
    timeout: { ms: LIST_WAIT_MS_MAX, timers: REAL_TIMERS },
    createFullError: () =>
      new ParleyError(
        'OVERLOADED',
        `the application has ${LISTS_AT_ONCE} calls of this method in flight: retry with fewer concurrent calls`,
        {},
        { retryAfterMs: 1000 },
      ),
  });
  /** The end of each application's pause, which its concurrent calls share. */
  readonly #resumeMs = new Map<ApplicationId, number>();

  constructor(work: ApplicationWork) {
    this.#work = work;
  }

  run<T>(application: ApplicationId, method: ServerMethod, call: () => Promise<T>): Promise<T> {
    const lateMs = performance.now() + LATE_MS;
    const start = async (): Promise<T> => {
      await this.#work.waitForApplication(application);
      return runInWorkContext(this.#createContext(application, lateMs), call);
    };
    const { name, output } = method.descriptor;
    const returnsList = output.fields.some((one) => one.fieldKind === 'list' && one.message);
    return returnsList && this.#work.isLimited(application)
      ? this.#lists.run(`${application} ${name}`, start)
      : start();
  }

  #createContext(application: ApplicationId, lateMs: number): WorkContext {
    const work = this.#work;
    const owner = `backend of ${application}`;
    if (!work.isLimited(application)) return { owner };
    const pacer = {
      spent: 0,
      capacity: BURST_MS * work.costPerMs,
      pause: (cost: number, shareMax: number) =>
        this.#pause(application, cost, (lateMs - performance.now()) * shareMax),
      checkDeadline: (marginMs = 0) =>
        performance.now() + marginMs < lateMs ? undefined : work.createError(application),
    };
    const charge = (cost: number): void => {
      pacer.spent += cost;
      work.chargeApplication(application, cost);
    };
    return { owner, charge, pacer };
  }

  async #pause(application: ApplicationId, cost: number, waitMsMax: number): Promise<void> {
    const nowMs = performance.now();
    const fromMs = Math.max(nowMs, this.#resumeMs.get(application) ?? 0);
    const resumeMs = Math.min(
      fromMs + cost / this.#work.costPerMs / PEAK_FACTOR,
      nowMs + waitMsMax,
    );
    if (resumeMs > fromMs) this.#resumeMs.set(application, resumeMs);
    await (resumeMs - nowMs < 1 ? setImmediate() : sleep(resumeMs - nowMs));
    if (this.#resumeMs.get(application) === resumeMs) this.#resumeMs.delete(application);
  }
}
