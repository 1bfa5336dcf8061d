/**
 * Determines which user IDs do not belong to an account. This runs for the first message of every conversation, so IDs
 * that are found are cached, and lookups from the same event loop iteration share a query. Caching is safe because
 * accounts never disappear: even an erased account keeps its row.
 */
import { BoundedSet } from '../../../../core/collections/bounded-map.ts';
import { invariant } from '../../../../core/invariant.ts';
import type { UserId } from '../../../../core/ids.ts';
import type { PgAccounts } from '../users/pg-accounts.ts';

const REMEMBERED_MAX = 100_000;
const BATCH_MAX = 1_000;

interface Batch {
  readonly ids: Set<UserId>;
  readonly found: Promise<ReadonlySet<UserId>>;
}

export class KnownUsers {
  readonly #store: Pick<PgAccounts, 'filterExisting'>;
  readonly #cache = new BoundedSet<UserId>(REMEMBERED_MAX);
  #batch: Batch | undefined;

  constructor(store: Pick<PgAccounts, 'filterExisting'>) {
    this.#store = store;
  }

  async findUnknown(userIds: readonly UserId[]): Promise<readonly UserId[]> {
    const uncached = [...new Set(userIds)].filter((id) => !this.#cache.has(id));
    const answers: Promise<UserId[]>[] = [];
    for (let from = 0; from < uncached.length; from += BATCH_MAX)
      answers.push(this.#lookUp(uncached.slice(from, from + BATCH_MAX)));
    return (await Promise.all(answers)).flat();
  }

  async #lookUp(ids: readonly UserId[]): Promise<UserId[]> {
    const batch = this.#openBatch(ids.length);
    for (const id of ids) batch.ids.add(id);
    const found = await batch.found;
    return ids.filter((id) => !found.has(id));
  }

  #openBatch(count: number): Batch {
    const open = this.#batch;
    if (open !== undefined && open.ids.size + count <= BATCH_MAX) return open;
    const ids = new Set<UserId>();
    const batch: Batch = { ids, found: nextTurn().then(() => this.#query(batch)) };
    this.#batch = batch;
    return batch;
  }

  async #query(batch: Batch): Promise<ReadonlySet<UserId>> {
    if (this.#batch === batch) this.#batch = undefined;
    invariant(batch.ids.size > 0 && batch.ids.size <= BATCH_MAX, 'known-users.batch-size');
    const found = await this.#store.filterExisting([...batch.ids]);
    for (const id of found) this.#cache.add(id);
    return new Set(found);
  }
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}
