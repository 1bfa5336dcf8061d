/**
 * Removes dismissed staff from conversations, and erases deleted applications. Every step is idempotent, so another node
 * repeats the work if this one stops.
 */
import type { ApplicationId } from '../../../core/rules/application.ts';
import type { Clock, Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { UserId } from '../../../core/ids.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { AuditLog } from '../audit/contract.ts';
import type { Job } from '../../../platform/jobs/job.ts';
import { type Checkpoint, QueueJob } from '../../../platform/jobs/queue-job.ts';
import type { WorkProbe } from '../../../platform/database/work-probe.ts';
import { splitIntoChunks } from '../../../core/collections/chunks.ts';
import {
  DUE_CLEANUPS,
  type ApplicationRow,
  type ApplicationTable,
  type ClaimedCleanup,
} from './application-table.ts';
import { CLEANUP_JOB } from './contract.ts';

/** The data that other services store for an application. */
export interface ApplicationData {
  listMemberships(userId: UserId): Promise<readonly Uint8Array[]>;
  /** Ignores a conversation that does not belong to the application. */
  removeMember(application: ApplicationId, conversation: Uint8Array, userId: UserId): Promise<void>;
  removeSubscriptions(application: ApplicationId): Promise<void>;
  /** Starts the erasure of some users. Returns true if none remained. */
  eraseUsers(application: ApplicationId): Promise<boolean>;
  /** Returns true once every shard knows the legal holds. */
  syncHolds(): Promise<boolean>;
  listConversations(application: ApplicationId): AsyncIterable<readonly Uint8Array[]>;
  deleteConversation(application: ApplicationId, conversation: Uint8Array): Promise<void>;
}

interface CleanerOptions {
  /** Throws until the accounts database is open. */
  readonly table: () => ApplicationTable;
  readonly data: ApplicationData;
  /** Changes when the logs are restored from a backup. */
  readonly epoch: number;
  readonly audit: Pick<AuditLog, 'enqueue'>;
  readonly probe: WorkProbe;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

/** By then, every node has seen the change, and the calls that it had already admitted have finished. */
const SETTLE_MS = 10_000;
const CONVERSATIONS_AT_ONCE = 8;
const FORMER_STAFF_MAX = 1_000;

export class ApplicationCleaner {
  readonly #options: CleanerOptions;
  readonly jobs: readonly Job[];

  constructor(options: CleanerOptions) {
    this.#options = options;
    const shared = { ...options, ...CLEANUP_JOB, whenDue: options.probe.whenExists(DUE_CLEANUPS) };
    // A long deletion must not delay a dismissal.
    this.jobs = [false, true].map(
      (isDeleted) =>
        new QueueJob({
          ...shared,
          concurrency: 1,
          getQueue: () => options.table().getCleanupQueue(isDeleted),
          work: (row, checkpoint) => this.#cleanUp(row, checkpoint),
        }),
    );
  }

  async stop(): Promise<void> {
    await Promise.all(this.jobs.map((job) => job.stop()));
  }

  /** Moves an erased user, who has left every conversation, to the former staff. A restore can bring the account back. */
  async dismissErased(userId: UserId): Promise<void> {
    const table = this.#options.table();
    for (const {
      application: { id, staff },
    } of await table.listChanges(0)) {
      if (!staff.includes(userId)) continue;
      await table.write(async (locked) => {
        const current = await locked.find(id);
        if (current === undefined) return;
        const { application, formerStaff } = current;
        const { epoch = this.#options.epoch, userIds = [] } = formerStaff ?? {};
        await locked.save({
          ...current,
          application: {
            ...application,
            staff: application.staff.filter((each) => each !== userId),
            version: application.version + 1,
          },
          formerStaff: {
            epoch,
            userIds: [...new Set([userId, ...userIds])].slice(0, FORMER_STAFF_MAX),
          },
        });
      });
    }
  }

  async #cleanUp(row: ClaimedCleanup, checkLease: Checkpoint): Promise<void> {
    const { clock } = this.#options;
    const checkpoint = (): void => {
      if (this.jobs.some((job) => job.isStopped))
        throw new ParleyError('DRAINING', 'the server is stopping');
      checkLease();
    };
    const settleTimeMs = (row.cleanup?.requestTimeMs ?? 0) + SETTLE_MS;
    const isSettled = clock.nowMs() >= settleTimeMs;
    await (row.isDeleted
      ? this.#erase(row, isSettled, checkpoint)
      : this.#removeStaff(row, checkpoint));
    // Only the lease's holder gets past this write, and no other node starts while it finishes.
    await row.postpone(isSettled ? SETTLE_MS : settleTimeMs - clock.nowMs());
    if (isSettled) await this.#finish(row);
  }

  async #removeStaff(
    { application, cleanup, formerStaff }: ApplicationRow,
    checkpoint: Checkpoint,
  ): Promise<void> {
    const { data, epoch } = this.#options;
    const restored = formerStaff?.epoch === epoch ? [] : (formerStaff?.userIds ?? []);
    const userIds = [...(cleanup?.dismissed ?? []), ...restored];
    const failures: unknown[] = [];
    for (const userId of userIds.filter((id) => !application.staff.includes(id))) {
      const conversations = await data.listMemberships(userId);
      await this.#forEach(conversations, failures, checkpoint, (one) =>
        data.removeMember(application.id, one, userId),
      );
    }
    if (failures.length > 0) throw failures[0];
  }

  async #erase(
    { application: { id } }: ApplicationRow,
    isSettled: boolean,
    checkpoint: Checkpoint,
  ): Promise<void> {
    const { data } = this.#options;
    await data.removeSubscriptions(id);
    if (!(await data.syncHolds()))
      throw new ParleyError('BACKEND_UNAVAILABLE', 'a legal hold has not reached every shard');
    while (!(await data.eraseUsers(id))) checkpoint();
    // Listing the conversations scans every shard, so it waits until no more can be created.
    if (!isSettled) return;
    const failures: unknown[] = [];
    for await (const batch of data.listConversations(id))
      await this.#forEach(batch, failures, checkpoint, (one) => data.deleteConversation(id, one));
    if (failures.length > 0) throw failures[0];
  }

  /** Records the first failure and continues, so that a quarantined conversation does not delay the others. */
  async #forEach(
    conversations: readonly Uint8Array[],
    failures: unknown[],
    checkpoint: Checkpoint,
    work: (conversation: Uint8Array) => Promise<void>,
  ): Promise<void> {
    checkpoint();
    for (const chunk of splitIntoChunks(conversations, CONVERSATIONS_AT_ONCE)) {
      for (const result of await Promise.allSettled(chunk.map(work)))
        if (result.status === 'rejected') failures[0] ??= result.reason;
      checkpoint();
    }
  }

  async #finish({ application, cleanup, isDeleted, formerStaff }: ApplicationRow): Promise<void> {
    const { audit, clock, epoch } = this.#options;
    const former = new Set([...(cleanup?.dismissed ?? []), ...(formerStaff?.userIds ?? [])]);
    const userIds = [...former].slice(0, FORMER_STAFF_MAX);
    await this.#options.table().write(async (table) => {
      const current = await table.find(application.id);
      if (current?.application.version !== application.version) return;
      // A token can have been created while the application was being deleted.
      if (isDeleted) await table.revokeTokens(application.id, clock.nowMs());
      await table.save({ ...current, formerStaff: { epoch, userIds } }, 'finished');
    });
    if (isDeleted)
      audit.enqueue({
        act: 'application.erased',
        by: '',
        from: '',
        about: application.name,
        outcome: 'done',
      });
  }
}
