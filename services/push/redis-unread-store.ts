/** Stores unread states in Redis, with one hash per user (docs/decisions/0121-unread-counts-in-redis.md). */
import { randomBytes } from 'node:crypto';
import { splitIntoChunks } from '../../core/collections/chunks.ts';
import type { Clock } from '../../core/clock.ts';
import { DEADLINE_MS, type RedisScripts } from '../../platform/redis/redis-scripts.ts';
import { REAL_CLOCK } from '../../platform/system/real-time.ts';
import type { Delivery } from './push-tables.ts';
import * as lua from './redis-unread-scripts.ts';
import {
  CLAIM_MS,
  type Member,
  type Notified,
  type UnreadState,
  type UnreadStore,
  type UserStates,
} from './unread-store.ts';

type Counts = readonly [
  epoch: number,
  position: number,
  unread: number,
  mentions: number,
  notify: string,
  muteUntilMs: number,
];

/** A script blocks Redis, so a user with more conversations needs several calls. */
const STATES_PER_CALL = 256;
const USERS_PER_SAVE = 512;
const LISTS_AT_ONCE = 64;
/** A recount that fails never finishes, so its entry stays until there are this many. */
export const RECOUNTS_MAX = 10_000;
/** Repairs losses that the replication ID cannot reveal, such as a write that a replaced primary accepted. */
const COUNTED_MS = 7 * 86_400_000;
const NAMESPACES = `${lua.KEY_PREFIX}:namespaces`;

export class RedisUnreadStore implements UnreadStore {
  readonly namespace: string;
  readonly #redis: RedisScripts;
  readonly #clock: Clock;
  /** Each user's history at the start of a recount. */
  readonly #recounts = new Map<string, string>();

  /** Installations that share a Redis have different namespaces. */
  constructor(redis: RedisScripts, namespace: string, clock: Clock) {
    this.#redis = redis;
    this.namespace = namespace;
    this.#clock = clock;
  }

