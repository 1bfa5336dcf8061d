/**
 * The statements of the `rounds` table, where one row describes many deliveries. A row with `due_at` lists a worker's
 * unanswered notifications. A row without it is a trace, and does not change.
 */
import { KEYS, NOT_ERASED, SCHEMA } from './push-schema.ts';

const ARRAYS =
  'users, devices, conversations, sequences, kinds, message_times, states, notes, delays';
const FIELDS =
  'user_id, device_id, conversation_id, sequence, kind, message_ms, state, note, delay_ms';
const ENTRIES = `unnest(${ARRAYS}) as e (${FIELDS})`;
const MESSAGE_AT = `timestamptz 'epoch' + message_ms * interval '1 ms'`;
const COLUMNS = `created_at, due_at, message_keys, ${ARRAYS}`;

/** Takes the ID, the start time, the claim's duration or null, and the results of `toRoundEntry`. */
export const SAVE_ROUND: string = `insert into ${SCHEMA}.rounds (round_id, ${COLUMNS})
  select $1, coalesce($2, now()), now() + $3 * interval '1 ms', array_agg(distinct key),
    ${FIELDS.replaceAll(/\w+/g, 'array_agg($& order by n)')}
  from json_to_recordset($4::json) as r (n integer, key integer, user_id uuid, device_id uuid, conversation_id uuid,
    sequence bigint, kind text, message_ms bigint, state text, note text, delay_ms integer)
  where ${NOT_ERASED} having count(*) > 0
  on conflict (round_id) do update set (${COLUMNS}) = row(${COLUMNS.replaceAll(/\w+/g, 'excluded.$&')})`;

/** Closes the rounds whose claims have expired, and gives each of their deliveries a row that is due. */
export const RECOVER_ROUNDS: string = `with expired as (update ${SCHEMA}.rounds set due_at = null where round_id = any(array(
    select round_id from ${SCHEMA}.rounds where due_at <= now() limit 100 for update skip locked)) returning *)
  insert into ${SCHEMA}.deliveries (${KEYS}, user_id, message_at, state, due_at, log)
  select ${KEYS}, user_id, ${MESSAGE_AT}, 'waiting', now(), jsonb_build_array(
    jsonb_build_object('atMs', round(date_part('epoch', created_at) * 1000), 'what', note),
    jsonb_build_object('atMs', round(date_part('epoch', now()) * 1000), 'what', $1::text))
  from expired, ${ENTRIES} where state = 'sending' and user_id is not null
  order by ${KEYS} on conflict do nothing`;

/** Returns a message's entries, including its retractions. The most conclusive entry for a device comes last. */
export const TRACE_ROUNDS: string = `select e.*, r.created_at, r.due_at, ${MESSAGE_AT} as message_at,
    coalesce(d.push_provider, '') as provider
  from ${SCHEMA}.rounds r, ${ENTRIES} left join devices d using (device_id)
  where (due_at is not null or (due_at is null and message_keys @> array[$1::integer]))
    and sequence = $2 and conversation_id::text like '%' || $3
    and (e.kind = 'read' or message_ms = coalesce($4, message_ms))
  order by e.state = 'taken', e.state <> 'sending', r.created_at`;
