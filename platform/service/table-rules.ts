/** The SQL that a table contributes to other features' statements and transactions, so that they need not name it. */
import type { UserId } from '../../core/ids.ts';
import type { DatabaseSession, Row } from '../database/database.ts';

export interface TableRules {
  /** Returns a query for the rows that keep a file. `file` is the alias of a row of `media`. */
  readonly keepsFile?: (file: string) => string;
  /** Returns a query for the rows that keep an expired session. `session` is the alias of a row of `sessions`. */
  readonly keepsSession?: (session: string) => string;
  /** Returns an update that moves the rows of the sessions that an SSO lock ended to the user's new session. */
  readonly moveSessions?: (move: SessionMove) => string;
  /** An indexed SQL condition that every leased row meets. Declare it if the table's lease column has no index. */
  readonly leasedRows?: string;
  readonly onErasure?: ErasureSteps;
}

/** Each field is SQL. */
export interface SessionMove {
  readonly user: string;
  /** A query for the IDs of the ended sessions. */
  readonly from: string;
  /** The new session's ID. If it is null, the rows must stay unchanged. */
  readonly to: string;
}

/** These steps run in the transaction that erases the account, if the table exists. They must be idempotent. */
export interface ErasureSteps {
  /** Runs before any table's `deleteBy`. The erasure's report counts the returned rows. */
  readonly prepare?: (session: DatabaseSession, userId: UserId) => Promise<readonly Row[]>;
  /** Erasure deletes the rows that have the user's UUID in this column. */
  readonly deleteBy?: string;
}

/** Every declared table by its SQL name, including the tables of services that do not run on this node. */
export type DeclaredTables = ReadonlyMap<string, TableRules>;

/** Returns the SQL condition that no table keeps the row with this alias. */
export function buildUnreferenced(
  tables: DeclaredTables,
  rule: 'keepsFile' | 'keepsSession',
  alias: string,
): string {
  const queries = [...tables.values()].flatMap((table) => table[rule]?.(alias) ?? []);
  return queries.map((query) => `not exists (${query})`).join(' and ') || 'true';
}
