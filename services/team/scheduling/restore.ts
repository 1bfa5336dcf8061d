/** Restores scheduled messages and reminders, so that none is sent twice, or after its author canceled it. */
import {
  type MergeRule,
  type MergedTable,
  type PrepareOptions,
  merge,
  combine,
  insertMissing,
  HAS_ACCOUNT,
} from '../../../platform/database/restore-rules.ts';
import { buildNotice } from '../../../platform/database/restore-notices.ts';
import type { DatabaseSession } from '../../../platform/database/database.ts';

export const SCHEDULED_ITEMS_RULE: MergeRule = {
  ...merge(mergeScheduledItems),
  prepare: loadSentItems,
};

/** A scheduled message that was sent while the base backup ran has its text only in the backup before it. */
async function loadSentItems(
  session: DatabaseSession,
  { startAt, loadPrevious }: PrepareOptions,
): Promise<void> {
  const sent = `select user_id, item_id, version from scheduled_items t where state = 'sent' and kind = 'message'
    and to_timestamp(client_seq / 1e6) > ${startAt} - interval '1 minute' and not exists (select from base_scheduled_items b
      where (b.user_id, b.item_id) = (t.user_id, t.item_id) and b.encrypted is not null)`;
  if ((await session.run(`${sent} limit 1`)).length === 0) return;
  await session.run(
    'create temp table previous_items (like scheduled_items including defaults) on commit drop',
  );
  // If that backup is damaged, the report lists these messages as lost.
  await loadPrevious('scheduled_items', 'previous_items');
  await session.run(
    `insert into base_scheduled_items select p.* from previous_items p join (${sent}) s using (user_id, item_id, version)
     where p.encrypted is not null on conflict (user_id, item_id) do update
     set (state, encrypted, media_ids, session_id) = (excluded.state, excluded.encrypted, excluded.media_ids, excluded.session_id)`,
  );
}

/**
 * Only the log knows whether it contains an item that was claimed near the restore point. Each item that may be missing is
 * therefore proposed again with its original `client_seq`, in the original order, and the log discards duplicates.
 */
function mergeScheduledItems(merged: MergedTable): string[] {
  const { at, startAt, endAt, same } = merged;
  const claimedAt = 'to_timestamp(t.client_seq / 1e6)';
  const isOpen = (alias: string): string => `${alias}.state not in ('sent', 'canceled')`;
  // A negative number marks a repeat. The early attempt time puts repeats before every new claim.
  const repeat = `state = 'pending', failure = null, client_seq = -t.client_seq, attempt_at = to_timestamp(t.client_seq / 1e6 - 1e9)`;
  const content = 'encrypted = b.encrypted, media_ids = b.media_ids, session_id = b.session_id';
  const tables = ['scheduled_items', 'next_scheduled_items', 'base_scheduled_items'];
  const suspend = `state = 'failed', failure = null, attempt_at = null, client_seq = 0`;
  return [
    // A message that was sent while a backup ran still has its content.
    ...tables.map(
      (table) => `update ${table} t set ${repeat}
        where state = 'sending' or (state = 'sent' and encrypted is not null and created_at <= ${endAt})`,
    ),
    // These rows were pruned or erased, so nothing records whether they were sent or canceled.
    ...tables.slice(1).flatMap((base) => [
      buildNotice(
        'unsentScheduled',
        '',
        `update ${base} b set ${suspend} where state = 'pending' and client_seq >= 0 and ${HAS_ACCOUNT}
          and (kind = 'message' or due_at <= ${endAt}) and not exists (select from scheduled_items t where ${same('t', 'b')})
          returning item_id`,
      ),
      insertMissing({ ...merged, base }, HAS_ACCOUNT),
    ]),
    // An earlier restore may have reopened or renumbered an item that these logs contain.
    ...tables.slice(1).map(
      (
        table,
      ) => `update scheduled_items t set state = 'sent', client_seq = b.client_seq, version = b.version,
          attempt_at = null, encrypted = null, failure = null, media_ids = '{}', session_id = null
        from ${table} b where ${same('t', 'b')} and b.state = 'sent' and t.client_seq <> b.client_seq`,
    ),
    ...combine(merged, isOpen('n')),
    `update scheduled_items t set ${repeat}, ${content} from base_scheduled_items b
      where ${same('t', 'b')} and t.state = 'sent' and ${isOpen('b')} and t.version = b.version`,
    `update scheduled_items t set ${repeat} where ${claimedAt} > ${startAt} and state = 'sent' and kind = 'reminder'`,
    `update scheduled_items t set state = 'pending', failure = null, attempt_at = due_at
      where ${claimedAt} > ${endAt} and state = 'failed'`,
    // The author canceled or replaced this text, so it returns without being sent.
    buildNotice(
      'unsentScheduled',
      '',
      `update scheduled_items t set ${suspend}, ${content}, version = t.version + 1 from base_scheduled_items b
        where ${same('t', 'b')} and not ${isOpen('t')} and ${isOpen('b')} and (t.client_seq = 0 or ${claimedAt} > ${at})
        returning t.item_id`,
    ),
    buildNotice(
      'lostScheduled',
      '',
      `select item_id from scheduled_items t
        where state = 'sent' and kind = 'message' and created_at <= ${at} and ${claimedAt} > ${at}`,
    ),
  ];
}
