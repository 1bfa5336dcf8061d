/**
 * Tracks which of this gateway's clients watch which users, and what they have been sent. Changes accumulate until
 * `flush`, so each watcher is notified at most once per round, with only the latest state of each user.
 */
import type { Clock } from '../../../core/clock.ts';
import { encodeId } from '../../../core/ids.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { PresenceState } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { VisiblePresence } from '../../methods/contract.ts';
import { HEARTBEAT_MS } from './local-users.ts';
import { UserSchedule, type ScheduledUser, type ShardLayout } from './user-schedule.ts';

/** A user's presence before visibility rules are applied. */
export interface UserPresence extends VisiblePresence {
  /** If set, the user appears offline to everyone except friends. */
  readonly friendsOnly?: true;
}

export interface Watcher {
  onPresence(users: readonly UserPresence[]): void;
}

interface WatchedUser extends ScheduledUser {
  readonly userId: string;
  readonly watchers: Set<Watcher>;
  /** Watchers that have not been sent anything yet. */
  newcomers: Set<Watcher> | undefined;
  /** A new leader may lack the user's report until this time. 0 once a later query has been sent. */
  settleMs: number;
  /** The account version of the last state that was applied. */
  version: number;
  /** True once a leader has responded. */
  isKnown: boolean;
  /** Whether the user is online, according to the leader. */
  isThere: boolean;
  shown: UserPresence | undefined;
  /** The time of the last profile change, if it happened while the user was being watched. */
  updateTimeMs: number;
}

/** The prefix that marks a status as friends-only in messages between gateways and stores. */
const FRIENDS = 'friends/';

const RETOLD_MS = 2_000;
const THERE: ReadonlySet<string> = new Set(['online', 'away', 'busy']);

/** Encodes a status for reporting to a leader. */
export function encodeStatus(status: string, friendsOnly: boolean): string {
  return friendsOnly && THERE.has(status) ? `${FRIENDS}${status}` : status;
}

export class WatchedUsers {
  readonly #clock: Clock;
  readonly #users: UserSchedule<WatchedUser>;
  readonly #watching = new Map<Watcher, readonly WatchedUser[]>();
  #pending: Map<Watcher, Map<string, UserPresence>> | undefined;

  constructor(clock: Clock, layout: ShardLayout) {
    this.#clock = clock;
    this.#users = new UserSchedule(layout);
  }

  /** A user is due when the leader must be queried. */
  get schedule(): Pick<UserSchedule<ScheduledUser>, 'peek' | 'listDueShards' | 'collectDue'> {
    return this.#users;
  }

