/**
 * A cache of the profiles that clients read by ID. Each client refetches all users on its screen every few seconds, and
 * profiles rarely change, so one response from the accounts service can serve all clients. Changes made through this
 * gateway apply immediately. Changes on other nodes arrive within seconds (user-watcher.ts).
 */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../core/clock.ts';
import { USER_IDS_MAX } from '../../../core/rules/field-limits.ts';
import { decodeId, type UserId } from '../../../core/ids.ts';
import type { Caller, Relation, User } from '../identity/contract.ts';
import type { IdentityService } from '../identity/identity.ts';
import type { Relations } from './relations.ts';

interface CacheEntry {
  readonly user: User;
  readonly sinceMs: number;
}

type CacheKeyFn = (id: string) => string;

const FRESH_MS = 30_000;
const REMEMBERED_MAX = 20_000;

export class RecentUsers {
  readonly #identity: Pick<IdentityService, 'getUsers' | 'filterVisibleUsers'>;
  readonly #clock: Clock;
  readonly #relations: Pick<Relations, 'get'>;
  /** Oldest first. */
  readonly #cache = new BoundedMap<string, CacheEntry>(REMEMBERED_MAX);
  #generation = 0;

  constructor(
    identity: Pick<IdentityService, 'getUsers' | 'filterVisibleUsers'>,
    clock: Clock,
    relations: Pick<Relations, 'get'>,
  ) {
    this.#identity = identity;
    this.#clock = clock;
    this.#relations = relations;
  }

  /** Returns the same results and errors as `getUsers` in the accounts service. */
  async get(caller: Caller, ids: readonly string[]): Promise<readonly User[]> {
    if (ids.length > USER_IDS_MAX) return this.#identity.getUsers(caller, ids);
    const nowMs = this.#clock.monotonicMs();
    const cached: User[] = [];
    const missing: string[] = [];
    const getKey = await this.#createKeyFn(caller, ids);
    for (const id of new Set(ids)) {
      const known = this.#cache.get(getKey(id));
      if (known !== undefined && this.#isFresh(known, nowMs)) cached.push(known.user);
      else missing.push(id);
    }
    const users = await this.#filterVisible(caller, cached);
    if (missing.length > 0) users.push(...(await this.#fetch(caller, missing, { nowMs, getKey })));
    return users.sort((a, b) => (a.username < b.username ? -1 : 1));
  }

  invalidate({ userId }: Pick<Caller, 'userId'>): void {
    this.#generation++;
    for (const key of [userId, `=${userId}`, `+${userId}`, `-${userId}`]) this.#cache.delete(key);
  }

  #isFresh({ user, sinceMs }: CacheEntry, monotonicMs: number): boolean {
    const { statusExpireTimeMs: expiryMs } = user;
    if (expiryMs !== undefined && expiryMs <= this.#clock.nowMs()) return false;
    return monotonicMs - sinceMs < FRESH_MS;
  }

  /**
   * The cache key depends on the viewer. Users see more of their own profile, friends may see more than strangers, and
   * some users see less.
   */
  async #createKeyFn(caller: Caller, ids: readonly string[]): Promise<CacheKeyFn> {
    // Invalid IDs are rejected later, by the accounts lookup.
    const userIds = ids.filter((id) => decodeId('usr', id) !== undefined);
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion
    const relations = await this.#relations.get(caller.userId, userIds as UserId[]);
    const signs = new Map<string, string>(relations.map((one) => [one.userId, getKeyPrefix(one)]));
    return (id) => (id === caller.userId ? `=${id}` : `${signs.get(id) ?? ''}${id}`);
  }

  /** A profile may have been cached for a viewer in another application. */
  async #filterVisible(caller: Caller, users: readonly User[]): Promise<User[]> {
    if (users.length === 0) return [];
    const userIds = users.map(({ userId }) => userId);
    const visible = new Set(await this.#identity.filterVisibleUsers(caller.userId, userIds));
    return users.filter(({ userId }) => visible.has(userId));
  }

  async #fetch(
    caller: Caller,
    ids: readonly string[],
    { nowMs, getKey }: { readonly nowMs: number; readonly getKey: CacheKeyFn },
  ): Promise<readonly User[]> {
    const changes = this.#generation;
    const users = await this.#identity.getUsers(caller, ids);
    // A change arrived in the meantime and the response may predate it, so do not cache the response.
    if (changes !== this.#generation) return users;
    for (const user of users) {
      const key = getKey(user.userId);
      this.#cache.set(key, { user, sinceMs: nowMs });
    }
    return users;
  }
}

function getKeyPrefix({ isBlocked, isFriend }: Relation): string {
  if (isBlocked) return '-';
  return isFriend ? '+' : '';
}
