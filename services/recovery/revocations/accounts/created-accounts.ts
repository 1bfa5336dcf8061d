/**
 * Brings back the application users and SSO users that a restored database lacks. Their next sign-in would otherwise
 * create them with a new ID, to which no ban, block or disabling applies.
 */
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import { BUILT_IN, getApplicationOfId } from '../../../../core/rules/application.ts';
import type { DatabaseSession, Row } from '../../../../platform/database/database.ts';
import { readNumber, readText, readUserId, toUuid } from '../../../../platform/database/rows.ts';
import { LIST_APPLICATION_IDS } from '../../../accounts/applications/restore.ts';
import { UNLINK_ACCOUNTS } from '../../../accounts/identity/sign-in/restore.ts';
import type { KeyWrap } from '../../../accounts/identity/ports.ts';
import { readNames, toEncryptedColumns } from '../../../accounts/identity/users/name-columns.ts';
import {
  generateUsername,
  openRestoredCipher,
  writeNames,
} from '../../../accounts/identity/users/restore.ts';
import type { Revocation } from '../contract.ts';
import { ACCOUNT_COLUMNS, CREATED } from './queued-changes.ts';

const ROWS_AT_ONCE = 500;
const GIVEN = 'jsonb_populate_recordset(null::users, $1::text::jsonb) n';
/** The merge rules erase these accounts later, but their successors need the names now. */
const FREE_NAMES = ['external_key', 'username_key'].map(
  (column) => `update users t set ${column} = null from ${GIVEN}
    where t.${column} = n.${column} and t.user_id = any($2::uuid[])`,
);
const buildInsert = (
  values: string,
): string => `insert into users (${ACCOUNT_COLUMNS}, password_hash, display_name, search_text, profile_pic_url, status_text)
  select ${values}, '', '', '', '', '' from ${GIVEN} where $2 or external_key is not null on conflict do nothing`;
const INSERT = buildInsert(ACCOUNT_COLUMNS);
/** Runs after `INSERT`, so it adds only the accounts whose username is taken. Username changes are not logged. */
const INSERT_UNNAMED = `${buildInsert(
  ACCOUNT_COLUMNS.replace('username_key', 'null').replace('is_username_chosen', 'true'),
)} returning user_id, sealed`;

/**
 * Takes the entries that are not undone and that the database lacks. Call this before you apply them, so that an
 * account's other entries, such as its SSO link, find the account. An incomplete log restores no SSO links and no
 * applications, so their accounts are skipped. Returns the UUIDs of the accounts that got a generated username.
 */
export async function insertCreatedAccounts(
  session: DatabaseSession,
  missing: readonly Revocation[],
  {
    isLogComplete,
    openKeyWrap,
  }: { readonly isLogComplete: boolean; readonly openKeyWrap: () => KeyWrap },
): Promise<string[]> {
  const erased = new Set(
    missing.filter(({ kind }) => kind === 'account.erased').map(readErasedUser),
  );
  const applications = new Set<number>([BUILT_IN]);
  for (const row of await session.run(LIST_APPLICATION_IDS))
    applications.add(readNumber(row, 'application_id'));
  const accounts = missing
    .filter(({ kind, userId = '' }) => kind === CREATED && !erased.has(userId))
    .filter(
      ({ subject }) =>
        isLogComplete || applications.has(getApplicationOfId(subject['userId'] ?? '')),
    )
    .map(({ secrets }) => secrets?.['account'])
    .filter((account) => typeof account === 'string');
  if (accounts.length > 0) await session.run(UNLINK_ACCOUNTS, [[...erased]]);
  const unnamed: Row[] = [];
  for (const batch of splitIntoChunks(accounts, ROWS_AT_ONCE)) {
    const rows = `[${batch.join()}]`;
    for (const statement of FREE_NAMES) await session.run(statement, [rows, [...erased]]);
    await session.run(INSERT, [rows, isLogComplete]);
    unnamed.push(...(await session.run(INSERT_UNNAMED, [rows, isLogComplete])));
  }
  if (unnamed.length === 0) return [];
  const cipher = await openRestoredCipher(session, openKeyWrap);
  for (const row of unnamed) {
    const id = readText(row, 'user_id');
    const names = { ...readNames(cipher, row), username: generateUsername(readUserId(row)) };
    await writeNames(session, id, toEncryptedColumns(cipher, id, names));
  }
  return unnamed.map((row) => readText(row, 'user_id'));
}

/** An erasure's entry has no `userId`, because its values must outlast the erasure. */
function readErasedUser({ subject }: Revocation): string {
  return toUuid('usr', subject['userId'] ?? '');
}
