/** The statements behind push-ledger.ts. Each one covers a whole round. */
import { SCHEMA as CONSUMERS } from '../../platform/journal/shared-positions.ts';
import type { Database, Row, Value } from '../../platform/database/database.ts';
import { readNumber, readOptionalTime, readText, readTime } from '../../platform/database/rows.ts';
import type { Member, MemberState } from './member-state.ts';
import { SCHEMA } from './push-schema.ts';
import {
  getDeliveryKey,
  KEYS,
  QUEUED,
  readDelivery,
  readDeliveryKey,
  toRecord,
  type Delivery,
  type DeliveryWrite,
  type MessageRef,
  type Settlement,
  type TracedDelivery,
} from './push-tables.ts';
import type { ChangeRow } from './recent-changes.ts';

export interface RoundEntry {
  readonly write: DeliveryWrite;
  /** The push service's response. */
  result?: Settlement;
}

/** A row of `rounds`. */
export interface Round {
  readonly id: string;
  readonly createdMs: number;
  readonly entries: readonly RoundEntry[];
}

/** The range of messages that a device has accepted according to the `deliveries` table. */
export interface AcceptedRange extends Member {
  readonly device: string;
  readonly first: number;
  readonly last: number;
}

interface Snapshot {
  readonly states: readonly MemberState[];
  readonly accepted: readonly AcceptedRange[];
}

interface RoundSnapshot extends Snapshot {
  /** The keys of the messages' rows in `deliveries`. */
  readonly existing: readonly string[];
  /** The members whose accounts are deleted. */
  readonly erased: readonly string[];
  readonly batches: readonly string[];
  readonly changes: readonly ChangeRow[];
  readonly workers: number;
}

interface RoundWrite {
  /** The node's time. Required with `opened` or `rows`. */
  readonly nowMs: number;
  readonly opened: readonly Round[];
  readonly closed: readonly Round[];
  /** The deliveries that get their own row. */
  readonly rows: readonly RoundEntry[];
  readonly changes: readonly ChangeRow[];
  /** Written directly to `unread`. */
  readonly states: readonly MemberState[];
}

/** The same rule as `resolveNotifyLevel`. */
const COUNTED = `case
  when mute_until > now() or (mute_until is null and notify in ('mentions', 'none'))
    then case notify when 'mentions' then mentions else 0 end
  when mute_until is null and notify = 'always' then unread
  when notify_level = 'none' then 0
  when notify_level = 'mentions' and notify <> 'direct' then mentions
  else unread end`;
/** A worker's memory must not bring back the rows of an account that was erased in the meantime. */
const NOT_ERASED = `(select u.kind from users u where u.user_id = r.user_id) is distinct from 'deleted'`;
const ENTRIES = `unnest(users, devices, conversations, sequences, kinds, message_times, states, notes, delays)
  as e (user_id, device_id, conversation_id, sequence, kind, message_ms, state, note, delay_ms)`;
const MESSAGE_AT = `timestamptz 'epoch' + message_ms * interval '1 ms'`;

const toArray = (query: string): string => `(select coalesce(json_agg(a), '[]') from (${query}) a)`;
const fromJson = (table: string, json: string): string =>
  `json_populate_recordset(null::${SCHEMA}.${table}, ${json}::json)`;
const selectAccepted = (condition: string): string =>
  `select user_id as "user", conversation_id as conversation, device_id as device,
     min(sequence) as first, max(sequence) as last
   from ${SCHEMA}.deliveries where ${condition} and state = 'taken' and kind = 'message' group by 1, 2, 3`;

/** The SQL form of `mergeStates`. It writes in key order, so that two workers cannot deadlock. */
function upsertStates(source: string): string {
  const hasCounts = '(t.epoch, t.position) <= (excluded.epoch, excluded.position)';
  const hasNotified = 'coalesce(t.revision, 0) < excluded.revision';
  const take = (columns: readonly string[], when: string): string =>
    columns
      .map((one) => `${one} = case when ${when} then excluded.${one} else t.${one} end`)
      .join();
  return `insert into ${SCHEMA}.unread as t select * from ${source} r where ${NOT_ERASED}
    order by user_id, conversation_id on conflict (user_id, conversation_id) do update
    set ${take(['unread', 'mentions', 'notify', 'mute_until', 'epoch', 'position'], hasCounts)},
      ${take(['notified', 'revision'], hasNotified)}
    where ${hasCounts} or ${hasNotified}`;
}

