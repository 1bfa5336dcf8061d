/** Restores the rows of users. This rule runs after the rule for erasures, which brings erased accounts back. */
import {
  type MergeRule,
  type PrepareOptions,
  merge,
} from '../../../../platform/database/restore-rules.ts';
import { buildNotice } from '../../../../platform/database/restore-notices.ts';
import type { DatabaseSession, Row } from '../../../../platform/database/database.ts';
import { FieldCipher } from '../../../../platform/database/field-cipher.ts';
import { readText, readBytes } from '../../../../platform/database/rows.ts';
import type { KeyWrap } from '../ports.ts';
import { NAME_COLUMNS, readNames, toEncryptedColumns } from './name-columns.ts';

export const PROFILE = ['picture_media_id', 'status', 'quiet_hours', 'commands', 'details_sealed'];
export const TOUCH = 'version = t.version + 1, updated_at = now()';
const ROWS_AT_ONCE = 500;

export const USERS_RULE: MergeRule = {
  ...merge(() => []),
  prepare: mergeUsers,
};

async function mergeUsers(session: DatabaseSession, options: PrepareOptions): Promise<void> {
  const { at, startAt, undoesEdits } = options;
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

/** The username, the privacy settings and an application user's role control access, so they keep their newest values. */
async function rewindProfile(
  session: DatabaseSession,
  cipher: FieldCipher,
  row: Row,
): Promise<void> {
  const id = readText(row, 'user_id');
  const [current = {}] = await session.run(
    `update users t set ${PROFILE.map((name) => `${name} = b.${name}`).join(', ')}, ${TOUCH},
       external_sealed = case when t.external_key = b.external_key and t.role_changed_at is not distinct from b.role_changed_at
         then b.external_sealed else t.external_sealed end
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

/** Returns the name of a returning account whose username belongs to another account. */
export function generateUsername(userId: string): string {
  return `user.${userId.slice('usr_'.length)}`;
}

/** User search omits application users, so their names are not indexed. */
export async function writeNames(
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

export async function forEachRow(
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

/** Returns the cipher of the restored rows. */
export async function openRestoredCipher(
  session: DatabaseSession,
  openKeyWrap: () => KeyWrap,
): Promise<FieldCipher> {
  const cipher = new FieldCipher();
  const [key] = await session.run('select wrapped from sealing_keys');
  if (key !== undefined) cipher.setSecret(openKeyWrap().unwrap(readBytes(key, 'wrapped')));
  return cipher;
}
