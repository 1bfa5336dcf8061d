/** Notifies admins, in batches, about waiting sign-ups, open reports, lasting SSO locks, suspended tokens and webhooks, and full storage. */
import type { Clock, Timers } from '../../../core/clock.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import { DAY, MINUTE } from '../../../core/units.ts';
import type { Database, Statement } from '../../../platform/database/database.ts';
import {
  readEnum,
  readNumber,
  readOptionalTime,
  readText,
  readTime,
  readUserId,
} from '../../../platform/database/rows.ts';
import { Job } from '../../../platform/jobs/job.ts';
import { runEach } from '../../../platform/jobs/run-each.ts';
import { LOCKED_LINKS } from '../../accounts/identity/users/account-state.ts';
import { listLosses } from '../../backend/events/event-losses.ts';
import { queryWebhookSuspensions } from '../../backend/webhooks/webhook-creators.ts';
import { BOT_SUSPENSIONS } from '../../accounts/identity/bots/pg-bots.ts';
import { SUSPENSIONS } from '../../accounts/identity/service-tokens/pg-service-tokens.ts';
import { getReservedBytes } from '../../media/storage-limits.ts';
import type { StorageSpace } from '../../media/storage-space.ts';
import { ADMIN_NOTICES_JOB, type WorkspaceService } from '../contract.ts';
import type { AdminNotice, Topic } from './notice-message.ts';
import { OPEN_REPORTS } from '../../accounts/identity/reports/pg-reports.ts';
import { buildWaitingSignups } from '../../accounts/identity/sign-in/pg-signup-requests.ts';

interface AdminNoticesOptions {
  readonly database: Pick<Database, 'query'>;
  readonly clock: Clock;
  readonly measureStorage: () => Promise<readonly StorageSpace[]>;
  readonly send: (notice: AdminNotice) => Promise<void>;
}

interface Backlog {
  readonly topic: Topic;
  readonly count: number;
  /** When the newest item arrived. */
  readonly newestMs: number;
}

interface Pace {
  /** The shortest time between two notices about new items. */
  readonly batchMs: number;
  /** Unchanged work is repeated after this time. */
  readonly repeatMs: number;
}

/** Newer items wait, so that a late commit or another node's fast clock cannot hide an item behind `newest_at`. */
const SETTLE_MS = 10_000;
/** A sign-up expires well after the repeat. */
const WORK_PACE: Pace = { batchMs: 60 * MINUTE, repeatMs: 7 * DAY };
const LOSS_PACE: Pace = { ...WORK_PACE, batchMs: DAY };
const STORAGE_PACE: Pace = { ...WORK_PACE, repeatMs: DAY };
/** A lock can last for a whole leave of absence, and then needs no action. */
const LOCK_PACE: Pace = { batchMs: DAY, repeatMs: Infinity };
/** A user who is signed out on a Friday has time to sign in again. */
const LOCKED_MS_MIN = 3 * DAY;
/** A storage total needs a scan of the files' table. */
const STORAGE_CHECK_MS = 10 * MINUTE;
const LOSS_CHECK_MS = 10 * MINUTE;
const ADMINS_AT_ONCE = 1_000;

const WAITING: Statement = {
  name: 'admin_notices_waiting',
  text: `select 'signups' as topic, count(*), max(created_at) as newest_at from ${buildWaitingSignups('$1')}
      and created_at <= $1 having count(*) > 0
    union all select 'reports', count(*), max(created_at) from ${OPEN_REPORTS}
      and created_at <= $1 having count(*) > 0
    union all select 'locks', count(distinct p.user_id), max(locked_at) from ${LOCKED_LINKS}
      and locked_at <= $2 having count(*) > 0
    union all select 'bots', count(distinct user_id), max(suspended_at) from ${BOT_SUSPENSIONS}
      where suspended_at <= $1 having count(*) > 0
    union all select 'tokens', count(*), max(suspended_at) from ${SUSPENSIONS}
      where suspended_at <= $1 having count(*) > 0`,
  isRead: true,
};
const DUE: Statement = {
  name: 'admin_notices_due',
  text: `select u.user_id, n.sent_at, coalesce(email_language, '') as language
    from users u left join notification_settings using (user_id)
      left join admin_notices n on n.user_id = u.user_id and n.topic = $1
    where u.role = 'admin' and u.kind = 'person' and u.suspended_at is null
      and (n.sent_at is null or (n.newest_at < $2 and n.sent_at <= $3) or n.sent_at <= $4)
    limit ${ADMINS_AT_ONCE}`,
  isRead: true,
};
/** The row lock ensures that no write follows an erasure. */
const RECORD: Statement = {
  name: 'admin_notices_record',
  text: `insert into admin_notices (user_id, topic, sent_at, newest_at)
    select user_id, $2, $3, $4 from users where user_id = $1 and kind <> 'deleted' for share
    on conflict (user_id, topic) do update set sent_at = excluded.sent_at, newest_at = excluded.newest_at`,
};

