/**
 * All accounts as lines of text, as they stood at one moment, and back. The first letter of a line says what it is:
 *
 *   S {"schema":"","migrations":[1,2]}   the tables that follow have the form that these migrations gave them
 *   T users                              the rows that follow are of this table
 *   R {…}                                a row as JSON, which PostgreSQL reads back into whatever types the columns have
 */
import { ParleyError } from '../../../core/errors.ts';
import { tablesOf, type TablesOf } from './account-tables.ts';
import type { Database, DatabaseSession } from './database.ts';
import { ANY_SILENCE, inTransaction, migrate } from './migrate.ts';

/** A row may have a few hundred KiB. */
const ROWS_AT_ONCE = 200;

/** Answers how many users there are. */
export function dumpAccounts(
  database: Database,
  parts: readonly TablesOf[],
  write: (line: string) => Promise<void>,
): Promise<number> {
  return database.session(async (session) => {
    await session.run('begin isolation level repeatable read read only');
    // Where it lies on the disk decides the order, so that what did not change comes as it came before.
    await session.run('set local synchronize_seqscans = off');
    const found: TablesOf[] = [];
    for (const part of parts) {
      const migrations = await migrationsIn(session, part);
      if (migrations.length === 0) continue;
      found.push(part);
      await write(`S ${JSON.stringify({ schema: part.schema, migrations })}`);
    }
    let users = 0;
    for (const part of found)
      for (const table of await tablesOf(session, part)) {
        const count = await dumpTable(session, table, write);
        if (table === 'users') users = count;
      }
    await session.run('commit');
    return users;
  });
}

/** The numbers of those that its tables have had; none = there are no tables. */
async function migrationsIn(
  session: DatabaseSession,
  { schema }: TablesOf,
): Promise<readonly number[]> {
  const table = schema === '' ? 'parley_migrations' : `${schema}.migrations`;
  const [found] = await session.run('select to_regclass($1) is not null as there', [table]);
  if (found?.['there'] !== true) return [];
  const rows = await session.run(`select number from ${table} order by number`);
  return rows.map((row) => Number(row['number']));
}

async function dumpTable(
  session: DatabaseSession,
  table: string,
  write: (line: string) => Promise<void>,
): Promise<number> {
  await write(`T ${table}`);
  await session.run(
    `declare dumped cursor for select row_to_json(t)::text as line from ${table} t`,
  );
  let count = 0;
  for (;;) {
    const rows = await session.run(`fetch ${ROWS_AT_ONCE} from dumped`);
    if (rows.length === 0) break;
    for (const row of rows) await write(`R ${String(row['line'])}`);
    count += rows.length;
  }
  await session.run('close dumped');
  return count;
}

/** Whether somebody has an account there. */
export async function hasAccounts(database: Database): Promise<boolean> {
  return database.session(async (session) => {
    const [found] = await session.run("select to_regclass('users') is not null as there");
    if (found?.['there'] !== true) return false;
    return (await session.run('select 1 from users limit 1')).length > 0;
  });
}

/** Into a database without accounts: all or nothing, but for empty tables. */
export async function loadAccounts(
  database: Database,
  parts: readonly TablesOf[],
  lines: AsyncIterable<string>,
): Promise<void> {
  const reader = lines[Symbol.asyncIterator]();
  let next = await reader.next();
  for (; next.done !== true && next.value.startsWith('S '); next = await reader.next())
    await makeTables(database, parts, next.value.slice(2));
  await database.session((session) =>
    inTransaction(
      session,
      async () => {
        let table = '';
        let rows: string[] = [];
        const flush = async (): Promise<void> => {
          if (rows.length > 0) await insert(session, table, rows);
          rows = [];
        };
        for (; next.done !== true; next = await reader.next()) {
          const line = next.value;
          if (line.startsWith('R ')) {
            if (rows.push(line.slice(2)) === ROWS_AT_ONCE) await flush();
            continue;
          }
          await flush();
          if (table !== '') await countOn(session, table);
          table = line.slice(2);
          // What migrations put there by themselves.
          await session.run(`delete from ${table}`);
        }
        await flush();
        if (table !== '') await countOn(session, table);
      },
      ANY_SILENCE,
    ),
  );
}

async function makeTables(
  database: Database,
  parts: readonly TablesOf[],
  line: string,
): Promise<void> {
  // Written by `dumpAccounts`, and sealed since.
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion
  const { schema, migrations } = JSON.parse(line) as MigratedSchema;
  const known = parts.find((part) => part.schema === schema)?.migrations ?? [];
  const wanted = known.filter(({ number }) => migrations.includes(number));
  if (wanted.length < migrations.length)
    throw new ParleyError(
      'BAD_FIELD',
      'the backup was made by a newer version of Parley: restore it with that one',
    );
  await migrate(database, wanted, undefined, schema);
}

interface MigratedSchema {
  readonly schema: string;
  readonly migrations: readonly number[];
}

async function insert(
  session: DatabaseSession,
  table: string,
  rows: readonly string[],
): Promise<void> {
  await session.run(
    `insert into ${table} overriding system value
     select * from json_populate_recordset(null::${table}, $1::json)`,
    [`[${rows.join(',')}]`],
  );
}

/** Numbers that the database gives go on behind those that are there. */
async function countOn(session: DatabaseSession, table: string): Promise<void> {
  const columns = await session.run(
    `select attname as name from pg_attribute where attrelid = $1::regclass and attidentity <> ''`,
    [table],
  );
  for (const { name } of columns)
    await session.run(
      `select setval(pg_get_serial_sequence($1, $2), max(${String(name)})) from ${table} having count(*) > 0`,
      [table, String(name)],
    );
}
