/**
 * Selects Redis or PostgreSQL for unread states. A store misses every change that a worker writes to the other one, so one
 * row names the store in use, and a worker that finds another name there replaces it. Counts are valid only once the name
 * has stayed the same for SETTLE_MS, and the user has been recounted since. No row means that Redis was never used.
 */
import type { Clock } from '../../core/clock.ts';
import { gauge, type MetricSample } from '../../core/monitoring/observe.ts';
import type { Database, Row, Statement } from '../../platform/database/database.ts';
import { RedisScripts } from '../../platform/redis/redis-scripts.ts';
import { SCHEMA } from './push-schema.ts';
import type { Delivery } from './push-tables.ts';
import { PUSH_REDIS } from './redis-unread-scripts.ts';
import { RECOUNTS_MAX, RedisUnreadStore } from './redis-unread-store.ts';
import type { Member, UnreadState, UnreadStore, UserStates } from './unread-store.ts';

interface RedisSwitchOptions {
  readonly database: Database;
  readonly postgres: UnreadStore;
  /** Empty selects PostgreSQL. */
  readonly urls: readonly string[];
  readonly clock: Clock;
}

interface Selection {
  readonly store: UnreadStore;
  /** Changes with every switch. Undefined while another store may still be in use. */
  readonly generation: number | undefined;
}

/** How long a worker relies on one read of the row. */
const CHECK_MS = 2000;
const SETTLE_MS = 2 * CHECK_MS + 1000;
const CONFLICT_MS = 60_000;
const UNCOUNTED_AT_ONCE = 50_000;
const POSTGRES = 'postgres';

const READ: Statement = {
  name: 'push_store_read',
  text: `select *, changed_at < now() - interval '${SETTLE_MS} milliseconds' as is_due from ${SCHEMA}.store`,
  isRead: true,
};
const CREATE: Statement = {
  name: 'push_store_create',
  text: `insert into ${SCHEMA}.store (name) values ('${POSTGRES}') on conflict do nothing`,
};
const CLAIM: Statement = {
  name: 'push_store_claim',
  text: `update ${SCHEMA}.store set name = $1, generation = generation + 1, changed_at = now(), is_settled = false
    where name <> $1`,
};
const UNCOUNT: Statement = {
  name: 'push_store_uncount',
  text: `with chosen as (select ctid from ${SCHEMA}.counted limit ${UNCOUNTED_AT_ONCE}),
    deleted as (delete from ${SCHEMA}.counted where ctid = any(array(select ctid from chosen)))
    select count(*) < ${UNCOUNTED_AT_ONCE} as is_done from chosen`,
  isReplanned: true,
};
const SETTLE: Statement = {
  name: 'push_store_settle',
  text: `update ${SCHEMA}.store set is_settled = true where generation = $1`,
};

export class RedisSwitch implements UnreadStore {
  readonly #options: RedisSwitchOptions;
  readonly #scripts: RedisScripts | undefined;
  /** The generation in which each user's recount began. */
  readonly #recounts = new Map<string, number>();
  #redis: RedisUnreadStore | undefined;
  #check: { readonly startMs: number; readonly result: Promise<Selection> } | undefined;
  /** This worker's store and the row's generation at the previous check. */
  #previous: { readonly name: string; readonly generation: number } | undefined;
  #conflictMs = -Infinity;

  constructor(options: RedisSwitchOptions) {
    this.#options = options;
    this.#scripts =
      options.urls.length === 0 ? undefined : new RedisScripts(options.urls, PUSH_REDIS);
  }

  stop(): void {
    this.#scripts?.stop();
  }

  metrics(): readonly MetricSample[] {
    const isRecent = this.#options.clock.monotonicMs() - this.#conflictMs < CONFLICT_MS;
    const help = '1 = in the last minute, another node kept unread counts in a different store';
    return [gauge('parley_push_store_conflict', help, Number(isRecent))];
  }

