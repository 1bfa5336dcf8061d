/**
 * Caches the contact relations between viewers and the users they view. Clients refetch the users on screen every few
 * seconds, and contacts rarely change. The accounts service reports changes within seconds (people-news.ts).
 */
import { BoundedMap } from '../../core/bounded-map.ts';
import type { Clock } from '../../core/clock.ts';
import type { UserId } from '../../core/ids.ts';
import type { ContactChange, IdentityService, Relation } from '../../services/identity/contract.ts';

interface Known {
  readonly relation: Relation | undefined;
  readonly sinceMs: number;
}

/** If a change notification is lost, the change takes effect after this time. */
const FRESH_MS = 300_000;
const REMEMBERED_MAX = 200_000;
const ASKED_MAX = 500;

export class Relations {
  readonly #identity: Pick<IdentityService, 'relations'>;
  readonly #clock: Clock;
  /** Oldest first. */
  readonly #known = new BoundedMap<string, Known>(REMEMBERED_MAX);
  #changes = 0;

  constructor(identity: Pick<IdentityService, 'relations'>, clock: Clock) {
    this.#identity = identity;
    this.#clock = clock;
  }

  /** Returns the viewer's relations with the given users, omitting users with no relation. */
  async of(viewer: UserId, userIds: readonly UserId[]): Promise<readonly Relation[]> {
    const nowMs = this.#clock.monotonicMs();
    const found: Relation[] = [];
    const asked: UserId[] = [];
    for (const userId of new Set(userIds)) {
      const known = this.#known.get(`${viewer} ${userId}`);
      if (known === undefined || nowMs - known.sinceMs >= FRESH_MS) asked.push(userId);
      else if (known.relation !== undefined) found.push(known.relation);
    }
    for (let at = 0; at < asked.length; at += ASKED_MAX)
      found.push(...(await this.#ask(viewer, asked.slice(at, at + ASKED_MAX), nowMs)));
    return found;
  }

  changed({ ownerId, userId }: Pick<ContactChange, 'ownerId' | 'userId'>): void {
    this.#changes++;
    this.#known.delete(`${ownerId} ${userId}`);
    this.#known.delete(`${userId} ${ownerId}`);
  }

  async #ask(
    viewer: UserId,
    userIds: readonly UserId[],
    nowMs: number,
  ): Promise<readonly Relation[]> {
    const changes = this.#changes;
    const relations = await this.#identity.relations(viewer, userIds);
    // A change arrived during the query, so the result may be stale and is not cached.
    if (changes !== this.#changes) return relations;
    const byUser = new Map(relations.map((relation) => [relation.userId, relation]));
    for (const userId of userIds) {
      const key = `${viewer} ${userId}`;
      this.#known.set(key, { relation: byUser.get(userId), sinceMs: nowMs });
    }
    return relations;
  }
}
