/** The account tables, for code that copies them in full. */
import type { DatabaseSession } from './database.ts';
import type { Migration } from './migrate.ts';

/** The schema of a component whose data cannot be rebuilt. An empty string means the connection's current schema. */
export interface ComponentSchema {
  readonly schema: string;
  readonly migrations: readonly Migration[];
}

const TABLES = `select c.oid::regclass::text as name, c.relname as bare,
    array(select r.confrelid::regclass::text from pg_constraint r
      where r.conrelid = c.oid and r.contype = 'f' and r.confrelid <> c.oid) as needs
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind = 'r' and n.nspname = coalesce(nullif($1, ''), current_schema())
  order by c.relname`;
const CREATED = /create table (?:if not exists )?(?:\w+\.)?(\w+)/gi;

/**
 * Returns the tables that these migrations created and that still exist, with referenced tables first. The database may
 * be shared with other programs, whose tables are ignored.
 */
export async function listTables(
  session: DatabaseSession,
  { schema, migrations }: ComponentSchema,
): Promise<readonly string[]> {
  const own = new Set(
    migrations.flatMap(({ sql }) => Array.from(sql.matchAll(CREATED), ([, name]) => name)),
  );
  const rows = await session.run(TABLES, [schema]);
  let left = rows
    .filter((row) => own.has(String(row['bare'])))
    .map((row) => ({ name: String(row['name']), needs: row['needs'] as readonly string[] }));
  const ordered: string[] = [];
  while (left.length > 0) {
    const next = left.filter(({ needs }) => !left.some(({ name }) => needs.includes(name)));
    // There are currently no circular references between tables. If one is ever added, the database will report an
    // error.
    const taken = next.length > 0 ? next : left;
    ordered.push(...taken.map(({ name }) => name));
    left = left.filter((table) => !taken.includes(table));
  }
  return ordered;
}
