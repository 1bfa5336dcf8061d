/** Reads how many rows a server's embedded PostgreSQL has written, from its cumulative statistics. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';

/** A TOAST table's rows count toward the table that owns it. */
export const WRITTEN_ROWS = `select coalesce(owner.oid, s.relid)::regclass::text as name,
    sum(n_tup_ins + n_tup_upd + n_tup_del)::float8 as count
  from pg_stat_all_tables s left join pg_class owner on owner.reltoastrelid = s.relid group by 1`;

/** Returns the rows inserted, updated and deleted in each table, or undefined if the server has no embedded PostgreSQL. */
export async function countWrittenRows(
  dataDir: string | undefined,
): Promise<ReadonlyMap<string, number> | undefined> {
  if (dataDir === undefined || !existsSync(join(dataDir, 'postgres'))) return undefined;
  const rows = await queryEmbedded<{ name: string; count: number }>(dataDir, WRITTEN_ROWS);
  return new Map(rows.map(({ name, count }) => [name, count]));
}

/** Returns the rows written between two counts, busiest table first. */
export function subtractRows(
  after: ReadonlyMap<string, number>,
  before: ReadonlyMap<string, number> | undefined,
): (readonly [table: string, count: number])[] {
  return [...after]
    .map(([table, count]) => [table, count - (before?.get(table) ?? 0)] as const)
    .filter(([, count]) => count > 0)
    .sort(([, a], [, b]) => b - a);
}

export async function queryEmbedded<T extends pg.QueryResultRow>(
  dataDir: string,
  sql: string,
): Promise<T[]> {
  const read = (name: string): string => readFileSync(join(dataDir, name), 'utf8');
  const [port, , address] = read('postgres/postmaster.pid').split('\n').slice(3);
  const { password } = JSON.parse(read('postgres.json')) as { readonly password: string };
  const account = { user: 'parley', database: 'parley', password };
  const host = address || join(dataDir, 'postgres');
  const client = new pg.Client({ ...account, host, port: Number(port) });
  await client.connect();
  try {
    return (await client.query<T>(sql)).rows;
  } finally {
    await client.end();
  }
}
