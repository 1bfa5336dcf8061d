/** Reads tables that may not exist, because the database is empty or comes from an earlier release. */
import type { Row, Database } from './database.ts';
import { inTransaction, NO_TIMEOUT } from './migrate.ts';

/** Returns undefined if the table is empty or does not exist. */
export function readAnyRow(database: Database, table: string): Promise<Row | undefined> {
  return database.shortSession(async (session) => {
    const [row] = await session.run('select to_regclass($1) is not null as found', [table]);
    if (row?.['found'] !== true) return undefined;
    return (await session.run(`select * from ${table} limit 1`))[0];
  });
}

/** Returns no rows if the table does not exist. */
export function selectIfExists(
  database: Database,
  table: string,
  columns: string,
): Promise<readonly Row[]> {
  return database.session(async (session) => {
    const found = await session.run('select where to_regclass($1) is not null', [table]);
    if (found.length === 0) return [];
    return inTransaction(session, () => session.run(`select ${columns} from ${table}`), NO_TIMEOUT);
  });
}
