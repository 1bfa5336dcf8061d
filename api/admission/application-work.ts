/**
 * The work budgets of the named applications' backends. They are kept on the main thread, which every transport
 * reaches. An application has one budget for reads and one for everything else. They apply only while others use the node.
 * The built-in application belongs to the operator, and has
 * no budget.
 */
import { BUILT_IN, type ApplicationId } from '../../core/rules/application.ts';
import type { Clock, Timers } from '../../core/clock.ts';
import type { ConnectionLimits } from '../validation/limits.ts';
import { NodeActivity } from './node-activity.ts';
import { toReadAccount, WorkBudget } from './work-budget.ts';
import type { ParleyError } from '../../core/errors.ts';

interface ApplicationWorkOptions {
  /** The operator can change these while the node runs. */
  readonly limits: Pick<ConnectionLimits, 'rateLimits' | 'frameRate' | 'requestRate'> & {
    readonly applicationWorkRate: number;
  };
  readonly clock: Clock;
  readonly timers: Timers;
}

/** The budgets as a gateway thread sees them. */
export interface ApplicationWorkPort {
  /** Resolves once the application is out of debt. Rejects with RATE_LIMITED if that would take too long. */
  waitForApplication(application: ApplicationId, isRead?: boolean): Promise<void>;
  chargeApplication(
    application: ApplicationId,
    cost: number,
    isRead?: boolean,
  ): Promise<void> | undefined;
}

/** Lets a stream send several messages per turn, and keeps small calls from starving a large one. */
const TOLERATED_DEBT_MS = 20;

export class ApplicationWork implements ApplicationWorkPort {
  readonly activity: NodeActivity;
  readonly #limits: ApplicationWorkOptions['limits'];
  readonly #budget: WorkBudget;

  constructor({ limits, clock, timers }: ApplicationWorkOptions) {
    this.#limits = limits;
    this.activity = new NodeActivity(clock);
    this.#budget = new WorkBudget(limits, clock, timers).withRule({
      getCostPerSecond: () => limits.applicationWorkRate,
      // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- every account of this budget starts with an application
      isExempt: (account) => this.activity.isAlone(Number.parseInt(account, 10) as ApplicationId),
      message:
        "the application's work budget is used up: retry later, send fewer or smaller requests, or have the operator raise PARLEY_APPLICATION_WORK_RATE",
    });
  }

  get costPerMs(): number {
    return this.#limits.applicationWorkRate / 1000;
  }

  isLimited(application: ApplicationId): boolean {
    return application !== BUILT_IN && this.#limits.rateLimits !== 'off';
  }

  chargeApplication(application: ApplicationId, cost: number, isRead = false): undefined {
    this.activity.recordBackend(application);
    if (application !== BUILT_IN)
      this.#budget.charge(toApplicationAccount(application, isRead), cost);
  }

  waitForApplication(application: ApplicationId, isRead = false): Promise<void> {
    return this.#budget.waitForTurn(toApplicationAccount(application, isRead));
  }

  isInDebt(application: ApplicationId, isRead = false): boolean {
    return this.#budget.getDebtMs(toApplicationAccount(application, isRead)) > TOLERATED_DEBT_MS;
  }

  createError(application: ApplicationId, isRead = false): ParleyError {
    return this.#budget.createError(toApplicationAccount(application, isRead));
  }

  /** Calls `resume` once the application is out of debt, however long that takes. Returns a function that cancels. */
  enqueue(application: ApplicationId, resume: () => void, isRead = false): () => void {
    return this.#budget.enqueue(toApplicationAccount(application, isRead), resume);
  }
}

export function toApplicationAccount(application: ApplicationId, isRead: boolean): string {
  return isRead ? toReadAccount(String(application)) : String(application);
}
