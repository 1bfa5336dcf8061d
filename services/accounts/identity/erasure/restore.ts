/**
 * Restores erasures and legal holds, and brings back the accounts whose erasure the operator undoes. Rows are
 * matched only by user ID, so a reused username or external ID never gives access to the previous owner's data.
 */
import {
  type MergeRule,
  type PrepareOptions,
  merge,
  combine,
  insertMissing,
} from '../../../../platform/database/restore-rules.ts';
import { type NoticeKind, buildNotice } from '../../../../platform/database/restore-notices.ts';
import type { DatabaseSession, Row } from '../../../../platform/database/database.ts';
import { readText, readUserId } from '../../../../platform/database/rows.ts';
import { buildEntryCheck } from '../../audit/restore.ts';
import { hashUsername, readNames, toEncryptedColumns } from '../users/name-columns.ts';
import { generateUsername, PROFILE, TOUCH, writeNames, forEachRow } from '../users/restore.ts';
import { CREATE_UNDONE_ERASURES, ERASURE } from './undone-erasures.ts';
import { buildErasureStart } from './erasure-start.ts';
import { PROFILE_PART } from './erasure-store.ts';

/** These audit log actions make the credentials in an earlier backup untrustworthy. */
const CREDENTIAL_ACTIONS = [
  'password.changed',
  'email.changed',
  'factor.added',
  'factor.removed',
  'admin.reset-password',
  'admin.remove-factors',
  'admin.unlink-user',
  'admin.set-claim-email',
  'admin.disable-user',
];

export const ERASURES_RULE: MergeRule = {
  ...merge(() => []),
  readsLaterBackups: true,
  prepare: mergeErasures,
  buildReplay: buildErasureReplay,
};

export const HOLDS_RULE: MergeRule = merge((merged) => [
  ...combine(merged, 'true'),
  ...(['usr', 'cnv'] as const).map((kind) =>
    buildNotice(
      kind === 'usr' ? 'returnedUserHolds' : 'returnedConversationHolds',
      kind,
      `${insertMissing(merged, `(kind = 'usr') = ${kind === 'usr'} and added_at <= ${merged.endAt}`)} returning held_id`,
    ),
  ),
]);

/** Also fills `returned` and `erased_accounts`, which the rules of other features read. */
async function mergeErasures(session: DatabaseSession, options: PrepareOptions): Promise<void> {
  for (const statement of buildErasureMerge(options)) await session.run(statement);
  await forEachRow(session, 'select * from returned order by user_id', (row) =>
    returnAccount(session, options, row),
  );
  await session.run(
    'create temp table erased_accounts on commit drop as select user_id from erasures',
  );
  await session.run('alter table erased_accounts add primary key (user_id)');
}

/** Decides which erased accounts return, and queues every other erasure whose effects the restored logs may lack. */
function buildErasureMerge({
  at,
  wantedAt,
  baseAt,
  skippedBaseAt,
  startAt,
  undoAfter,
}: PrepareOptions): string[] {
  const sources = ['erasures', 'base_erasures', 'next_erasures', 'later_erasures'];
  return [
    // The restore that began the logs' epoch may have undone the erasures of an earlier epoch.
    ...(skippedBaseAt === undefined ? [] : ['delete from base_erasures']),
    CREATE_UNDONE_ERASURES,
    // An account that was erased again after an undo stays erased.
    `create temp table erased on commit drop as select distinct on (user_id) *, asked_at > ${undoAfter} or (user_id, asked_at) in (
          select (image ->> 'user_id')::uuid, (image ->> 'asked_at')::timestamptz from undone_changes where kind = 'account.erased') as is_undone
      from (${sources.map((table) => `select ${ERASURE} from ${table}`).join(' union all ')}
        union all select * from parley_undone_erasures where asked_at > ${skippedBaseAt ?? baseAt}) e
      order by user_id, is_undone, asked_at, messages desc`,
    'analyze erased',
    // An account can be absent altogether if an earlier restore ignored the later backups.
    ...['next_users', 'base_users'].map(
      (
        table,
      ) => `insert into users select f.* from ${table} b, jsonb_populate_record(null::users, to_jsonb(b) ||
          '{"kind": "deleted", "role": "", "username": null, "username_key": null, "external_key": null}') f
        where not exists (select from users t where t.user_id = b.user_id)`,
    ),
    `create temp table returned on commit drop as
      select distinct on (b.user_id) b.*, e.asked_at, false as is_locked, false as is_invitation_revoked
      from (select *, true as is_from_next from next_users union all select *, false from base_users) b
        join users t using (user_id) left join erased e using (user_id)
      where t.kind = 'deleted' and b.kind <> 'deleted'
        and (e.asked_at is null or (e.asked_at > ${wantedAt} and b.created_at <= ${at} and e.is_undone))
      order by b.user_id, is_from_next desc`,
    'alter table returned add primary key (user_id)',
    `create temp table undone on commit drop as select ${ERASURE} from erased e join users t using (user_id)
      where e.is_undone and e.asked_at > ${at} and t.created_at <= ${at}
        and (t.kind <> 'deleted' or exists (select from returned r where r.user_id = e.user_id))`,
    buildNotice('returnedAccounts', 'usr', 'select user_id from undone'),
    'insert into parley_undone_erasures table undone except table parley_undone_erasures',
    'delete from erasures where user_id in (select user_id from undone)',
    'update sessions set revoked_at = now() where revoked_at is null and user_id in (select user_id from returned)',
    'delete from erased where user_id in (select user_id from undone)',
    ...(['lostAccounts', 'erasedAgain'] as const).map((kind) =>
      buildNotice(
        kind,
        'usr',
        `select user_id from erased join users using (user_id) where asked_at > ${at} and created_at <= ${at}
          and (is_undone and asked_at > ${wantedAt}) = ${kind === 'lostAccounts'}`,
      ),
    ),
    `insert into erasures (${ERASURE}, stage, parts, due_at)
      select ${ERASURE}, case when t.kind = 'deleted' and t.suspended_at is not null and t.beginnings = '{}' then 'rest' else 'chats' end, '[]', now()
      from erased e join users t using (user_id) on conflict do nothing`,
    ...buildErasureStart('select user_id from erased'),
    ...sources.map(
      (
        table,
      ) => `update erasures set is_spammer = true, messages = true where is_spammer is not true
        and (user_id, asked_at) in (select user_id, asked_at from ${table} where is_spammer)`,
    ),
    buildErasureReplay(startAt),
  ];
}

