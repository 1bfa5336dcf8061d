/** Refolds the names of existing accounts after an upgrade changes how names are folded for search. */
import { setTimeout as sleep } from 'node:timers/promises';
import { toParleyError } from '../../../../core/errors.ts';
import type { Database, DatabaseSession, Value } from '../../../../platform/database/database.ts';
import { runTransaction } from '../../../../platform/database/migrate.ts';
import { buildSearchText, getSearchWords } from '../profiles/pg-user-words.ts';

/** Rename this whenever the folding changes, so that all names are folded again. */
const BACKFILL = 'user words 3';
const LOCK = 7_237_041_503;
const BATCH = 500;
const FIRST_ID = '00000000-0000-0000-0000-000000000000';

/**
 * Updates only accounts that have not changed since they were read, because a name that changed in the meantime has
 * already been refolded. Each row is locked before the comparison, because otherwise a concurrent change could be
 * overwritten with the old name.
 */
const REFOLD = `with given as (
    select * from unnest($1::uuid[], $2::bigint[], $3::text[]) as t (user_id, version, search_text)),
  same as (select g.user_id, g.search_text from given g
    join users u on u.user_id = g.user_id and u.version = g.version
    order by u.user_id for no key update of u),
  texts as (update users u set search_text = same.search_text from same
    where u.user_id = same.user_id and u.search_text <> same.search_text),
  words as (select w.user_id, w.word collate "C" as word
    from unnest($4::uuid[], $5::text[]) as w (user_id, word) join same on same.user_id = w.user_id),
  added as (insert into user_words (user_id, word) select user_id, word from words
    on conflict do nothing)
  delete from user_words w using same where w.user_id = same.user_id
    and not exists (select 1 from words where words.user_id = w.user_id and words.word = w.word)`;

/**
 * Processes one batch per transaction, so that rows are not locked for long and the work can resume after a crash. Only
 * one node runs the backfill at a time. Once it has finished, startup only checks its status. Limitation: nodes that are
 * still running the previous version fold names the old way.
 */
export async function refoldNames(database: Database, signal: AbortSignal): Promise<void> {
  let isMore = true;
  while (isMore && !signal.aborted)
    try {
      isMore = await runTransaction(database, refoldBatch, { signal });
    } catch (thrown) {
      if (signal.aborted) return;
      const { reason, retryAfterMs } = toParleyError(thrown);
      if (reason !== 'BACKEND_UNAVAILABLE' || retryAfterMs === undefined) throw thrown;
      // The database became unavailable, or there was a lock conflict.
      await sleep(retryAfterMs, undefined, { signal }).catch(() => undefined);
    }
}

/** Returns false if nothing is left to do or another node is doing the work. */
async function refoldBatch(session: DatabaseSession): Promise<boolean> {
  const [lock] = await session.run('select pg_try_advisory_xact_lock($1) as is_mine', [LOCK]);
  if (lock?.['is_mine'] !== true) return false;
  await session.run(
    'insert into backfills (name, position) values ($1, $2) on conflict (name) do nothing',
    [BACKFILL, FIRST_ID],
  );
  const [at] = await session.run('select position, finished_at from backfills where name = $1', [
    BACKFILL,
  ]);
  if (at === undefined || at['finished_at'] !== null) return false;
  const users = await session.run(
    `select user_id, version, username, display_name from users
      where user_id > $1 and sealed is null
      order by user_id limit ${BATCH}`,
    [String(at['position'])],
  );
  const isLast = users.length < BATCH;
  if (users.length > 0) await session.run(REFOLD, toRefoldedValues(users));
  await session.run(
    `update backfills set position = $2, finished_at = case when $3 then now() end where name = $1`,
    [BACKFILL, String(users.at(-1)?.['user_id'] ?? at['position']), isLast],
  );
  return !isLast;
}

function toRefoldedValues(users: readonly Readonly<Record<string, unknown>>[]): readonly Value[] {
  const ids = users.map((user) => String(user['user_id']));
  const names = users.map((user) => ({
    username: String(user['username']),
    displayName: String(user['display_name']),
  }));
  const words = names.map(getSearchWords);
  return [
    ids,
    users.map((user) => String(user['version'])),
    names.map(buildSearchText),
    words.flatMap((own, i) => own.map(() => ids[i] ?? '')),
    words.flat(),
  ];
}
