/** Claims due items and records their outcomes. Every node runs a worker. */
import type { Timers } from '../../../core/clock.ts';
import { ParleyError, toParleyError } from '../../../core/errors.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { WorkProbe } from '../../../platform/database/work-probe.ts';
import { Job } from '../../../platform/jobs/job.ts';
import { QueueJob } from '../../../platform/jobs/queue-job.ts';
import type { SendHint } from '../contract.ts';
import { isTemporary, type SenderDependencies, sendItem } from './item-sender.ts';
import { type Claim, IS_DUE, LEASE_MS, type ScheduleTable } from './schedule-table.ts';
import { IS_KEPT } from './item-states.ts';
import { SCHEDULE_JOB } from './contract.ts';

export interface WorkerDependencies extends SenderDependencies {
  readonly probe: WorkProbe;
  readonly sendHint: SendHint;
  readonly timers: Timers;
  readonly log: Logger;
}

/** One slow conversation does not delay the others. */
const CONCURRENCY = 8;
const RETRY_MS = 5_000;
/** A temporary error, such as an unavailable send hook, fails an item that is this late. */
const LATE_MS_MAX = 3_600_000;
/** After downtime, every item is late, so the error must also have lasted this long. */
const DELAY_MS_MIN = 60_000;
/** How long a proposal is assumed to be able to remain in flight. */
const IN_FLIGHT_MS = 600_000;
const NOTICE_RETRY_MS = 3_600_000;
const NOTICE_LATE_MS_MAX = 30 * 86_400_000;

/** Returns the job that sends items, and the job that clears the content which was kept for a backup. */
export function createScheduleJobs(
  table: ScheduleTable,
  deps: WorkerDependencies,
): readonly [Job, Job] {
  const { probe, clock, timers, log } = deps;
  const shared = { ...SCHEDULE_JOB, clock, timers, log };
  const whenDue = probe.whenExists(`scheduled_items d where ${IS_DUE}`);
  const whenKept = probe.whenExists(`scheduled_items where ${IS_KEPT}`);
  return [
    new QueueJob({
      ...shared,
      firstWait: whenDue,
      whenDue,
      concurrency: CONCURRENCY,
      stepMsMax: LEASE_MS,
      getQueue: () => table.queue,
      work: (claim) =>
        sendAndRecord(claim, table, deps).finally(() =>
          deps.sendHint({ userId: claim.userId, topic: 'schedule' }),
        ),
    }),
    new Job({ ...shared, firstWait: whenKept, run: () => table.clearKept().then(() => whenKept) }),
  ];
}

async function sendAndRecord(
  claim: Claim,
  table: ScheduleTable,
  deps: WorkerDependencies,
): Promise<void> {
  const rejection = await sendItem(claim, { ...deps, table }).catch((thrown: unknown) => {
    // The error is logged, and the text of a rejection can quote the message.
    const { reason } = toParleyError(thrown);
    throw new ParleyError(reason, `the send failed with ${reason}`);
  });
  if (rejection === undefined) return table.complete(claim);
  const nowMs = deps.clock.nowMs();
  const { reason } = rejection;
  const delayTimeMs = (claim.failureReason === reason && claim.delayTimeMs) || nowMs;
  const delayMs = getRetryDelay(claim, rejection, { nowMs, delayTimeMs });
  if (delayMs === undefined) {
    if (claim.isNotice)
      deps.log.warn('a user could not be notified of a failed scheduled message', {
        reason,
      });
    return table.fail(claim, rejection);
  }
  // The node that lost this claim may have a proposal in flight. A new number would let both commit.
  const keepsClaim =
    !claim.isFirstAttempt &&
    reason !== 'OUT_OF_ORDER' &&
    Math.abs(nowMs - claim.clientSeq / 1000) < IN_FLIGHT_MS;
  return table.postpone(claim, rejection, { delayMs, delayTimeMs, keepsClaim });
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
