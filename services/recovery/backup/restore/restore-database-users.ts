/**
 * Merges accounts and erasures in a restore. Rows are matched only by user ID, so a reused username or external ID never
 * gives access to the previous owner's data. restore-database-rules.ts describes the temporary tables.
 */
import type { DatabaseSession, Row } from '../../../../platform/database/database.ts';
import type { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { readText, readUserId } from '../../../../platform/database/rows.ts';
import {
  hashUsername,
  NAME_COLUMNS,
  readNames,
  toEncryptedColumns,
} from '../../../accounts/identity/users/name-columns.ts';
import { CREATE_UNDONE_ERASURES, ERASURE } from '../../inventory/tables.ts';
import { buildReplays } from './restore-database-replays.ts';
import type { RestorePoint } from './restore-database-rules.ts';
import { buildNotice, type NoticeKind } from './restore-report.ts';

interface MergeUsersOptions extends RestorePoint {
  readonly cipher: FieldCipher;
  /** The time of the next backup, as an SQL expression. */
  readonly nextAt: string;
  /** Undone erasures apply again only if they were requested after this time, which is an SQL expression. */
  readonly undoneAfter: string;
}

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
const PROFILE = ['picture_media_id', 'status', 'quiet_hours', 'commands', 'details_sealed'];
const TOUCH = 'version = t.version + 1, updated_at = now()';
const ROWS_AT_ONCE = 500;

/** The temporary table `later_erasures` must hold the erasures that later backups record. */
export async function mergeUsers(
  session: DatabaseSession,
  options: MergeUsersOptions,
): Promise<void> {
  const { at, startAt, undoesEdits } = options;
  for (const statement of buildErasureMerge(options)) await session.run(statement);
  await forEachRow(session, 'select * from returned order by user_id', (row) =>
    returnAccount(session, options, row),
  );
  for (const statement of [
    buildNotice(
      'laterAccounts',
      'usr',
      `select user_id from users where created_at > ${at} and kind <> 'deleted'`,
    ),
    buildNotice(
      'laterAdmins',
      'usr',
      `select user_id from users t where role = 'admin' and updated_at > ${at}
        and not exists (select from base_users b where b.user_id = t.user_id and b.role = 'admin' and b.updated_at <= ${at})`,
    ),
    buildNotice(
      'disabledAccounts',
      'usr',
      `select user_id from users where suspended_at > ${at} and kind <> 'deleted' except select user_id from returned`,
    ),
    `update users set awaits_channels = true where created_at > ${startAt}`,
    `delete from next_users where kind = 'deleted'`,
    `delete from base_users b using next_users n where n.user_id = b.user_id and n.updated_at <= ${at}`,
    'insert into base_users select * from next_users on conflict do nothing',
  ])
    await session.run(statement);
  if (!undoesEdits) return;
  await forEachRow(
    session,
    `select b.* from base_users b join users t using (user_id)
      where t.updated_at <> b.updated_at and 'deleted' not in (t.kind, b.kind)`,
    (row) => rewindProfile(session, options.cipher, row),
  );
}

/** Decides which erased accounts return, and queues every other erasure whose effects the restored logs may lack. */
function buildErasureMerge({
  at,
  wantedAt,
  undoneAfter,
  startAt,
  eraseAgain,
}: MergeUsersOptions): string[] {
  const sources = ['erasures', 'base_erasures', 'next_erasures', 'later_erasures'];
  return [
    CREATE_UNDONE_ERASURES,
    `create temp table erased on commit drop as select distinct on (user_id) * from (
        ${sources.map((table) => `select ${ERASURE} from ${table}`).join(' union all ')}
        union all select * from parley_undone_erasures where asked_at > ${undoneAfter}) e
      order by user_id, asked_at, messages desc`,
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
        and (e.asked_at is null or (e.asked_at > ${wantedAt} and b.created_at <= ${at} and ${!eraseAgain}))
      order by b.user_id, is_from_next desc`,
    'alter table returned add primary key (user_id)',
    `create temp table undone on commit drop as select e.* from erased e join users t using (user_id)
      where ${!eraseAgain} and e.asked_at > ${at} and t.created_at <= ${at}
        and (t.kind <> 'deleted' or exists (select from returned r where r.user_id = e.user_id))`,
    buildNotice('returnedAccounts', 'usr', 'select user_id from undone'),
    'insert into parley_undone_erasures table undone except table parley_undone_erasures',
    'delete from erasures where user_id in (select user_id from undone)',
    'update sessions set revoked_at = now() where revoked_at is null and user_id in (select user_id from returned)',
    'delete from erased where user_id in (select user_id from undone)',
    buildNotice(
      eraseAgain ? 'erasedAgain' : 'lostAccounts',
      'usr',
      `select user_id from erased join users using (user_id) where asked_at > ${wantedAt} and created_at <= ${at}`,
    ),
    buildNotice(
      'erasedAgain',
      'usr',
      `select user_id from erased join users using (user_id) where asked_at > ${at} and asked_at <= ${wantedAt} and created_at <= ${at}`,
    ),
    // The next four statements match the start of an erasure in pg-erasures.ts.
    `insert into app_revocations select external_key, now() from users join erased using (user_id)
      where external_key is not null on conflict (external_key) do update set revoked_at = now()`,
    `insert into erasures (${ERASURE}, stage, parts, due_at)
      select e.*, case when t.kind = 'deleted' and t.suspended_at is not null and t.beginnings = '{}' then 'rest' else 'chats' end, '[]', now()
      from erased e join users t using (user_id) on conflict do nothing`,
    `update users t set kind = 'deleted', suspended_at = coalesce(suspended_at, now()), role = '', external_key = null, ${TOUCH}
      where (kind <> 'deleted' or suspended_at is null) and user_id in (select user_id from erased)`,
    'update sessions set revoked_at = now() where revoked_at is null and user_id in (select user_id from erased)',
    ...sources.map(
      (
        table,
      ) => `update erasures set is_spammer = true, messages = true where is_spammer is not true
        and (user_id, asked_at) in (select user_id, asked_at from ${table} where is_spammer)`,
    ),
    buildReplays(startAt).erasures,
  ];
}

/** The account returns without its sessions, devices, one-time codes and admin role. */
async function returnAccount(
  session: DatabaseSession,
  { cipher, baseAt, nextAt }: MergeUsersOptions,
  row: Row,
): Promise<void> {
  const [id, userId] = [readText(row, 'user_id'), readUserId(row)];
  const names = readNames(cipher, row);
  const [found = {}] = await session.run(
    `select exists (select from users where user_id <> $1 and (username = $2 or username_key = $3)) as is_renamed,
       exists (select from users t where t.external_key = r.external_key) or exists (
         select from app_revocations v join erasures e on e.asked_at = v.revoked_at
         where v.external_key = r.external_key and v.revoked_at > r.asked_at) as is_detached,
       exists (select from audit_log where about_key = $4 and act = any($5)
         and acted_at > case when r.is_from_next then ${nextAt} else ${baseAt} end) as is_locked,
       exists (select from audit_log where about_key = $4 and act = 'admin.revoke-claim'
         and acted_at > case when r.is_from_next then ${nextAt} else ${baseAt} end) as is_invitation_revoked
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
  const username = isRenamed ? `user.${userId.slice('usr_'.length)}` : names.username;
  await writeNames(session, id, toEncryptedColumns(cipher, id, { ...names, username }));
  const report = (kind: NoticeKind): Promise<unknown> =>
    session.run(buildNotice(kind, 'usr', 'select $1::uuid'), [id]);
  if (isRenamed) await report('renamedAccounts');
  if (isDetached) await report('detachedAccounts');
  if (isLocked) await report('lockedAccounts');
}

/** The username and the privacy settings control access, so they keep their newest values. */
async function rewindProfile(
  session: DatabaseSession,
  cipher: FieldCipher,
  row: Row,
): Promise<void> {
  const id = readText(row, 'user_id');
  const [current = {}] = await session.run(
    `update users t set ${PROFILE.map((name) => `${name} = b.${name}`).join(', ')}, ${TOUCH},
       external_sealed = case when t.external_key = b.external_key then b.external_sealed else t.external_sealed end
     from base_users b where t.user_id = $1 and b.user_id = $1 returning t.*`,
    [id],
  );
  const { username } = readNames(cipher, current);
  await writeNames(
    session,
    id,
    toEncryptedColumns(cipher, id, { ...readNames(cipher, row), username }),
  );
}

/** User search omits application users, so their names are not indexed. */
async function writeNames(
  session: DatabaseSession,
  id: string,
  columns: ReturnType<typeof toEncryptedColumns>,
): Promise<void> {
  await session.run(
    `with words as (delete from user_words where user_id = $1)
     update users set (${NAME_COLUMNS}) = ($2, $3, $4, $5, $6, $7, $8, case when external_key is null then $9::bigint[] end)
     where user_id = $1`,
    [id, ...columns],
  );
}

async function forEachRow(
  session: DatabaseSession,
  query: string,
  work: (row: Row) => Promise<void>,
): Promise<void> {
  await session.run(`declare merged cursor for ${query}`);
  for (;;) {
    const rows = await session.run(`fetch ${ROWS_AT_ONCE} from merged`);
    if (rows.length === 0) break;
    for (const row of rows) await work(row);
  }
  await session.run('close merged');
}
