/** Selects rows by the transaction that last wrote them. This needs no column, trigger or session state. */
import type { Database, Statement } from './database.ts';

const HORIZON: Statement = {
  name: 'change_horizon',
  text: 'select txid_snapshot_xmin(txid_current_snapshot()) as horizon',
  isRead: true,
};

/** Returns a 64-bit transaction ID below which every transaction has ended. Reads the primary, because a standby can be ahead of another. */
export async function readChangeHorizon(database: Pick<Database, 'query'>): Promise<number> {
  const [row] = await database.query(HORIZON, []);
  return Number(row?.['horizon']);
}

/**
 * Returns a SQL condition that excludes rows from transactions below the horizon in `parameter`, unless that is null.
 * A row's `xmin` has 32 bits, and `age` compares it correctly across a wraparound.
 */
export function buildHorizonFilter(parameter: `$${number}`): string {
  const horizon = `${parameter}::bigint`;
  return `(${horizon} is null or age(xmin) <= (select age((${horizon} % 4294967296)::text::xid)))`;
}
