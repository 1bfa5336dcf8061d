/** The UnreadStore in PostgreSQL. */
import type { Database, Row, Value } from '../../platform/database/database.ts';
import { readText } from '../../platform/database/rows.ts';
import { NOT_ERASED, SCHEMA } from './push-schema.ts';
import { QUEUED, toRoundEntry, type Delivery } from './push-tables.ts';
import { SAVE_ROUND } from './round-tables.ts';
import {
  CLAIM_MS,
  getMemberKey,
  isEmptyState,
  NOT_NOTIFIED,
  type Member,
  type Notified,
  type UnreadState,
  type UnreadStore,
  type UserStates,
} from './unread-store.ts';

interface StateRow extends Omit<UnreadState, 'notified'> {
  readonly notified: Notified | null;
  readonly accepted?: readonly (readonly [device: string, sequence: number])[] | null;
}

const KEY = 'user_id, conversation_id';
const GIVEN = `json_populate_recordset(null::${SCHEMA}.unread, $1::json)`;
const NOTIFIED = `case when (t.notified ->> 'epoch')::bigint = t.epoch then t.notified - 'epoch' end`;
const STATE = `user_id as "user", conversation_id as conversation, unread, mentions, notify, epoch, position,
  coalesce(round(date_part('epoch', mute_until) * 1000), 0) as "muteUntilMs", ${NOTIFIED} as notified`;
/** Versions up to 0.4.0 stored some displayed notifications only in `deliveries`. */
const IS_ACCEPTED = `(d.user_id, d.conversation_id) = (t.user_id, t.conversation_id)
  and d.state = 'taken' and d.kind = 'message'`;

/** One statement has one snapshot, so the states are complete if it finds no changes. */
const selectStates = (query: string): string =>
  `select exists (select from ${SCHEMA}.changes) as has_changes,
     (select coalesce(json_agg(s), '[]') from (${query}) s) as states`;
const LOAD = selectStates(`select ${STATE}, (select json_agg(json_build_array(device_id, sequence))
    from ${SCHEMA}.deliveries d where ${IS_ACCEPTED}) as accepted
  from unnest($1::uuid[], $2::uuid[]) as m (${KEY}) join ${SCHEMA}.unread t using (${KEY})`);
const IS_USED = `(unread + mentions > 0 or notified -> 'shown' <> '{}' or notified ? 'extras')`;
const LOAD_USERS = `${selectStates(`select ${STATE} from ${SCHEMA}.unread t where user_id = any($1::uuid[]) and ${IS_USED}`)},
  array(select user_id::text from ${SCHEMA}.counted where user_id = any($1::uuid[])) as counted`;
const LIST_USERS = selectStates(
  `select user_id as "user" from ${SCHEMA}.unread where conversation_id = $1 and ${IS_USED}`,
);

/** Writes in key order, so that two workers cannot deadlock. `revision` orders `notified` against the rows of `changes`. */
function upsertStates(source: string, hasNotified: string): string {
  const hasCounts = '(t.epoch, t.position) <= (excluded.epoch, excluded.position)';
  const counts = ['unread', 'mentions', 'notify', 'mute_until', 'epoch', 'position'].map(
    (column) => `${column} = case when ${hasCounts} then excluded.${column} else t.${column} end`,
  );
  return `insert into ${SCHEMA}.unread as t select * from ${source} r where ${NOT_ERASED}
    order by ${KEY} on conflict (${KEY}) do update set ${counts.join()},
      notified = case when ${hasNotified} then excluded.notified else t.notified end,
      revision = case when ${hasNotified} then greatest(t.revision + 1, excluded.revision) else t.revision end
    where ${hasCounts} or ${hasNotified}`;
}

const MARK_RETRACTED = `retracted as (update ${SCHEMA}.deliveries d set state = 'read' from ${GIVEN} t
  where ${IS_ACCEPTED} and t.notified is not null and (d.sequence <= (t.notified ->> 'read')::bigint
    or d.sequence > coalesce((t.notified -> 'shown' -> d.device_id::text ->> -1)::bigint, 0))
    and not coalesce(t.notified -> 'shown' -> d.device_id::text, '[]') @> to_jsonb(d.sequence))`;
const SAVE = `with ${MARK_RETRACTED} ${upsertStates(GIVEN, '(excluded.notified is not null and t.epoch <= excluded.epoch)')}`;
/** Takes empty states. Returns the members whose stored state has a part that outlasts the merge. */
const REMOVE = `with ${MARK_RETRACTED}, found as materialized (
    select ${KEY}, t.epoch < r.epoch or (t.epoch = r.epoch and (t.position <= r.position or t.unread + t.mentions = 0)
      and coalesce(r.notified -> 'shown', ${NOTIFIED} -> 'shown', '{}') = '{}'
      and not coalesce(r.notified, ${NOTIFIED}, '{}') ? 'extras') as is_empty
    from ${GIVEN} r join ${SCHEMA}.unread t using (${KEY}) order by ${KEY} for update of t),
  removed as (delete from ${SCHEMA}.unread where (${KEY}) in (select ${KEY} from found where is_empty))
  select concat_ws(' ', ${KEY}) as key from found where not is_empty`;

