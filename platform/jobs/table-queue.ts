/**
 * A queue on a feature's own table. Finding and claiming an item are separate statements, so that the runner knows which
 * row failed if PostgreSQL rejects the claim.
 */
import { hash } from 'node:crypto';
import { type Database, type Row, UniqueViolation, type Value } from '../database/database.ts';
import { readText } from '../database/rows.ts';
import { buildLeaseEnd, LeaseLostError } from './lease.ts';
import { recordLeases } from './lease-records.ts';
import type { Queue } from './queue-job.ts';

/** The texts are SQL. A due row has the alias `d`, and the row that is being updated has the alias `i`. */
export interface QueueTable {
  readonly table: string;
  /** The ID columns that identify an item. If there are several, items that differ only in the last one are ordered. */
  readonly key: readonly string[];
  /** Matches the items that can be claimed now. */
  readonly isDue: string;
  /** Matches the items that are due, claimed or waiting for a retry. */
  readonly isPending: string;
  readonly orderBy: string;
  /** Restricts the next item. The condition and `orderBy` can use the values, starting at `$3`. */
  readonly filter?: { readonly condition: string; readonly getValues: () => readonly Value[] };
  /** Further assignments of a claim. */
  readonly onClaim?: string;
  /** The columns to decode. */
  readonly columns: string;
  readonly lease: {
    /** The lease's end time. Its exact value identifies the holder, so any other write to it ends the lease. */
    readonly column: string;
    readonly durationMs: number;
    /** The column stores the lease's start time instead. */
    readonly isStartTime?: boolean;
    /** The work must fit into the first lease. */
    readonly isFixed?: boolean;
    /** The lease also ends when this condition no longer holds. */
    readonly isValid?: string;
  };
}

type Query = (text: string, values: readonly Value[]) => Promise<readonly Row[]>;

export function createTableQueue<Item>(
  database: Pick<Database, 'query'>,
  queue: QueueTable,
  decode: (row: Row, lease: RowLease) => Item | Promise<Item>,
): Queue<Item> {
  const { table, key, isDue, isPending, orderBy, filter, onClaim, columns } = queue;
  const query: Query = (text, values) => {
    const name = `queue_${hash('sha1', text)}`;
    return database.query({ name, text, isRead: text.startsWith('select') }, values);
  };
  const keyText = `concat_ws('/', ${key.join()})`;
  const listKeys = async (clauses: string, values: readonly Value[]): Promise<string[]> => {
    const rows = await query(`select ${keyText} as key from ${table} d where ${clauses}`, values);
    return rows.map((row) => readText(row, 'key'));
  };
  const next = `(${isDue}) and ${filter?.condition ?? 'true'} and ${keyText} <> all($1)
    and not ${keyText} ^@ any($2::text[]) order by ${orderBy} limit 1`;
  const claim = `update ${table} i set ${queue.lease.column} = ${buildLeaseTime(queue)}${onClaim ? `, ${onClaim}` : ''}
    where (${key.join()}) = (select ${key.join()} from ${table} d
      where ${matchValues(key, 0)} and (${isDue}) for no key update skip locked)
    returning ${columns}, ${buildToken(queue)} as lease_token, ${queue.lease.column} as lease_time`;
  return {
    async findDue(skipped, blocking) {
      const prefixes = blocking.flatMap((one) => /^.*\//.exec(one) ?? []);
      return (await listKeys(next, [skipped, prefixes, ...(filter?.getValues() ?? [])]))[0];
    },
    async claim(itemKey) {
      const ids = itemKey.split('/');
      const [row] = await query(recordLeases(claim, { table, ...queue.lease }), ids).catch(
        (thrown: unknown) => {
          // Another node has claimed an item that excludes this one.
          if (thrown instanceof UniqueViolation) return [];
          throw thrown;
        },
      );
      if (row === undefined) return undefined;
      const lease = new RowLease(query, queue, ids, readText(row, 'lease_token'));
      return { item: await decode(row, lease), lease: queue.lease.isFixed ? undefined : lease };
    },
    filterPending: (keys) => listKeys(`(${isPending}) and ${keyText} = any($1)`, [keys]),
  };
}

/** Writes to a claimed row. After another worker has taken over, every write throws LeaseLostError and changes nothing. */
class RowLease {
  readonly durationMs: number;
  readonly #query: Query;
  readonly #queue: QueueTable;
  readonly #ids: readonly string[];
  /** The values that the row may hold, because a renewal that failed may have been committed. Empty after the release. */
  #tokens: readonly string[];
  #lastWrite: Promise<unknown> = Promise.resolve();

  constructor(query: Query, queue: QueueTable, ids: readonly string[], token: string) {
    this.durationMs = queue.lease.durationMs;
    this.#query = query;
    this.#queue = queue;
    this.#ids = ids;
    this.#tokens = [token];
  }

  /** Reads the new time before writing it, so that the holder knows its token even if the write's response is lost. */
  renew(): Promise<void> {
    const { column } = this.#queue.lease;
    const text = `select to_json(${column}) as time, ${buildToken(this.#queue)} as token
      from (select ${buildLeaseTime(this.#queue)} as ${column}) renewed`;
    return this.#serialize(async () => {
      const [next = {}] = await this.#query(text, []);
      this.#tokens = [...this.#tokens, readText(next, 'token')];
      this.#tokens = [await this.#write(`${column} = $1`, [readText(next, 'time')], true)];
    });
  }

  /** Stores progress and keeps the lease. */
  update(assignments: string, values: readonly Value[] = []): Promise<void> {
    return this.#serialize(async () => {
      const token = await this.#write(assignments, values);
      if (!this.#tokens.includes(token)) this.#tokens = [token];
    });
  }

  /** Stores the outcome. A renewal that follows cannot overwrite it. */
  release(assignments: string, values: readonly Value[] = []): Promise<void> {
    return this.#serialize(async () => {
      await this.#write(assignments, values);
      this.#tokens = [];
    });
  }

  #serialize(write: () => Promise<void>): Promise<void> {
    const written = this.#lastWrite.then(write);
    this.#lastWrite = written.catch(() => undefined);
    return written;
  }

  /** Returns the row's token after the write. */
  async #write(assignments: string, values: readonly Value[], isRenewal = false): Promise<string> {
    const { table, key, lease } = this.#queue;
    const token = buildToken(this.#queue);
    const all = [...values, ...this.#ids, this.#tokens];
    const text = `update ${table} i set ${assignments}
      where ${matchValues(key, values.length)} and ${token} = any($${all.length}) and ${lease.isValid ?? 'true'}
      returning coalesce(${token}, '') as token, ${lease.column} as lease_time`;
    const [row] = await this.#query(
      isRenewal ? recordLeases(text, { table, ...lease }) : text,
      all,
    );
    if (row === undefined) throw new LeaseLostError('another worker has taken over the item');
    return readText(row, 'token');
  }
}

export type { RowLease };

function buildLeaseTime({ lease }: QueueTable): string {
  return buildLeaseEnd(lease.isStartTime ? 0 : lease.durationMs);
}

function buildToken({ lease }: QueueTable): string {
  return `extract(epoch from ${lease.column})::text`;
}

function matchValues(columns: readonly string[], offset: number): string {
  return columns.map((column, i) => `${column} = $${offset + i + 1}`).join(' and ');
}