  /** Returns the same ID to all workers that reach the same data, whatever their URLs. */
  async identify(): Promise<string> {
    await this.#redis.run(lua.ADD_NAMESPACE, [[NAMESPACES, this.namespace]]);
    const [id = ''] = await this.#redis.run<string>(lua.IDENTIFY, [
      [this.#toKey('store'), createToken()],
    ]);
    return id;
  }

  async load(members: readonly Member[]): Promise<readonly UnreadState[]> {
    const groups = groupByUser(members);
    const replies = await this.#redis.readFields(
      groups.map(([user, own]) => [this.#toKey(user), ...own.map((one) => one.conversation)]),
    );
    return groups.flatMap(([, own], i) =>
      own.flatMap((member, k) => decodeState(member, replies[i]?.[k])),
    );
  }

  async loadUsers(
    users: readonly string[],
    epoch: number,
  ): Promise<ReadonlyMap<string, UserStates>> {
    if (users.length === 0) return new Map();
    const generation = await this.#readGeneration();
    const replies = await this.#redis.run<readonly [string, readonly string[]]>(
      lua.LOAD_USER,
      users.map((user) => [this.#toKey(user), generation]),
    );
    return new Map(
      users.map((user, i) => {
        const [counted = '', fields = []] = replies[i] ?? [];
        const [countedEpoch = 0, untilMs = -Infinity] = counted.split(' ').map(Number);
        const states = splitIntoChunks(fields, 2)
          .filter(([name]) => name !== 'history' && name !== 'counted' && name !== 'erased')
          .flatMap(([conversation = '', value]) => decodeState({ user, conversation }, value));
        return [
          user,
          { isCounted: countedEpoch >= epoch && untilMs > this.#clock.nowMs(), states },
        ];
      }),
    );
  }

  async save(states: readonly UnreadState[]): Promise<void> {
    for (const groups of splitIntoChunks(groupByUser(states), USERS_PER_SAVE)) {
      // Redis compares this time with its own clock.
      const deadline = String(Math.floor((REAL_CLOCK.nowMs() + DEADLINE_MS) / 1000));
      await this.#redis.run(
        lua.SAVE,
        groups.map(([user, own]) => [this.#toKey(user), deadline, ...own.flatMap(encodeState)]),
      );
    }
  }

  async beginRecount(users: readonly string[]): Promise<void> {
    const [generation, token] = [await this.#readGeneration(), createToken()];
    const histories = await this.#redis.run<string>(
      lua.OPEN_HISTORY,
      users.map((user) => [this.#toKey(user), generation, token]),
    );
    if (this.#recounts.size > RECOUNTS_MAX) this.#recounts.clear();
    for (const [i, user] of users.entries()) this.#recounts.set(user, histories[i] ?? '');
  }

  async finishRecount(users: readonly string[], epoch: number): Promise<void> {
    const counted = `${epoch} ${this.#clock.nowMs() + COUNTED_MS}`;
    const calls = users.map(
      (user) => [this.#toKey(user), this.#recounts.get(user) ?? '', counted] as const,
    );
    for (const user of users) this.#recounts.delete(user);
    await this.#redis.run(lua.MARK_COUNTED, calls);
  }

  async markStale(users?: readonly string[]): Promise<void> {
    await this.#redis.run(
      lua.MARK_STALE,
      (users ?? ['store']).map((name) => [this.#toKey(name)]),
    );
  }

  /** Covers every namespace, because a restore abandons one. Unrelated installations have no user ID in common. */
  async eraseUser(user: string): Promise<void> {
    await this.#redis.run(lua.ERASE, [[this.#toKey(user)]]);
    for (const namespace of await this.#listAll(NAMESPACES)) {
      await this.#redis.run(lua.ERASE_COPY, [[this.#toKey(user, namespace)]]);
      const lists = await this.#listAll(this.#toKey('in-flight', namespace));
      await this.#redis.run(
        lua.ERASE_IN_FLIGHT,
        lists.map((id) => [this.#toKey(`in-flight:${id}`, namespace), user]),
      );
    }
  }

  /** Each list has its own key, so that the lists are spread over a cluster. One sorted set holds their IDs. */
  async saveInFlight(id: string, deliveries: readonly Delivery[]): Promise<void> {
    const [registry, key] = [this.#toKey('in-flight'), this.#toKey(`in-flight:${id}`)];
    if (deliveries.length === 0) {
      await this.#redis.run(lua.DELETE, [[key]]);
      await this.#redis.run(lua.UNREGISTER, [[registry, id]]);
      return;
    }
    const savedMs = this.#clock.nowMs();
    await this.#redis.run(lua.REGISTER, [[registry, id, String(savedMs)]]);
    // The time lets a recovery notice that the same list was saved again.
    const text = JSON.stringify({ savedMs, deliveries: deliveries.map(pickDelivery) });
    await this.#redis.run(lua.SET, [[key, text]]);
  }

  async recoverInFlight(
    requeue: (deliveries: readonly Delivery[]) => Promise<void>,
  ): Promise<void> {
    const [registry, before] = [this.#toKey('in-flight'), String(this.#clock.nowMs() - CLAIM_MS)];
    const [ids = []] = await this.#redis.run<readonly string[]>(lua.LIST_OVERDUE, [
      [registry, before, String(LISTS_AT_ONCE)],
    ]);
    for (const id of ids) {
      const key = this.#toKey(`in-flight:${id}`);
      const text = (await this.#redis.run<string | null>(lua.GET, [[key]]))[0] ?? '';
      if (text !== '') await requeue((JSON.parse(text) as { deliveries: Delivery[] }).deliveries);
      const [removed] = await this.#redis.run<number>(lua.UNREGISTER, [[registry, id, before]]);
      if (removed === 1) await this.#redis.run(lua.DELETE, [[key, text]]);
    }
  }

  /** The generation is the history of the `store` hash. Every user's history depends on it, so one write invalidates all. */
  async #readGeneration(): Promise<string> {
    const [generation = ''] = await this.#redis.run<string>(lua.OPEN_HISTORY, [
      [this.#toKey('store'), '', createToken()],
    ]);
    return generation;
  }

  async #listAll(key: string): Promise<readonly string[]> {
    return (await this.#redis.run<readonly string[]>(lua.LIST_ALL, [[key]]))[0] ?? [];
  }

  #toKey(name: string, namespace = this.namespace): string {
    return `${lua.KEY_PREFIX}:${namespace}:${name}`;
  }
}

function createToken(): string {
  return randomBytes(9).toString('base64url');
}

function groupByUser<T extends Member>(members: readonly T[]): (readonly [string, T[]])[] {
  return [...Map.groupBy(members, ({ user }) => user)].flatMap(([user, own]) =>
    splitIntoChunks(own, STATES_PER_CALL).map((chunk) => [user, chunk] as const),
  );
}

function encodeState(state: UnreadState): readonly string[] {
  const { conversation, epoch, position, unread, mentions, notify, muteUntilMs, notified } = state;
  const counts: Counts = [epoch, position, unread, mentions, notify, muteUntilMs];
  return [conversation, JSON.stringify(counts), notified ? JSON.stringify(notified) : ''];
}

function decodeState({ user, conversation }: Member, value?: string | null): UnreadState[] {
  if (typeof value !== 'string') return [];
  const [counts = '', notified = ''] = value.split('\n');
  const [epoch, position, unread, mentions, notify, muteUntilMs] = JSON.parse(counts) as Counts;
  const state = { user, conversation, epoch, position, unread, mentions, notify, muteUntilMs };
  return [notified === '' ? state : { ...state, notified: JSON.parse(notified) as Notified }];
}

/** A caller's object can have more fields, and message text must never reach Redis. */
function pickDelivery({ device, conversation, sequence, kind, user, timeMs }: Delivery): Delivery {
  return { device, conversation, sequence, kind, user, timeMs };
}
