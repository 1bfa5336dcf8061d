/**
 * Tracks the users on this gateway so that they can be reported to their shard leaders. When a user's last connection
 * drops, they stay online for 60 s after their last frame, so that presence does not flap on a bad network. A user who
 * sends `bye` goes offline immediately.
 */
import { alignDeadline } from '../../../core/align-deadline.ts';
import { hex } from '../../../core/bytes.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Fields } from '../../../proto/codec.ts';
import type { PresenceReport } from '../../../proto/gen/parley/broker/v1/link_pb.ts';

export const HEARTBEAT_MS = 30_000;
const HEARTBEATS_AT_ONCE = 1000;
const GONE_MS = 60_000;

interface LocalUser {
  readonly user: Uint8Array;
  connections: number;
  /** Undefined until the accounts service has returned the status. The user is not reported until then. */
  status: string | undefined;
  version: number;
  /** The time at which the next report to the leader is due. */
  dueMs: number;
  /** Monotonic time. Infinity while the user has a connection. */
  endsMs: number;
  /** Wall clock time. 0 means now. */
  lastHeardMs: number;
}

export class LocalUsers {
  readonly #clock: Clock;
  readonly #getShard: (user: Uint8Array) => number;
  readonly #users = new Map<string, LocalUser>();
  /** No report is due before this time, so polls do not scan the users. */
  #nextDueMs = 0;

  constructor(clock: Clock, shardOf: (user: Uint8Array) => number) {
    this.#clock = clock;
    this.#getShard = shardOf;
  }

  /** Returns whether the user's status has to be looked up. */
  onConnect(user: Uint8Array): boolean {
    const here = this.#getOrCreate(user);
    if (here.connections++ === 0) here.dueMs = this.#nextDueMs = 0;
    here.endsMs = Infinity;
    here.lastHeardMs = 0;
    return here.status === undefined;
  }

  onDisconnect(user: Uint8Array, silentMs: number, isForGood: boolean): void {
    const here = this.#users.get(hex(user));
    if (here === undefined || --here.connections > 0) return;
    // The user was never reported, and the accounts service may never return a status for them.
    if (here.status === undefined) this.#users.delete(hex(user));
    here.connections = 0;
    here.lastHeardMs = this.#clock.nowMs() - Math.round(silentMs);
    here.endsMs = this.#clock.monotonicMs() + (isForGood ? 0 : GONE_MS - silentMs);
    this.#nextDueMs = Math.min(this.#nextDueMs, here.endsMs);
  }

  /** Records a status read from the account, or reported by a session of the same account on another gateway. */
  applyStatus(user: Uint8Array, status: string, version: number): void {
    const here = this.#users.get(hex(user));
    if (here === undefined || (here.status !== undefined && version <= here.version)) return;
    here.status = status;
    here.version = version;
    here.dueMs = this.#nextDueMs = 0;
  }

  /** Called when the status is changed through this gateway. The user may not have a connection to this gateway. */
  expectStatus(user: Uint8Array): void {
    const here = this.#getOrCreate(user);
    if (here.connections === 0 && here.endsMs === Infinity) here.endsMs = this.#nextDueMs = 0;
  }

  /** Called when these shards have new leaders. Returns their users. */
  onLeaderChange(isMoved: (shard: number) => boolean): Uint8Array[] {
    const moved = [...this.#users.values()].filter(({ user }) => isMoved(this.#getShard(user)));
    for (const here of moved) here.dueMs = this.#nextDueMs = 0;
    return moved.map(({ user }) => user);
  }

  /** Calls `tell` for each user whose report to the leader is due. */
  forEachDue(visit: (user: Uint8Array, shard: number) => void): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#nextDueMs) return;
    let nextDueMs = Infinity;
    for (const here of this.#users.values()) {
      if (here.status === undefined) continue;
      const dueMs = Math.min(here.dueMs, here.endsMs);
      // This includes due users, because the caller may not report all of them.
      nextDueMs = Math.min(nextDueMs, dueMs);
      if (dueMs <= nowMs) visit(here.user, this.#getShard(here.user));
    }
    this.#nextDueMs = nextDueMs;
  }

  /** `afterMs` replaces the usual time until the next heartbeat. */
  buildReport(user: Uint8Array, afterMs?: number): Fields<PresenceReport> {
    const here = this.#getOrCreate(user);
    const nowMs = this.#clock.monotonicMs();
    const isHere = here.endsMs > nowMs;
    here.dueMs =
      afterMs !== undefined
        ? nowMs + afterMs
        : alignDeadline(nowMs + HEARTBEAT_MS, HEARTBEAT_MS, this.#users.size, HEARTBEATS_AT_ONCE);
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
      const key = user instanceof Uint8Array ? hex(user) : '';
      const here = this.#users.get(key);
      if (here === undefined) continue;
      if (!isReceived) here.dueMs = this.#nextDueMs = 0;
      else if (wasHere !== true && here.connections === 0 && here.version === version)
        this.#users.delete(key);
    }
  }

  #getOrCreate(user: Uint8Array): LocalUser {
    const key = hex(user);
    let here = this.#users.get(key);
    if (here === undefined) {
      const [status, endsMs] = [undefined, Infinity];
      here = { user, connections: 0, status, version: 0, dueMs: 0, endsMs, lastHeardMs: 0 };
      this.#users.set(key, here);
    }
    return here;
  }
}
