/**
 * Records presence changes as long as at least one group is consuming the presence topic. One server at a time polls
 * the leaders of the users' shards for changes, and records at most one change per user per minute.
 */
import { msUntilNextPeriod, type Clock, type Timers } from '../../../core/clock.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { PositionStore } from '../../../platform/journal/contract.ts';
import type { EventTables, UserStatus } from './event-tables.ts';
import { STATUS_TOPIC } from './recorded-source.ts';
import type { WorkTrigger } from '../../../platform/database/work-probe.ts';
import { Job, type Wait } from '../../../platform/jobs/job.ts';
import { STATUS_JOB } from './contract.ts';

/** An interface to the shard leaders, which track users' presence. */
export interface StatusSource {
  /**
   * Returns the users whose status has changed since the last call. If `isAnew` is true, a leader could not resume from
   * that point and only returned what it still knows, so other users may have gone offline without being reported.
   */
  pollChanges(): Promise<{ readonly isAnew: boolean; readonly people: readonly UserStatus[] }>;
  /** Takes user UUIDs and returns the ones that are online. */
  filterOnline(users: readonly string[]): Promise<ReadonlySet<string>>;
}

interface StatusRecorderDependencies {
  readonly tables: Pick<
    EventTables,
    'isFollowed' | 'recordStatuses' | 'listRecordedOnline' | 'deleteExpired'
  >;
  /** The lease for the topic's only shard. The server that holds it records the changes. */
  readonly lease: Pick<PositionStore, 'prepare' | 'acquire' | 'release'>;
  readonly board: StatusSource;
  /** Fires when a group consumes the presence topic. */
  readonly whenFollowed: WorkTrigger;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly log: Logger;
}

interface PendingStatus extends UserStatus {
  /** Based on the monotonic clock. */
  readonly dueMs: number;
}

const ROUND_MS = 2_000;
const USERS_AT_ONCE = 1_000;
const PENDING_MAX = 500_000;
const AGAIN_MS = 60_000;
/** How long it takes for the gateways to report all online users to a new leader. */
const SETTLED_MS = 70_000;
const DROP_MS = 3_600_000;
const NIL_UUID = '00000000-0000-0000-0000-000000000000';

export class StatusRecorder {
  readonly #deps: StatusRecorderDependencies;
  readonly #jobs: readonly Job[];
  readonly #pending = new Map<string, PendingStatus>();
  #isPrepared = false;
  #isFollowed = false;
  #isRecording = false;
  /** When to check for users who went offline while recording was interrupted. Infinity if nothing was missed. */
  #reconcileMs = Infinity;

  constructor(deps: StatusRecorderDependencies) {
    const { tables, whenFollowed, clock, timers, log } = deps;
    this.#deps = deps;
    const shared = { ...STATUS_JOB, timers, log };
    const run = async (): Promise<Wait> => {
      await this.runRound();
      return this.#isFollowed ? msUntilNextPeriod(clock, ROUND_MS) : whenFollowed;
    };
    this.#jobs = [
      new Job({ ...shared, everyMs: DROP_MS, run: () => tables.deleteExpired() }),
      new Job({ ...shared, retryMsMax: ROUND_MS, run }),
    ];
  }

  start(): void {
    for (const job of this.#jobs) job.start();
  }

  async stop(): Promise<void> {
    await Promise.all(this.#jobs.map((job) => job.stop()));
    if (this.#isRecording) await this.#deps.lease.release().catch(() => undefined);
  }

  async runRound(): Promise<void> {
    const { tables, clock, board } = this.#deps;
    const nowMs = clock.monotonicMs();
    const wasRecording = this.#isRecording;
    this.#isFollowed = await tables.isFollowed(STATUS_TOPIC);
    this.#isRecording = this.#isFollowed && (await this.#acquireLease());
    if (!this.#isRecording) return this.#pending.clear();
    const { isAnew: isReset, people: users } = await board.pollChanges();
    if (isReset || !wasRecording) this.#reconcileMs = nowMs + SETTLED_MS;
    for (const user of users) this.#enqueue(user, nowMs);
    if (nowMs >= this.#reconcileMs) await this.#reconcile(nowMs);
    await this.#record(nowMs);
  }

  async #acquireLease(): Promise<boolean> {
    const { lease } = this.#deps;
    if (!this.#isPrepared) await lease.prepare();
    this.#isPrepared = true;
    return (await lease.acquire()).length > 0;
  }

  #enqueue(user: UserStatus, dueMs: number): void {
    if (this.#pending.size >= PENDING_MAX) return;
    const known = this.#pending.get(user.user);
    this.#pending.set(user.user, { ...user, dueMs: known?.dueMs ?? dueMs });
  }

  async #record(nowMs: number): Promise<void> {
    const due = [...this.#pending.values()].filter(({ dueMs }) => dueMs <= nowMs);
    for (let at = 0; at < due.length; at += USERS_AT_ONCE) {
      const some = due.slice(at, at + USERS_AT_ONCE);
      const given = some.map(({ user, status, timeMs }) => ({ user, status, timeMs }));
      const waiting = new Set(await this.#deps.tables.recordStatuses(given));
      for (const user of some)
        if (waiting.has(user.user))
          this.#pending.set(user.user, { ...user, dueMs: nowMs + AGAIN_MS });
        else this.#pending.delete(user.user);
    }
  }

  /** Finds users who are recorded as online but went offline without the change being recorded. */
  async #reconcile(nowMs: number): Promise<void> {
    const { tables, board, clock } = this.#deps;
    for (let after = NIL_UUID; ;) {
      const users = await tables.listRecordedOnline(after, USERS_AT_ONCE);
      const here = users.length === 0 ? new Set<string>() : await board.filterOnline(users);
      for (const user of users)
        if (!here.has(user) && !this.#pending.has(user))
          this.#enqueue({ user, status: 'offline', timeMs: clock.nowMs() }, nowMs);
      after = users.at(-1) ?? after;
      if (users.length < USERS_AT_ONCE) break;
    }
    this.#reconcileMs = Infinity;
  }
}