  /**
   * Replaces the list of users that the watcher is subscribed to. Returns the users whose last-seen time is not known
   * yet. Their presence is sent to the watcher once `lastSeen` has been called for them.
   */
  watch(watcher: Watcher, users: readonly Uint8Array[], isReset: boolean): readonly Uint8Array[] {
    const before = this.#watching.get(watcher);
    const wanted = new Set(users.map((user) => this.#getOrCreate(user)));
    for (const watched of before ?? []) if (!wanted.has(watched)) this.#unwatch(watcher, watched);
    if (wanted.size === 0) this.#watching.delete(watcher);
    else this.#watching.set(watcher, [...wanted]);
    const absent: Uint8Array[] = [];
    for (const watched of wanted) {
      if (watched.watchers.has(watcher) && !isReset) continue;
      watched.watchers.add(watcher);
      if (watched.shown !== undefined && THERE.has(watched.shown.status))
        this.#enqueue(watcher, watched.shown);
      else {
        (watched.newcomers ??= new Set()).add(watcher);
        if (watched.shown !== undefined) absent.push(watched.user);
      }
    }
    return absent;
  }

  /**
   * Called when these shards have new leaders or their store has lost its state. The leader is queried at once, so that
   * it reports changes. A user whom it does not know counts as offline only after gateways have had time to report again.
   */
  onLeaderChange(shards: readonly number[]): void {
    const laterMs = this.#clock.monotonicMs() + RETOLD_MS;
    for (const watched of this.#users.listByShard(shards)) {
      this.#users.reschedule(watched, 0);
      if (watched.isKnown) watched.settleMs = laterMs;
    }
  }

  scheduleQuery(users: readonly Uint8Array[], afterMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    for (const user of users) {
      const watched = this.#users.get(user);
      if (watched === undefined) continue;
      if (watched.settleMs <= nowMs) watched.settleMs = 0;
      this.#users.reschedule(watched, Math.min(nowMs + afterMs, watched.settleMs || Infinity));
    }
  }

  /**
   * Applies a user's state as reported by the leader. If `state` is undefined, the user is offline. Returns whether the
   * last-seen time must be looked up.
   */
  applyState(
    user: Uint8Array,
    state: Pick<Plain<PresenceState>, 'status' | 'timeMs' | 'version'> | undefined,
  ): boolean {
    const watched = this.#users.get(user);
    if (watched === undefined || (watched.settleMs > 0 && this.#mayBeUnreported(state)))
      return false;
    const version = state?.version ?? watched.version;
    // A gateway that has missed the change may still report the user's previous status.
    if (watched.settleMs > 0 && version < watched.version) return false;
    watched.version = version;
    const { shown } = watched;
    const wasThere = shown !== undefined && THERE.has(shown.status);
    const friendsOnly = state?.status.startsWith(FRIENDS) === true;
    const status = friendsOnly ? state.status.slice(FRIENDS.length) : (state?.status ?? '');
    watched.isKnown = true;
    watched.isThere = THERE.has(status);
    if (watched.isThere) {
      this.#update(watched, { status, lastSeenTimeMs: 0, friendsOnly });
      return false;
    }
    if (!wasThere || state === undefined) return wasThere || (watched.newcomers?.size ?? 0) > 0;
    const lastSeenTimeMs = status === 'hidden' ? 0 : state.timeMs;
    this.#update(watched, {
      status: 'offline',
      lastSeenTimeMs,
      friendsOnly: shown.friendsOnly === true,
    });
    return false;
  }

  /** Records when an offline user was last seen. 0 means that the time is hidden. */
  lastSeen(user: Uint8Array, storedMs: number, friendsOnly: boolean): void {
    const watched = this.#users.get(user);
    if (watched === undefined || !watched.isKnown || watched.isThere) return;
    // The stored time can be older than the one that the leader reported (PARLEY_LAST_SEEN_STEP_MS).
    const lastSeenTimeMs =
      storedMs === 0 ? 0 : Math.max(storedMs, watched.shown?.lastSeenTimeMs ?? 0);
    this.#update(watched, { status: 'offline', lastSeenTimeMs, friendsOnly });
  }

  /** Called when the user's profile changes, so that watchers refetch it. */
  onProfileChange(user: Uint8Array, updateTimeMs: number): void {
    const watched = this.#users.get(user);
    if (watched === undefined) return;
    watched.updateTimeMs = updateTimeMs;
    const { shown } = watched;
    if (shown === undefined) return;
    watched.shown = { ...shown, updateTimeMs };
    for (const watcher of watched.watchers)
      if (watched.newcomers?.has(watcher) !== true) this.#enqueue(watcher, watched.shown);
  }

  flush(): void {
    const pending = this.#pending;
    this.#pending = undefined;
    for (const [watcher, users] of pending ?? []) watcher.onPresence([...users.values()]);
  }

  /** A store that leads a shard again also returns the users who expired while another store received their reports. */
  #mayBeUnreported(state: Pick<Plain<PresenceState>, 'status' | 'timeMs'> | undefined): boolean {
    if (state === undefined) return true;
    return state.status === 'offline' && state.timeMs < this.#clock.nowMs() - HEARTBEAT_MS;
  }

  #update(
    watched: WatchedUser,
    {
      friendsOnly,
      ...state
    }: Omit<UserPresence, 'userId' | 'friendsOnly'> & { friendsOnly: boolean },
  ): void {
    const { shown: before, newcomers = [], userId, updateTimeMs } = watched;
    const shown: UserPresence = {
      userId,
      ...state,
      ...(friendsOnly && { friendsOnly }),
      ...(updateTimeMs > 0 && { updateTimeMs }),
    };
    const isSame =
      before?.status === shown.status &&
      before.lastSeenTimeMs === shown.lastSeenTimeMs &&
      before.friendsOnly === shown.friendsOnly;
    // Watchers keep the object that they were sent, so an unchanged state is shared.
    watched.shown = isSame ? before : shown;
    for (const watcher of isSame ? newcomers : watched.watchers)
      this.#enqueue(watcher, watched.shown);
    watched.newcomers = undefined;
  }

  #enqueue(watcher: Watcher, shown: UserPresence): void {
    this.#pending ??= new Map();
    const users = this.#pending.get(watcher) ?? new Map<string, UserPresence>();
    this.#pending.set(watcher, users.set(shown.userId, shown));
  }

  #unwatch(watcher: Watcher, watched: WatchedUser): void {
    watched.watchers.delete(watcher);
    watched.newcomers?.delete(watcher);
    this.#pending?.get(watcher)?.delete(watched.userId);
    if (watched.watchers.size === 0) this.#users.delete(watched);
  }

  #getOrCreate(user: Uint8Array): WatchedUser {
    let watched = this.#users.get(user);
    if (watched === undefined) {
      watched = {
        user,
        userId: encodeId('usr', user),
        watchers: new Set(),
        newcomers: undefined,
        dueMs: 0,
        heapIndex: 0,
        settleMs: 0,
        version: 0,
        isKnown: false,
        isThere: false,
        shown: undefined,
        updateTimeMs: 0,
      };
      this.#users.add(watched);
    }
    return watched;
  }
}
