/**
 * Caches the names of users whose conversations were searched. Names are encrypted at rest, so the database cannot sort
 * them. Changes made through this node apply immediately, and others arrive within seconds (user-watcher.ts).
 */
import { BoundedMap } from '../../../core/collections/bounded-map.ts';
import type { Clock } from '../../../core/clock.ts';
import type { UserId } from '../../../core/ids.ts';
import { type IndexedName, indexName } from '../../../core/rules/indexed-name.ts';
import type { IdentityService } from '../identity/identity.ts';

interface Entry {
  readonly expiryMs: number;
  name?: IndexedName | undefined;
  /** Concurrent searches wait for the same query. */
  loading?: Promise<void> | undefined;
}

const ENTRIES_MAX = 50_000;
const FRESH_MS = 600_000;
/** Other work runs between two batches. */
const BATCH = 250;

export class NameCache {
  readonly #identity: Pick<IdentityService, 'findNames'>;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #entries = new BoundedMap<UserId, Entry>(ENTRIES_MAX);

  constructor(identity: Pick<IdentityService, 'findNames'>, clock: Pick<Clock, 'monotonicMs'>) {
    this.#identity = identity;
    this.#clock = clock;
  }

  /** Returns one item for each user, which is undefined if the user has no account. */
  async get(userIds: readonly UserId[]): Promise<readonly (IndexedName | undefined)[]> {
    const names: (IndexedName | undefined)[] = [];
    for (let at = 0; at < userIds.length; at += BATCH) {
      const entries = this.#getEntries(userIds.slice(at, at + BATCH));
      const loads = new Set<Promise<void>>();
      for (const { loading } of entries) if (loading !== undefined) loads.add(loading);
      await Promise.all(loads);
      for (const { name } of entries) names.push(name);
    }
    return names;
  }

  /** A query in flight fills only the removed entry, so it cannot restore an old name. */
  invalidate(userId: UserId): void {
    this.#entries.delete(userId);
  }

  #getEntries(userIds: readonly UserId[]): readonly Entry[] {
    const nowMs = this.#clock.monotonicMs();
    const added = new Map<UserId, Entry>();
    const entries = userIds.map((userId) => {
      const cached = this.#entries.get(userId);
      if (cached !== undefined && cached.expiryMs > nowMs) return cached;
      const entry = { expiryMs: nowMs + FRESH_MS };
      added.set(userId, entry);
      this.#entries.set(userId, entry);
      return entry;
    });
    const loading = added.size > 0 ? this.#load(added) : undefined;
    for (const entry of added.values()) entry.loading = loading;
    return entries;
  }

  async #load(entries: ReadonlyMap<UserId, Entry>): Promise<void> {
    try {
      const found = await this.#identity.findNames([...entries.keys()]);
      const names = new Map(found.map((each) => [each.userId, indexName(each)]));
      for (const [userId, entry] of entries) {
        entry.name = names.get(userId);
        entry.loading = undefined;
      }
    } catch (error) {
      for (const userId of entries.keys()) this.invalidate(userId);
      throw error;
    }
  }
}
