/**
 * Tracks the users on this gateway so that they can be reported to their shard leaders. When a user's last connection
 * drops, they stay online for 60 s after their last frame, so that presence does not flap on a bad network. A user who
 * sends `bye` goes offline immediately.
 */
import { alignDeadline } from '../../../core/concurrency/align-deadline.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Fields } from '../../../proto/codec.ts';
import type { PresenceReport } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import { UserSchedule, type ScheduledUser, type ShardLayout } from './user-schedule.ts';

export const HEARTBEAT_MS = 30_000;
const HEARTBEATS_AT_ONCE = 1000;
const GONE_MS = 60_000;

interface LocalUser extends ScheduledUser {
  connections: number;
  /** Undefined until the accounts service has returned the status. The user is not reported until then. */
  status: string | undefined;
  version: number;
  /** The time at which the next report to the leader is due, unless the user goes offline first. */
  reportMs: number;
  /** Monotonic time. Infinity while the user has a connection. */
  endsMs: number;
  /** Wall clock time. 0 means now. */
  lastHeardMs: number;
}

export class LocalUsers {
  readonly #clock: Clock;
  readonly #users: UserSchedule<LocalUser>;

  constructor(clock: Clock, layout: ShardLayout) {
    this.#clock = clock;
    this.#users = new UserSchedule(layout);
  }

  /** A user is due when the leader needs a report. */
  get schedule(): Pick<UserSchedule<ScheduledUser>, 'peek' | 'listDueShards' | 'collectDue'> {
    return this.#users;
  }

  /** Returns whether the user's status has to be looked up. */
  onConnect(user: Uint8Array): boolean {
    const here = this.#getOrCreate(user);
    here.endsMs = Infinity;
    here.lastHeardMs = 0;
    if (here.connections++ === 0) this.#scheduleReport(here, 0);
    return here.status === undefined;
  }

  onDisconnect(user: Uint8Array, silentMs: number, isForGood: boolean): void {
    const here = this.#users.get(user);
    if (here === undefined || --here.connections > 0) return;
    // The user was never reported, and the accounts service may never return a status for them.
    if (here.status === undefined) return this.#users.delete(here);
    here.connections = 0;
    here.lastHeardMs = this.#clock.nowMs() - Math.round(silentMs);
    here.endsMs = this.#clock.monotonicMs() + (isForGood ? 0 : GONE_MS - silentMs);
    this.#scheduleReport(here, here.reportMs);
  }

  /** Records a status read from the account, or reported by a session of the same account on another gateway. */
  applyStatus(user: Uint8Array, status: string, version: number): void {
    const here = this.#users.get(user);
    if (here === undefined || (here.status !== undefined && version <= here.version)) return;
    here.status = status;
    here.version = version;
    this.#scheduleReport(here, 0);
  }

  /** Called when the status is changed through this gateway. The user may not have a connection to this gateway. */
  expectStatus(user: Uint8Array): void {
    const here = this.#getOrCreate(user);
    if (here.connections === 0 && here.endsMs === Infinity) here.endsMs = 0;
    this.#scheduleReport(here, here.reportMs);
  }

  /** Called when these shards have new leaders. Returns their users. */
  onLeaderChange(shards: readonly number[]): Uint8Array[] {
    const moved = this.#users.listByShard(shards);
    for (const here of moved) this.#scheduleReport(here, 0);
    return moved.map(({ user }) => user);
  }

  /** `afterMs` replaces the usual time until the next heartbeat. */
  buildReport(user: Uint8Array, afterMs?: number): Fields<PresenceReport> {
    const here = this.#getOrCreate(user);
    const nowMs = this.#clock.monotonicMs();
    const isHere = here.endsMs > nowMs;
    const reportMs =
      afterMs !== undefined
        ? nowMs + afterMs
        : alignDeadline(nowMs + HEARTBEAT_MS, HEARTBEAT_MS, this.#users.size, HEARTBEATS_AT_ONCE);
    this.#scheduleReport(here, reportMs);
    return {
      user,
      status: here.status ?? 'hidden',
      version: here.version,
      here: isHere,
      timeMs: here.lastHeardMs || this.#clock.nowMs(),
    };
  }

  /** Records whether the leader received these reports. If not, they are sent again. */
  onReported(reports: readonly Fields<PresenceReport>[], isReceived: boolean): void {
    for (const { user, here: wasHere, version } of reports) {
      const here = user instanceof Uint8Array ? this.#users.get(user) : undefined;
      if (here === undefined) continue;
      if (!isReceived) this.#scheduleReport(here, 0);
      else if (wasHere !== true && here.connections === 0 && here.version === version)
        this.#users.delete(here);
    }
  }

  #scheduleReport(here: LocalUser, reportMs: number): void {
    here.reportMs = reportMs;
    if (here.status !== undefined) this.#users.reschedule(here, Math.min(reportMs, here.endsMs));
  }

  #getOrCreate(user: Uint8Array): LocalUser {
    let here = this.#users.get(user);
    if (here === undefined) {
      here = {
        user,
        dueMs: Infinity,
        heapIndex: 0,
        connections: 0,
        status: undefined,
        version: 0,
        reportMs: 0,
        endsMs: Infinity,
        lastHeardMs: 0,
      };
      this.#users.add(here);
    }
    return here;
  }
}