/**
 * Both stages remove the user from every conversation. `rest` also frees the username, so it must not run early.
 * The eraser skips the account's data if the record lists the profile.
 */
function buildErasureReplay(startAt: string): string {
  return `update erasures set stage = case when stage in ('traces', 'done') then 'rest' else 'chats' end, walked = null, due_at = now(),
      parts = (select coalesce(jsonb_agg(p), '[]') from jsonb_array_elements(parts) p
        where stage <> 'rest' or p ->> 'what' <> '${PROFILE_PART}')
    where (stage <> 'rest' or exists (select from users u where u.user_id = erasures.user_id and username_key is not null))
      and (asked_at > ${startAt} or stage in ('chats', 'account') or exists (
        select from jsonb_array_elements(parts) p where to_timestamp((p ->> 'timeMs')::bigint / 1e3) > ${startAt}))`;
}

/** The account returns without its sessions, devices, one-time codes and admin role. */
async function returnAccount(
  session: DatabaseSession,
  { cipher, baseAt, nextAt }: PrepareOptions,
  row: Row,
): Promise<void> {
  const [id, userId] = [readText(row, 'user_id'), readUserId(row)];
  const names = readNames(cipher, row);
  const backupAt = `case when r.is_from_next then ${nextAt} else ${baseAt} end`;
  const [found = {}] = await session.run(
    `select exists (select from users where user_id <> $1 and (username = $2 or username_key = $3)) as is_renamed,
       exists (select from users t where t.external_key = r.external_key) or exists (
         select from app_revocations v join erasures e on e.asked_at = v.revoked_at
         where v.external_key = r.external_key and v.revoked_at > r.asked_at) as is_detached,
       ${buildEntryCheck('$4', 'any($5)', backupAt)} as is_locked,
       ${buildEntryCheck('$4', "'admin.revoke-claim'", backupAt)} as is_invitation_revoked
     from returned r where user_id = $1`,
    [
      id,
      names.username,
      hashUsername(cipher, names.username),
      cipher.hash('audit about', userId),
      CREDENTIAL_ACTIONS,
    ],
  );
  const isRenamed = found['is_renamed'] === true;
  const isDetached = found['is_detached'] === true;
  const isLocked = found['is_locked'] === true;
  const columns = [
    ...PROFILE,
    'kind',
    'reads_privacy',
    'last_seen_privacy',
    'hides_time_zone',
    'last_seen_at',
  ];
  // A suspension that precedes the erasure is a separate decision, and stays.
  await session.run(
    `with r as (update returned set is_locked = $2, is_invitation_revoked = $5 where user_id = $1 returning *)
     update users t set ${columns.map((name) => `${name} = r.${name}`).join(', ')}, ${TOUCH},
       password_hash = case when $2 then '' else r.password_hash end,
       external_key = case when not $3 then r.external_key end,
       external_sealed = case when not $3 then r.external_sealed end,
       awaits_channels = r.awaits_channels and not $3, is_username_chosen = t.is_username_chosen or $2 or $4,
       suspended_at = case when $2 or $3 then now() else nullif(t.suspended_at, r.asked_at) end
     from r where t.user_id = r.user_id`,
    [id, isLocked, isDetached, isRenamed, found['is_invitation_revoked'] === true],
  );
  const username = isRenamed ? generateUsername(userId) : names.username;
  await writeNames(session, id, toEncryptedColumns(cipher, id, { ...names, username }));
  const report = (kind: NoticeKind): Promise<unknown> =>
    session.run(buildNotice(kind, 'usr', 'select $1::uuid'), [id]);
  if (isRenamed) await report('renamedAccounts');
  if (isDetached) await report('detachedAccounts');
  if (isLocked) await report('lockedAccounts');
}