/** The data of 0.4.0 can have unmerged states in `changes`. */
const MERGE_CHANGES = `with merged as (delete from ${SCHEMA}.changes where (batch, number) in (
    select batch, number from ${SCHEMA}.changes order by batch, number for update) returning states)
  ${upsertStates(
    `(select distinct on (${KEY}) s.* from merged, json_populate_recordset(null::${SCHEMA}.unread, states) s
      order by ${KEY}, epoch desc, position desc, revision desc nulls last)`,
    'coalesce(t.revision, 0) < excluded.revision',
  )}`;

export class PgUnreadStore implements UnreadStore {
  readonly #database: Pick<Database, 'query'>;

  constructor(database: Pick<Database, 'query'>) {
    this.#database = database;
  }

  async load(members: readonly Member[]): Promise<readonly UnreadState[]> {
    if (members.length === 0) return [];
    const values = [members.map(({ user }) => user), members.map((one) => one.conversation)];
    return (await this.#read('load', LOAD, values)).states.map(toState);
  }

  /** Needs no epoch, because a restore empties `counted`. */
  async loadUsers(users: readonly string[]): Promise<ReadonlyMap<string, UserStates>> {
    if (users.length === 0) return new Map();
    const found = await this.#read('load_users', LOAD_USERS, [users]);
    const [states, counted] = [
      Map.groupBy(found.states.map(toState), ({ user }) => user),
      new Set(found.counted),
    ];
    return new Map(
      users.map((user) => [user, { isCounted: counted.has(user), states: states.get(user) ?? [] }]),
    );
  }

  async listUsers(conversation: string): Promise<readonly string[]> {
    return (await this.#read('list_users', LIST_USERS, [conversation])).states.map(
      ({ user }) => user,
    );
  }

  async save(states: readonly UnreadState[]): Promise<void> {
    const empty = states.filter(isEmptyState);
    const removed = new Set(empty.map(getMemberKey));
    if (empty.length > 0)
      for (const row of await this.#query('remove', REMOVE, [toJson(empty)]))
        removed.delete(readText(row, 'key'));
    const kept = states.filter((state) => !removed.has(getMemberKey(state)));
    if (kept.length > 0) await this.#query('save', SAVE, [toJson(kept)]);
  }

  async finishRecount(users: readonly string[]): Promise<void> {
    const text = `insert into ${SCHEMA}.counted select user_id from unnest($1::uuid[]) as r (user_id)
      where ${NOT_ERASED} order by 1 on conflict do nothing`;
    await this.#query('counted', text, [users]);
  }

  async markStale(users?: readonly string[]): Promise<void> {
    const text = `delete from ${SCHEMA}.counted where $1::uuid[] is null or user_id = any($1::uuid[])`;
    await this.#query('uncount', text, [users ?? null]);
  }

  async saveInFlight(id: string, deliveries: readonly Delivery[]): Promise<void> {
    const entries = deliveries.map((one, i) =>
      toRoundEntry(one, i, { state: 'sending', note: QUEUED, delayMs: 0 }),
    );
    const remove = `delete from ${SCHEMA}.rounds where round_id = $1 and due_at is not null`;
    if (entries.length === 0) await this.#query('end_round', remove, [id]);
    else
      await this.#database.query({ name: 'push_save_round', text: SAVE_ROUND }, [
        id,
        null,
        CLAIM_MS,
        JSON.stringify(entries),
      ]);
  }

  async #read(
    name: string,
    text: string,
    values: readonly Value[],
  ): Promise<{ states: readonly StateRow[]; counted?: readonly string[] }> {
    let [row] = await this.#query(name, text, values);
    if (row?.['has_changes'] === true) {
      await this.#query('merge', MERGE_CHANGES, []);
      [row] = await this.#query(name, text, values);
    }
    return row as { states: readonly StateRow[] };
  }

  /** These tables can grow from a few rows to many within seconds. */
  #query(name: string, text: string, values: readonly Value[]): Promise<readonly Row[]> {
    return this.#database.query({ name: `push_${name}`, text, isReplanned: true }, values);
  }
}

function toState({ notified, accepted, ...counts }: StateRow): UnreadState {
  if (!accepted) return notified ? { ...counts, notified } : counts;
  const known = notified ?? NOT_NOTIFIED;
  const shown = { ...known.shown };
  for (const [device, sequence] of accepted.toSorted((a, b) => a[1] - b[1]))
    if (sequence > Math.max(known.read, shown[device]?.at(-1) ?? 0))
      shown[device] = [...(shown[device] ?? []), sequence];
  return { ...counts, notified: { ...known, shown } };
}

function toJson(states: readonly UnreadState[]): string {
  const rows = states.map(({ user, conversation, muteUntilMs, notified, ...counts }) => ({
    ...{ ...counts, user_id: user, conversation_id: conversation },
    mute_until: muteUntilMs === 0 ? null : new Date(muteUntilMs),
    ...(notified && { notified: { ...notified, epoch: counts.epoch }, revision: 1 }),
  }));
  return JSON.stringify(rows);
}
