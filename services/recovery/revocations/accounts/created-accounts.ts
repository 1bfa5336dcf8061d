/**
 * Brings back the application users and SSO users that a restored database lacks. Their next sign-in would otherwise
 * create them with a new ID, to which no ban, block or disabling applies.
 */
import { splitIntoChunks } from '../../../../core/collections/chunks.ts';
import { BUILT_IN, getApplicationOfId } from '../../../../core/rules/application.ts';
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import { readNumber, toUuid } from '../../../../platform/database/rows.ts';
import { LIST_APPLICATION_IDS } from '../../../accounts/applications/restore.ts';
import { UNLINK_ACCOUNTS } from '../../../accounts/identity/sign-in/restore.ts';
import type { Revocation } from '../contract.ts';
import { ACCOUNT_COLUMNS, CREATED } from './queued-changes.ts';

const ROWS_AT_ONCE = 500;
const GIVEN = 'jsonb_populate_recordset(null::users, $1::text::jsonb) n';
/** The merge rules erase these accounts later, but their successors need the names now. */
const FREE_NAMES = ['external_key', 'username_key'].map(
  (column) => `update users t set ${column} = null from ${GIVEN}
    where t.${column} = n.${column} and t.user_id = any($2::uuid[])`,
);
const INSERT = `insert into users (${ACCOUNT_COLUMNS}, password_hash, display_name, search_text, profile_pic_url, status_text)
  select ${ACCOUNT_COLUMNS}, '', '', '', '', '' from ${GIVEN} where $2 or external_key is not null on conflict do nothing`;

/**
 * Takes the entries that are not undone and that the database lacks. Call this before you apply them, so that an
 * account's other entries, such as its SSO link, find the account. An incomplete log restores no SSO links and no
 * applications, so their accounts are skipped.
 */
export async function insertCreatedAccounts(
  session: DatabaseSession,
  missing: readonly Revocation[],
  isLogComplete: boolean,
): Promise<void> {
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
  for (const batch of splitIntoChunks(accounts, ROWS_AT_ONCE)) {
    const rows = `[${batch.join()}]`;
    for (const statement of FREE_NAMES) await session.run(statement, [rows, [...erased]]);
    await session.run(INSERT, [rows, isLogComplete]);
  }
}

/** An erasure's entry has no `userId`, because its values must outlast the erasure. */
function readErasedUser({ subject }: Revocation): string {
  return toUuid('usr', subject['userId'] ?? '');
}