const MEMBERS = 'unnest($1::uuid[], $2::uuid[]) as m (member, conversation)';
const IS_MEMBER = '(user_id, conversation_id) = (m.member, m.conversation)';
/** One statement has one snapshot, so it finds each change either in `changes` or in `unread`. */
const LOAD = `select
  ${toArray(`select u.* from ${MEMBERS} join ${SCHEMA}.unread u on ${IS_MEMBER}`)} as states,
  ${toArray(`select d.* from ${MEMBERS}, lateral (${selectAccepted(IS_MEMBER)}) d`)} as accepted,
  array(select concat_ws(' ', ${KEYS}) from unnest($3::uuid[], $4::bigint[]) as m (conversation_id, sequence)
    join ${SCHEMA}.deliveries using (conversation_id, sequence)) as existing,
  array(select user_id::text from users where user_id = any($1::uuid[]) and kind = 'deleted') as erased,
  array(select batch::text from ${SCHEMA}.changes c group by c.batch) as batches,
  ${toArray(`select batch, number, states from ${SCHEMA}.changes
    where number > coalesce(($5::jsonb ->> batch::text)::integer, 0)`)} as changes,
  (select count(distinct holder)::integer from ${CONSUMERS}.positions
    where consumer = 'push' and held_until > now()) as workers`;

const LOAD_SHOWN = `select ${toArray(selectAccepted('user_id = any($1::uuid[])'))} as accepted,
  ${toArray(`select * from ${SCHEMA}.unread
    where user_id = any($1::uuid[]) and notified -> 'shown' <> '{}'`)} as states`;

/** Converts the end of a claim from the node's clock to the database's. */
const CLAIM_END = `now() + (due_at - $6::timestamptz)`;
const WRITE = `with opened as (insert into ${SCHEMA}.rounds
    select round_id, created_at, ${CLAIM_END}, message_keys, users, devices, conversations, sequences, kinds,
      message_times, states, notes, delays from ${fromJson('rounds', '$1')}),
  closed as (update ${SCHEMA}.rounds t set (due_at, states, notes, delays) = row(null, r.states, r.notes, r.delays)
    from ${fromJson('rounds', '$2')} r where t.round_id = r.round_id and t.due_at is not null),
  changed as (insert into ${SCHEMA}.changes (batch, number, states)
    select batch, number, states from ${fromJson('changes', '$4')}),
  merged as (${upsertStates(fromJson('unread', '$5'))})
  insert into ${SCHEMA}.deliveries select ${KEYS}, user_id, message_at, state,
    case state when 'sending' then ${CLAIM_END} else due_at end, tries, log from ${fromJson('deliveries', '$3')} r
  where ${NOT_ERASED} order by ${KEYS} on conflict do nothing returning ${KEYS}`;

const MERGE = `with merged as (delete from ${SCHEMA}.changes where (batch, number) in (
    select batch, number from ${SCHEMA}.changes
    where batch = $1 or created_at < now() - $2 * interval '1 ms' for update skip locked) returning states)
  ${upsertStates(`(select distinct on (user_id, conversation_id) s.* from merged, ${fromJson('unread', 'states')} s
    order by user_id, conversation_id, epoch desc, position desc, revision desc nulls last)`)}`;

const RECOVER = `with expired as (update ${SCHEMA}.rounds set due_at = null where round_id = any(array(
    select round_id from ${SCHEMA}.rounds where due_at <= now() limit 100 for update skip locked)) returning *)
  insert into ${SCHEMA}.deliveries (${KEYS}, user_id, message_at, state, due_at, log)
  select ${KEYS}, user_id, ${MESSAGE_AT}, 'waiting', now(), jsonb_build_array(
    jsonb_build_object('atMs', round(date_part('epoch', created_at) * 1000), 'what', note),
    jsonb_build_object('atMs', round(date_part('epoch', now()) * 1000),
      'what', 'the worker did not record a response'))
  from expired, ${ENTRIES} where state = 'sending' and user_id is not null
  order by ${KEYS} on conflict do nothing`;

const selectCounts = (source: string): string =>
  `(select user_id, conversation_id, epoch, position, ${COUNTED} as count
    from ${source} s left join notification_settings using (user_id) where user_id = any($1::uuid[]))`;
const BADGES = `select user_id, coalesce(sum(case when (r.epoch, r.position) > (t.epoch, t.position)
    then r.count else coalesce(t.count, r.count) end), 0)::integer as badge
  from (${selectCounts(`${SCHEMA}.unread`)} t
    full join ${selectCounts(fromJson('unread', '$2'))} r using (user_id, conversation_id))
    full join (select user_id, true as is_counted from ${SCHEMA}.counted
      where user_id = any($1::uuid[])) c using (user_id)
  group by user_id having bool_or(is_counted)`;

const TRACE = `select e.*, r.created_at, r.due_at, ${MESSAGE_AT} as message_at, coalesce(d.push_provider, '') as provider
  from ${SCHEMA}.rounds r, ${ENTRIES} left join devices d using (device_id)
  where (due_at is not null or (due_at is null and message_keys @> array[$1::integer]))
    and sequence = $2 and conversation_id::text like '%' || $3
    and (e.kind = 'read' or message_ms = coalesce($4, message_ms))`;

export class RoundTables {
  readonly #database: Pick<Database, 'query'>;

  constructor(database: Pick<Database, 'query'>) {
    this.#database = database;
  }

