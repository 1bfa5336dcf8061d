/**
 * Visits every row of a table in pages, so that no statement's cost grows with the table. One node holds the walk, and
 * stores its position after each page, so that another node can continue. A table that fits in one page needs no holder.
 */
import { randomUUID } from 'node:crypto';
import type { Database, Statement } from '../database/database.ts';
import { buildExpiryCheck } from '../database/lease-expiry.ts';
import { readText } from '../database/rows.ts';
import { recordLeases } from './lease-records.ts';

export interface WalkPage {
  /** The page's last key, or undefined if the page is the table's last. */
  readonly next: string | undefined;
  /** Summed over the pages of a pass. */
  readonly counts?: readonly number[];
}

interface TableWalkOptions {
  readonly database: Pick<Database, 'query'>;
  /** The key in `table_walks`. */
  readonly name: string;
  /** The interval of the job that calls `step`. */
  readonly everyMs: number;
  /** Handles about `WALK_PAGE_ROWS` rows whose keys follow this UUID. Must be idempotent. */
  readonly visitPage: (after: string) => Promise<WalkPage>;
}

export const WALK_PAGE_ROWS = 1_000;
export const WALK_START = '00000000-0000-0000-0000-000000000000';
/** Limits a walk to 10,000 rows per second. */
const PAGE_PAUSE_MS = 100;
/** The lease outlasts the wait between two passes. */
const LEASE_INTERVALS = 1.5;

const SAVE: Statement = {
  name: 'table_walks_save',
  text: `update table_walks set position = $4, counts = $5, totals = coalesce($6, totals)
    where name = $1 and holder = $2 and position = $3`,
};
/** The totals of an abandoned walk are out of date. */
const READ_TOTALS: Statement = {
  name: 'table_walks_totals',
  text: `select totals from table_walks
    where name = $1 and totals is not null and held_until > now() - interval '10 minutes'`,
  isRead: true,
};
const REMOVE: Statement = {
  name: 'table_walks_remove',
  text: 'delete from table_walks where name = $1',
};

export class TableWalk {
  readonly #options: TableWalkOptions;
  readonly #holder = randomUUID();
  readonly #claim: Statement;
  #isLarge = false;

  constructor(options: TableWalkOptions) {
    const leaseMs = LEASE_INTERVALS * options.everyMs;
    this.#options = options;
    const claim = `insert into table_walks as w (name, holder, held_until, position)
        values ($1, $2, now() + interval '${leaseMs} ms', '${WALK_START}')
        on conflict (name) do update set holder = excluded.holder, held_until = excluded.held_until
          where w.holder = excluded.holder or ${buildExpiryCheck('w.held_until', leaseMs)}
        returning position, counts, held_until as lease_time`;
    const lease = { table: 'table_walks', column: 'held_until', durationMs: leaseMs };
    this.#claim = { name: `table_walks_claim_${leaseMs}`, text: recordLeases(claim, lease) };
  }

  /** Visits at most one page. Returns the wait before the next page, or undefined if the job can wait for its interval. */
  async step(): Promise<number | undefined> {
    const { database, name, visitPage } = this.#options;
    if (!this.#isLarge) {
      this.#isLarge = (await visitPage(WALK_START)).next !== undefined;
      return this.#isLarge ? PAGE_PAUSE_MS : undefined;
    }
    const [row] = await database.query(this.#claim, [name, this.#holder]);
    if (row === undefined) return undefined;
    const position = readText(row, 'position');
    const { next, counts = [] } = await visitPage(position);
    if (next === undefined && position === WALK_START) {
      await database.query(REMOVE, [name]);
      this.#isLarge = false;
      return undefined;
    }
    const earlier = toNumbers(row['counts']);
    const sums = counts.map((count, i) => count + (earlier[i] ?? 0));
    const progress = next === undefined ? [WALK_START, [], sums] : [next, sums, null];
    await database.query(SAVE, [name, this.#holder, position, ...progress]);
    return next === undefined ? undefined : PAGE_PAUSE_MS;
  }
}

/** Returns the counts of the last finished pass. Undefined during the first pass, and for a table that fits in one page. */
export async function readWalkTotals(
  database: Pick<Database, 'query'>,
  name: string,
): Promise<readonly number[] | undefined> {
  const [row] = await database.query(READ_TOTALS, [name]);
  return row === undefined ? undefined : toNumbers(row['totals']);
}

function toNumbers(column: unknown): readonly number[] {
  return [column].flat().map(Number);
}
