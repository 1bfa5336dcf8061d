/**
 * Logs token refreshes and new accounts. They are too frequent for an entry in each transaction, and a later backup
 * supersedes them. Triggers therefore only queue them, and they become short-lived entries when a node copies the log.
 */
import { MINUTE } from '../../../../core/units.ts';
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import type { Revocation, RevocationDescription } from '../contract.ts';

export const REFRESHED = 'session.refreshed';
export const CREATED = 'account.created';

/** The plaintext names, the credentials and the admin role are omitted. The last two have entries of their own. */
export const ACCOUNT_COLUMNS = `user_id, kind, sealed, username_key, beginnings, is_username_chosen, external_key, external_sealed,
  role_changed_at, status, reads_privacy, last_seen_privacy, created_at, updated_at, suspended_at, version`;

const TEXTS: ReadonlyMap<string, string> = new Map([
  [REFRESHED, 'refresh tokens replaced'],
  [CREATED, 'account created'],
]);
/** Together, these fit in one batch, so that they never delay a revocation. */
const REFRESHES_AT_ONCE = 8_000;
const ACCOUNTS_AT_ONCE = 500;
/** Leaves time for the nodes that have other destinations. */
const COPIED_KEPT_MS = 60 * MINUTE;
const PRUNED_AT_ONCE = 5_000;

/** A locked row is being replaced, and stays queued. */
const buildTake = (table: string, limit: number, condition = 'true'): string =>
  `delete from ${table} where ctid = any(array(select ctid from ${table} where ${condition}
    limit ${limit} for update skip locked)) returning *`;
/**
 * The queue has one row per session, so refreshes stay there while the caller has earlier ones to copy. Otherwise, each
 * failed write would add an entry, and nodes with different destinations would keep waking each other.
 */
const IS_COPIED = `not exists (select from revocations where kind = '${REFRESHED}' and (copy_order is null or copy_order > $1))`;
const LOG_REFRESHES = `with taken as (${buildTake('refreshed_sessions', REFRESHES_AT_ONCE, IS_COPIED)}),
  logged as (insert into revocations (source, kind, subject, detail)
    select 'accounts', '${REFRESHED}', '{}',
      jsonb_build_object('sessions', jsonb_agg(jsonb_build_array(session_id, refresh_count, key_generation)))
    from taken having count(*) > 0)
  select count(*) from taken`;
/** The row is a string, because JavaScript would round its `beginnings`. */
const LOG_ACCOUNTS = `with taken as (${buildTake('created_accounts', ACCOUNTS_AT_ONCE)}),
  logged as (insert into revocations (source, kind, subject, user_id, secrets)
    select 'accounts', '${CREATED}', jsonb_build_object('userId', parley_encode_id('usr', user_id::text)), user_id,
      jsonb_build_object('account', row_to_json(account)::text)
    from (select ${ACCOUNT_COLUMNS} from users
      where user_id = any(array(select user_id from taken)) and kind <> 'deleted' and sealed is not null) account)
  select count(*) from taken`;
const PRUNE_COPIED = `delete from revocations where revocation_id = any(array(select revocation_id from revocations
  where kind in ('${REFRESHED}', '${CREATED}') and happened_at < now() - interval '${COPIED_KEPT_MS} ms' and copy_order <= $1
  limit ${PRUNED_AT_ONCE}))`;
const APPLY_REFRESHES = `update sessions s
  set refresh_count = greatest(s.refresh_count, r.count), key_generation = greatest(s.key_generation, r.generation)
  from (select (e ->> 0)::uuid as id, max((e ->> 1)::bigint) as count, max((e ->> 2)::integer) as generation
    from jsonb_array_elements($1::text::jsonb) e group by 1) r
  where s.session_id = r.id and (r.count > s.refresh_count or r.generation > coalesce(s.key_generation, 0))`;

/** Returns undefined for the kinds that a trigger writes. */
export function describeQueuedKind(kind: string): RevocationDescription | undefined {
  const text = TEXTS.get(kind);
  return text === undefined ? undefined : { text, endsAccess: false, canUndo: false };
}

/** The caller has copied the entries up to the order `copied`. Returns true if more changes may be queued. */
export async function logQueuedChanges(session: DatabaseSession, copied: number): Promise<boolean> {
  const [refreshes] = await session.run(LOG_REFRESHES, [copied]);
  const [accounts] = await session.run(LOG_ACCOUNTS);
  await session.run(PRUNE_COPIED, [copied]);
  return (
    Number(refreshes?.['count']) === REFRESHES_AT_ONCE ||
    Number(accounts?.['count']) === ACCOUNTS_AT_ONCE
  );
}

/** Without a destination, nothing else empties the queues. Returns true if more rows may have expired. */
export async function pruneQueues(session: DatabaseSession, keptMs: number): Promise<boolean> {
  let hasMore = false;
  for (const table of ['refreshed_sessions', 'created_accounts']) {
    const pruned =
      await session.run(`delete from ${table} where ctid = any(array(select ctid from ${table}
      where queued_at < now() - interval '${keptMs} ms' limit ${PRUNED_AT_ONCE} for update skip locked)) returning 1`);
    hasMore ||= pruned.length === PRUNED_AT_ONCE;
  }
  return hasMore;
}

/**
 * Returns the entries that a restored table needs. A day of refreshes can exceed the size limit of a statement, and the
 * destination keeps them for the next restore. An undone entry needs only its ID.
 */
export function omitRefreshes(entries: readonly Revocation[]): Revocation[] {
  return entries.flatMap((entry) => {
    if (entry.kind !== REFRESHED) return entry;
    return entry.isUndone ? { ...entry, detail: {} } : [];
  });
}

/** Raises each session's token number and key generation, so that the tokens that were replaced stay invalid. */
export async function applyRefreshes(
  session: DatabaseSession,
  entries: readonly Revocation[],
): Promise<void> {
  for (const { kind, detail } of entries)
    if (kind === REFRESHED)
      await session.run(APPLY_REFRESHES, [JSON.stringify(detail['sessions'])]);
}
