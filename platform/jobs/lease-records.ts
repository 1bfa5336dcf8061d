/**
 * Lets a node that restarts end the row leases of its earlier processes, instead of waiting until they expire. Only one
 * process can run as a node, so those holders are dead. A lease is identified by its exact time, which the statement
 * that grants the lease also records in `job_leases`.
 */
import { randomUUID } from 'node:crypto';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import type { Database, Row, Statement } from '../database/database.ts';
import { readText } from '../database/rows.ts';

export interface LeaseColumn {
  readonly table: string;
  /** The lease's end time. */
  readonly column: string;
  readonly durationMs: number;
  /** The column stores the lease's start time instead. */
  readonly isStartTime?: boolean;
}

interface LeaseHolder {
  readonly node: string;
  readonly process: string;
}

const DATA_KEY = 'parley.leaseHolder';
const DURATION = `duration_ms * interval '1 ms'`;
/** The value of the lease's column. */
const TIME = `case when is_start_time then ends_at - ${DURATION} else ends_at end`;
const IS_ABANDONED = 'node = $1 and process <> $2 and ends_at > now()';
const LIST_ABANDONED: Statement = {
  name: 'job_leases_abandoned',
  text: `select distinct table_name, column_name from job_leases where ${IS_ABANDONED}`,
  isRead: true,
};
/** Each grant removes more expired records than it adds. */
const PRUNED_AT_ONCE = 16;

/**
 * Call this once the process has locked its data directory. Threads that start later inherit the holder. Without a
 * holder, as in a command, leases are not recorded. The name must be safe in an SQL literal.
 */
export function setLeaseHolder(node: string | undefined): void {
  setEnvironmentData(DATA_KEY, node === undefined ? undefined : { node, process: randomUUID() });
}

function getLeaseHolder(): LeaseHolder | undefined {
  return getEnvironmentData(DATA_KEY) as LeaseHolder | undefined;
}

/** Wraps a write that returns the new value of the lease's column as `lease_time`. */
export function recordLeases(write: string, lease: LeaseColumn): string {
  return `with leased as (${write})${buildLeaseRecords('leased', lease)} select * from leased`;
}

/**
 * Returns further items of a `with` list, which record the `lease_time` values of the item `source`. If two processes
 * are granted the same time, the record belongs to no node, and both leases must expire.
 */
export function buildLeaseRecords(source: string, lease: LeaseColumn): string {
  const holder = getLeaseHolder();
  if (holder === undefined) return '';
  const { table, column, durationMs, isStartTime = false } = lease;
  return `, lease_records as (insert into job_leases as l
      select distinct lease_time + interval '${isStartTime ? durationMs : 0} ms', '${table}', '${column}',
        ${durationMs}, ${isStartTime}, '${holder.node}', '${holder.process}'::uuid
      from ${source} where lease_time is not null
      on conflict (ends_at, table_name) do update set node = null where l.process <> excluded.process),
    expired_records as (delete from job_leases where ctid = any(array(select ctid from job_leases
      where ends_at < now() and exists (select from ${source})
      order by ends_at limit ${PRUNED_AT_ONCE} for update skip locked)))`;
}

/**
 * Moves each abandoned lease back by its duration, so that it has expired. A row that was renewed, finished or claimed
 * again since then has another time, and stays unchanged.
 */
export async function endAbandonedLeases(
  database: Pick<Database, 'query'>,
  tables: ReadonlyMap<string, { readonly leasedRows?: string }>,
): Promise<void> {
  const holder = getLeaseHolder();
  if (holder === undefined) return;
  const values = [holder.node, holder.process];
  for (const row of await database.query(LIST_ABANDONED, values)) {
    const table = readText(row, 'table_name');
    const rules = tables.get(table);
    // After a rollback, a record can name a table of the newer version.
    if (rules === undefined) continue;
    const column = quoteColumn(row);
    const leases = `from job_leases where ${IS_ABANDONED} and table_name = $3`;
    const text = `update ${table} set ${column} = ${column} - (select ${DURATION} ${leases} and ${TIME} = ${column})
      where ${rules.leasedRows ?? 'true'} and ${column} = any(array(select ${TIME} ${leases}))`;
    await database.query({ name: 'job_leases_end', text }, [...values, table]);
  }
}

function quoteColumn(row: Row): string {
  return `"${readText(row, 'column_name').replaceAll('"', '""')}"`;
}
