/**
 * Copies all accounts from one database to another, which must not contain any accounts yet. Sessions and tokens remain
 * valid.
 */
import { ParleyError } from '../../../core/errors.ts';
import { listTables } from '../../database/account-tables.ts';
import type { Database, DatabaseSession } from '../../database/database.ts';
import { NO_TIMEOUT, inTransaction } from '../../database/migrate.ts';
import { MIGRATIONS } from './pg-stores.ts';

/** A row can be a few hundred KiB. */
const ROWS_AT_ONCE = 100;
/** Both databases must have this version's schema. Copies atomically and returns the number of users. */
export function copyAccounts(from: Database, to: Database): Promise<number> {
  return from.session((source) =>
    inTransaction(
      source,
      () =>
        to.session((target) => inTransaction(target, () => copyAll(source, target), NO_TIMEOUT)),
      NO_TIMEOUT,
    ),
  );
}

async function copyAll(source: DatabaseSession, target: DatabaseSession): Promise<number> {
  const taken = await target.run('select 1 from users limit 1');
  if (taken.length > 0)
    throw new ParleyError(
      'BAD_FIELD',
      'the database at PARLEY_POSTGRES_URL already contains accounts; nothing was copied',
    );
  let users = 0;
  for (const table of await listTables(source, { schema: '', migrations: MIGRATIONS })) {
    // A node may already have started on the new database. The keys that it created there have not been used to encrypt
    // anything yet.
    await target.run(`delete from ${table}`);
    const count = await copyTable(table, source, target);
    if (table === 'users') users = count;
  }
  return users;
}

/** Copies rows as JSON, which PostgreSQL converts back to the column types. */
async function copyTable(
  table: string,
  source: DatabaseSession,
  target: DatabaseSession,
): Promise<number> {
  await source.run(`declare copied cursor for select row_to_json(t)::text as line from ${table} t`);
  let count = 0;
  for (;;) {
    const rows = await source.run(`fetch ${ROWS_AT_ONCE} from copied`);
    if (rows.length === 0) break;
    const lines = rows.map((row) => String(row['line'])).join(',');
    await target.run(
      `insert into ${table} select * from json_populate_recordset(null::${table}, $1::json)`,
      [`[${lines}]`],
    );
    count += rows.length;
  }
  await source.run('close copied');
  return count;
}