  /** Reads what is stored about these members and messages, and the changes after `cursors`. */
  async load(
    members: readonly Member[],
    deliveries: readonly Delivery[],
    cursors: Record<string, number>,
  ): Promise<RoundSnapshot> {
    const messages = [
      ...new Map(deliveries.map((one) => [`${one.conversation} ${one.sequence}`, one])).values(),
    ];
    const statement = { name: 'push_load', text: LOAD, isRead: true, isReplanned: true };
    const [row] = await this.#database.query(statement, [
      members.map(({ user }) => user),
      members.map(({ conversation }) => conversation),
      messages.map(({ conversation }) => conversation),
      messages.map(({ sequence }) => sequence),
      JSON.stringify(cursors),
    ]);
    return row as unknown as RoundSnapshot;
  }

  /** Reads the notifications that these users' devices display, in all conversations. */
  async loadShown(users: readonly string[]): Promise<Snapshot> {
    const [row] = await this.#read('load_shown', LOAD_SHOWN, [users]);
    return row as unknown as Snapshot;
  }

  /** Writes everything atomically. Returns the keys of the rows that no other worker had inserted. */
  async write(write: Partial<RoundWrite>): Promise<Set<string>> {
    const { opened = [], closed = [], rows = [], changes = [], states = [] } = write;
    const parts = [opened.map(toRound), closed.map(toOutcomes), rows.map(toRow), changes, states];
    if (parts.every(({ length }) => length === 0)) return new Set();
    const values = [...parts.map((part) => JSON.stringify(part)), new Date(write.nowMs ?? 0)];
    const inserted = await this.#database.query({ name: 'push_round', text: WRITE }, values);
    return new Set(inserted.map((row) => getDeliveryKey(readDeliveryKey(row))));
  }

  /** Moves a batch from `changes` to `unread`, along with any changes older than `abandonedMs`. */
  async merge(batch: string, abandonedMs: number): Promise<void> {
    await this.#database.query({ name: 'push_merge', text: MERGE }, [batch, abandonedMs]);
  }

  /** Closes the rounds whose claims have expired, and gives each of their unanswered deliveries a row that is due. */
  async recover(): Promise<void> {
    await this.#database.query({ name: 'push_recover', text: RECOVER }, []);
  }

  async badges(
    users: readonly string[],
    changed: readonly MemberState[],
  ): Promise<ReadonlyMap<string, number>> {
    const counts = JSON.stringify(changed.map((state) => ({ ...state, notified: null })));
    const rows = await this.#read('badges', BADGES, [users, counts]);
    return new Map(rows.map((row) => [readText(row, 'user_id'), readNumber(row, 'badge')]));
  }

  /** Returns the message's entries, including its retractions. */
  async trace(message: MessageRef): Promise<readonly TracedDelivery[]> {
    const { sequence, conversation, timeMs = null } = message;
    const values = [getMessageKey(message), sequence, conversation, timeMs];
    return (await this.#read('trace_rounds', TRACE, values)).map((row) => {
      const [state, atMs] = [readText(row, 'state'), readTime(row, 'created_at')];
      const last = { atMs: atMs + readNumber(row, 'delay_ms'), what: readText(row, 'note') };
      return {
        ...readDelivery(row),
        provider: readText(row, 'provider'),
        state,
        dueMs: state === 'sending' ? readOptionalTime(row, 'due_at') : undefined,
        log: state === 'taken' ? [{ atMs, what: QUEUED }, last] : [last],
      };
    });
  }

  #read(name: string, text: string, values: readonly Value[]): Promise<readonly Row[]> {
    return this.#database.query({ name: `push_${name}`, text, isRead: true }, values);
  }
}

/** A 32-bit hash of the part of the conversation's ID that a message ID contains, and the sequence number. */
function getMessageKey({ conversation, sequence }: MessageRef): number {
  return Number.parseInt(conversation.slice(-8), 16) ^ sequence;
}

function toRound(round: Round): object {
  const writes = round.entries.map(({ write }) => write);
  const dueMs = writes.find(({ state }) => state === 'sending')?.dueMs;
  return {
    ...toOutcomes(round),
    created_at: new Date(round.createdMs),
    due_at: dueMs === undefined ? null : new Date(dueMs),
    message_keys: [...new Set(writes.map(getMessageKey))],
    users: writes.map(({ user }) => user),
    devices: writes.map(({ device }) => device),
    conversations: writes.map(({ conversation }) => conversation),
    sequences: writes.map(({ sequence }) => sequence),
    kinds: writes.map(({ kind }) => kind),
    message_times: writes.map(({ timeMs }) => Math.round(timeMs)),
  };
}

function toOutcomes({ id, createdMs, entries }: Round): object {
  const outcomes = entries.map(({ write, result }) => (result?.state === 'taken' ? result : write));
  return {
    round_id: id,
    states: outcomes.map(({ state }) => state),
    notes: outcomes.map(({ said }) => said.what),
    // The wall clock may have jumped, and the column has 32 bits.
    delays: outcomes.map(({ said }) => Math.max(0, (said.atMs - createdMs) | 0)),
  };
}

function toRow({ write, result }: RoundEntry): object {
  if (result === undefined) return { ...toRecord(write), tries: 0 };
  return { ...toRecord(result), tries: Number(result.tried), log: [write.said, result.said] };
}
