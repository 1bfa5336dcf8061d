/** Claims due items and records their outcomes. Every node runs a worker. */
import type { Timer } from '../../../core/clock.ts';
import { type ParleyError, toParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/observe.ts';
import type { WorkProbe } from '../../../platform/database/work-probe.ts';
import type { SendHint } from '../contract.ts';
import { isTemporary, type SenderDependencies, sendItem } from './item-sender.ts';
import { type Claim, IS_KEPT, type ScheduleTable } from './schedule-table.ts';

export interface WorkerDependencies extends SenderDependencies {
  readonly probe: WorkProbe;
  readonly sendHint: SendHint;
  readonly log: Logger;
}

const LOOPS_MAX = 8;
const RETRY_MS = 5_000;
/** A temporary error, such as an unavailable send hook, fails an item that is this late. */
const LATE_MS_MAX = 3_600_000;
/** After downtime, every item is late, so the error must also have lasted this long. */
const DELAY_MS_MIN = 60_000;
/** How long a proposal is assumed to be able to remain in flight. */
const IN_FLIGHT_MS = 600_000;
const NOTICE_RETRY_MS = 3_600_000;
const NOTICE_LATE_MS_MAX = 30 * 86_400_000;

export class ScheduleWorker {
  readonly #table: ScheduleTable;
  readonly #deps: WorkerDependencies;
  readonly #loops = new Set<Promise<void>>();
  #trigger: Timer | undefined;
  #cleanup: Timer | undefined;
  #isClaiming = false;
  #isClearing = false;

  constructor(table: ScheduleTable, deps: WorkerDependencies) {
    this.#table = table;
    this.#deps = deps;
  }

  start(): void {
    this.#trigger ??= this.#deps.probe.whenExists('scheduled_items where attempt_at <= now()')(() =>
      this.wake(),
    );
    this.#cleanup ??= this.#deps.probe.whenExists(`scheduled_items where ${IS_KEPT}`)(
      () => void this.#clearKept(),
    );
  }

  /** Each call adds a loop, so that one slow conversation does not delay the others. */
  wake(): void {
    if (this.#isClaiming || this.#loops.size >= LOOPS_MAX) return;
    const loop = this.#sendDueItems().finally(() => this.#loops.delete(loop));
    this.#loops.add(loop);
  }

  async stop(): Promise<void> {
    this.#trigger?.cancel();
    this.#cleanup?.cancel();
    this.#trigger = this.#cleanup = undefined;
    await Promise.all(this.#loops);
  }

  async #clearKept(): Promise<void> {
    if (this.#isClearing) return;
    this.#isClearing = true;
    // The probe fires again after a failure.
    await this.#table.clearKept().catch(() => undefined);
    this.#isClearing = false;
  }

  async #sendDueItems(): Promise<void> {
    while (this.#trigger !== undefined) {
      this.#isClaiming = true;
      // The probe fires again after a database outage or a lost race.
      const claim = await this.#table.claim().catch(() => undefined);
      this.#isClaiming = false;
      if (claim === undefined) return;
      await this.#send(claim).catch((thrown: unknown) =>
        this.#deps.log.warn('a scheduled item will be retried', {
          reason: toParleyError(thrown).reason,
        }),
      );
      this.#deps.sendHint({ userId: claim.userId, topic: 'schedule' });
    }
  }

  async #send(claim: Claim): Promise<void> {
    const rejection = await sendItem(claim, { ...this.#deps, table: this.#table });
    if (rejection === undefined) return this.#table.complete(claim);
    const nowMs = this.#deps.clock.nowMs();
    const { reason } = rejection;
    const delayTimeMs = (claim.failureReason === reason && claim.delayTimeMs) || nowMs;
    const delayMs = getRetryDelay(claim, rejection, { nowMs, delayTimeMs });
    if (delayMs === undefined) {
      if (claim.isNotice)
        this.#deps.log.warn('a user could not be notified of a failed scheduled message', {
          reason,
        });
      return this.#table.fail(claim, rejection);
    }
    // The node that lost this claim may have a proposal in flight. A new number would let both commit.
    const keepsClaim =
      !claim.isFirstAttempt &&
      reason !== 'OUT_OF_ORDER' &&
      Math.abs(nowMs - claim.clientSeq / 1000) < IN_FLIGHT_MS;
    return this.#table.postpone(claim, rejection, { delayMs, delayTimeMs, keepsClaim });
  }
}

/** Returns undefined if the item has failed. */
export function getRetryDelay(
  { dueTimeMs, isNotice, isFirstAttempt }: Pick<Claim, 'dueTimeMs' | 'isNotice' | 'isFirstAttempt'>,
  rejection: ParleyError,
  { nowMs, delayTimeMs }: { readonly nowMs: number; readonly delayTimeMs: number },
): number | undefined {
  const { reason, retryAfterMs, details } = rejection;
  const lateMs = nowMs - dueTimeMs;
  // Later items have passed the repeated number, so the item needs a new one.
  if (reason === 'OUT_OF_ORDER' && !isFirstAttempt) return 0;
  const delayMs = retryAfterMs ?? Number(details['retryAfterMs'] ?? RETRY_MS);
  if (isNotice && lateMs > NOTICE_LATE_MS_MAX) return undefined;
  if (isNotice) return isTemporary(rejection) ? delayMs : NOTICE_RETRY_MS;
  const hasTimedOut = lateMs > LATE_MS_MAX && nowMs - delayTimeMs > DELAY_MS_MIN;
  return reason === 'SLOW_MODE' || (isTemporary(rejection) && !hasTimedOut) ? delayMs : undefined;
}