export class AdminNotices {
  readonly #options: AdminNoticesOptions;

  constructor(options: AdminNoticesOptions) {
    this.#options = options;
  }

  /** Sends the notices that are due. A failure does not affect other admins or topics. */
  async sendBacklogs(): Promise<void> {
    const { database, clock } = this.#options;
    const settled = new Date(clock.nowMs() - SETTLE_MS);
    const rows = [
      ...(await database.query(WAITING, [settled, new Date(clock.nowMs() - LOCKED_MS_MIN)])),
      ...(await queryWebhookSuspensions(database, settled)),
    ];
    await runEach(rows, (row) => {
      const topic = readEnum(row, 'topic', [
        'reports',
        'signups',
        'locks',
        'tokens',
        'webhooks',
        'bots',
      ]);
      const [count, newestMs] = [readNumber(row, 'count'), readTime(row, 'newest_at')];
      return this.#notifyAdmins(
        { topic, count, newestMs },
        topic === 'locks' ? LOCK_PACE : WORK_PACE,
      );
    });
  }

  /** A notice repeats until an operator accepts the loss. */
  async sendEventLosses(): Promise<void> {
    const losses = await listLosses(this.#options.database);
    if (losses.length === 0) return;
    const newestMs = losses.reduce((newest, { foundMs }) => Math.max(newest, foundMs), 0);
    await this.#notifyAdmins({ topic: 'events', count: losses.length, newestMs }, LOSS_PACE);
  }

  /** Storage counts as full once it rejects some uploads. */
  async sendStorage(): Promise<void> {
    const full = (await this.#options.measureStorage()).filter(
      ({ leftBytes, bytesMax }) => leftBytes < getReservedBytes(bytesMax),
    );
    await runEach([...Map.groupBy(full, ({ limit }) => limit)], ([topic, { length: count }]) =>
      this.#notifyAdmins({ topic, count, newestMs: 0 }, STORAGE_PACE),
    );
  }

  async #notifyAdmins(
    { topic, count, newestMs }: Backlog,
    { batchMs, repeatMs }: Pace,
  ): Promise<void> {
    const { database, clock, send } = this.#options;
    const nowMs = clock.nowMs();
    const times = [newestMs, nowMs - batchMs, Math.max(0, nowMs - repeatMs)].map(
      (ms) => new Date(ms),
    );
    await runEach(await database.query(DUE, [topic, ...times]), async (row) => {
      const key = `${topic} ${readOptionalTime(row, 'sent_at') ?? Math.floor(nowMs / DAY)}`;
      await send({
        topic,
        count,
        key,
        userId: readUserId(row),
        language: readText(row, 'language'),
      });
      await database.query(RECORD, [
        readText(row, 'user_id'),
        topic,
        new Date(nowMs),
        new Date(newestMs),
      ]);
    });
  }
}

/** Storage has its own job, so that a hung disk does not delay the other notices. */
export function createAdminNoticeService(
  options: AdminNoticesOptions & { readonly timers: Timers; readonly log: Logger },
): WorkspaceService {
  const notices = new AdminNotices(options);
  const shared = {
    ...ADMIN_NOTICES_JOB,
    timers: options.timers,
    log: options.log,
    firstWait: MINUTE,
  };
  const jobs = [
    new Job({ ...shared, everyMs: MINUTE, run: () => notices.sendBacklogs() }),
    new Job({ ...shared, everyMs: STORAGE_CHECK_MS, run: () => notices.sendStorage() }),
    new Job({ ...shared, everyMs: LOSS_CHECK_MS, run: () => notices.sendEventLosses() }),
  ];
  return {
    handlers: {},
    start: () => {
      for (const job of jobs) job.start();
    },
    // A notice that is interrupted is sent again, so shutdown does not wait for it.
    stop: () => {
      for (const job of jobs) void job.stop();
    },
  };
}