  async load(members: readonly Member[]): Promise<readonly UnreadState[]> {
    return (await this.#select()).store.load(members);
  }

  async loadUsers(
    users: readonly string[],
    epoch: number,
  ): Promise<ReadonlyMap<string, UserStates>> {
    const { store, generation } = await this.#select();
    const found = await store.loadUsers(users, epoch);
    if (generation !== undefined) return found;
    return new Map([...found].map(([user, { states }]) => [user, { isCounted: false, states }]));
  }

  async listUsers(conversation: string): Promise<readonly string[]> {
    return (await this.#select()).store.listUsers?.(conversation) ?? [];
  }

  async save(states: readonly UnreadState[]): Promise<void> {
    await (await this.#select()).store.save(states);
  }

  async beginRecount(users: readonly string[]): Promise<void> {
    const { store, generation } = await this.#select();
    if (generation === undefined) return;
    if (this.#recounts.size > RECOUNTS_MAX) this.#recounts.clear();
    for (const user of users) this.#recounts.set(user, generation);
    await store.beginRecount?.(users);
  }

  async finishRecount(users: readonly string[], epoch: number): Promise<void> {
    const { store, generation } = await this.#select();
    const valid = users.filter((user) => this.#recounts.get(user) === generation);
    for (const user of users) this.#recounts.delete(user);
    if (generation !== undefined) await store.finishRecount(valid, epoch);
  }

  async markStale(users?: readonly string[]): Promise<void> {
    await (await this.#select()).store.markStale(users);
  }

  async saveInFlight(id: string, deliveries: readonly Delivery[]): Promise<void> {
    await (await this.#select()).store.saveInFlight(id, deliveries);
  }

  async recoverInFlight(
    requeue: (deliveries: readonly Delivery[]) => Promise<void>,
  ): Promise<void> {
    if (this.#scripts !== undefined) await (await this.#select()).store.recoverInFlight?.(requeue);
  }

  async eraseUser(user: string): Promise<void> {
    await this.#getRedis(await this.#readRow())?.eraseUser(user);
  }

  #select(): Promise<Selection> {
    const startMs = this.#options.clock.monotonicMs();
    if (this.#check === undefined || startMs - this.#check.startMs >= CHECK_MS) {
      this.#check = { startMs, result: this.#checkRow() };
      this.#check.result.catch(() => (this.#check = undefined));
    }
    return this.#check.result;
  }

  async #checkRow(): Promise<Selection> {
    const { database, postgres, clock } = this.#options;
    const row = (await this.#readRow()) ?? (await this.#createRow());
    if (row === undefined) return { store: postgres, generation: 0 };
    const redis = this.#getRedis(row);
    const store = redis ?? postgres;
    const name = (await redis?.identify()) ?? POSTGRES;
    const generation = Number(row['generation']);
    const previous = this.#previous;
    this.#previous = { name, generation };
    // Two switches mean that a third worker has already claimed the row back.
    if (previous?.name === name && (row['name'] !== name || generation >= previous.generation + 2))
      this.#conflictMs = clock.monotonicMs();
    if (row['name'] !== name) {
      await database.query(CLAIM, [name]);
      return { store, generation: undefined };
    }
    if (row['is_settled'] === true) return { store, generation };
    if (row['is_due'] !== true || !(await this.#invalidateCounts(redis)))
      return { store, generation: undefined };
    await database.query(SETTLE, [generation]);
    return { store, generation };
  }

  /** Returns false if some are left, because PostgreSQL cannot delete millions of rows within a statement's deadline. */
  async #invalidateCounts(redis: RedisUnreadStore | undefined): Promise<boolean> {
    if (redis === undefined)
      return (await this.#options.database.query(UNCOUNT, []))[0]?.['is_done'] === true;
    await redis.markStale();
    return true;
  }

  async #readRow(): Promise<Row | undefined> {
    return (await this.#options.database.query(READ, []))[0];
  }

  async #createRow(): Promise<Row | undefined> {
    if (this.#scripts === undefined) return undefined;
    await this.#options.database.query(CREATE, []);
    return this.#readRow();
  }

  /** A restore deletes the row, so the restored installation gets a new namespace. */
  #getRedis(row: Row | undefined): RedisUnreadStore | undefined {
    if (this.#scripts === undefined || row === undefined) return undefined;
    const namespace = String(row['namespace']);
    if (this.#redis?.namespace !== namespace)
      this.#redis = new RedisUnreadStore(this.#scripts, namespace, this.#options.clock);
    return this.#redis;
  }
}
