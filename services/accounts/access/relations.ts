/**
 * Caches the contact relations between viewers and the users they view. Clients refetch the users on screen every few
 * seconds, and contacts rarely change. The accounts service reports changes within seconds (user-watcher.ts).
 */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../core/clock.ts';
import type { UserId } from '../../../core/ids.ts';
import type { ContactChange, Relation } from '../identity/contract.ts';
import type { IdentityService } from '../identity/identity.ts';

interface CacheEntry {
  readonly relation: Relation | undefined;
  readonly sinceMs: number;
}

/** Entries expire after this long, so a change still takes effect if its notification is lost. */
const FRESH_MS = 300_000;
const REMEMBERED_MAX = 200_000;
const PRUNE_MS = 1000;
const BATCH_MAX = 500;

export class Relations {
  readonly #identity: Pick<IdentityService, 'getRelations'>;
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #cache = new BoundedMap<string, CacheEntry>(REMEMBERED_MAX);
  #generation = 0;
  #pruneDueMs = 0;

  constructor(identity: Pick<IdentityService, 'getRelations'>, clock: Clock) {
    this.#identity = identity;
    this.#clock = clock;
  }

  /** Returns the viewer's relationship with each of the given users. Users who are not related to the viewer are omitted. */
  async get(viewer: UserId, userIds: readonly UserId[]): Promise<readonly Relation[]> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#pruneDueMs) this.#dropExpired(nowMs);
    const found: Relation[] = [];
    const missing: UserId[] = [];
    for (const userId of new Set(userIds)) {
      const known = this.#cache.get(`${viewer} ${userId}`);
      if (known === undefined || nowMs - known.sinceMs >= FRESH_MS) missing.push(userId);
      else if (known.relation !== undefined) found.push(known.relation);
    }
    for (let at = 0; at < missing.length; at += BATCH_MAX)
      found.push(...(await this.#fetch(viewer, missing.slice(at, at + BATCH_MAX), nowMs)));
    return found;
  }

  invalidate({ ownerId, userId }: Pick<ContactChange, 'ownerId' | 'userId'>): void {
    this.#generation++;
    this.#cache.delete(`${ownerId} ${userId}`);
    this.#cache.delete(`${userId} ${ownerId}`);
  }

  #dropExpired(nowMs: number): void {
    this.#pruneDueMs = nowMs + PRUNE_MS;
    for (const [key, { sinceMs }] of this.#cache) {
      if (nowMs - sinceMs < FRESH_MS) break;
      this.#cache.delete(key);
    }
  }

  async #fetch(
    viewer: UserId,
    userIds: readonly UserId[],
    nowMs: number,
  ): Promise<readonly Relation[]> {
    const changes = this.#generation;
    const relations = await this.#identity.getRelations(viewer, userIds);
    // A change arrived while the query was running, so the result may be stale. Do not cache it.
    if (changes !== this.#generation) return relations;
    const byUser = new Map(relations.map((relation) => [relation.userId, relation]));
    const unrelated = { relation: undefined, sinceMs: nowMs };
    for (const userId of userIds) {
      const relation = byUser.get(userId);
      // Unlike a template, `join` returns a flat string, which does not keep its parts alive.
      this.#cache.set(
        [viewer, userId].join(' '),
        relation ? { relation, sinceMs: nowMs } : unrelated,
      );
    }
    return relations;
  }
}
