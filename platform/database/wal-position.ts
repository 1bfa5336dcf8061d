/** Compares the WAL positions of a primary and a standby. Unlike replay timestamps, they are also valid on an idle primary. */
import type { Database, DatabaseSession } from './database.ts';
import { readText } from './rows.ts';

export interface WalPosition {
  /** The cluster's system identifier and the database's name. */
  readonly source: string;
  /** Positions on different timelines cannot be compared. 0 if the standby is not streaming, or does not reveal it. */
  readonly timeline: number;
  readonly lsn: bigint;
}

export interface PrimaryPosition extends WalPosition {
  /** In the form `xmin:xmax:running,running`. */
  readonly snapshot: string;
}

export interface ReplayPosition extends WalPosition {
  readonly isStandby: boolean;
  readonly canReadStats: boolean;
}

const SOURCE = `(select system_identifier from pg_control_system()) || ' ' || current_database() as source`;
/**
 * A standby replays only whole, flushed records, and a position at a page boundary can be inside a record. If the
 * position may be unreachable, an empty commit (`txid_current`) makes an idle primary flush the rest.
 */
const PRIMARY = `select ${SOURCE}, lsn - '0/0' as lsn, left(pg_walfile_name(lsn), 8) as timeline,
    txid_current_snapshot()::text as snapshot,
    case when lsn > pg_current_wal_flush_lsn() or (lsn - '0/0') % current_setting('wal_block_size')::int = 0
      then txid_current() end
  from (select case current_setting('synchronous_commit') when 'off' then pg_current_wal_insert_lsn()
    else pg_current_wal_flush_lsn() end as lsn) as wal`;
const REPLAY = `select ${SOURCE}, coalesce(pg_last_wal_replay_lsn() - '0/0', 0) as lsn,
  (select received_tli from pg_stat_wal_receiver where status = 'streaming') as timeline,
  pg_is_in_recovery() as is_standby, pg_has_role('pg_read_all_stats', 'usage') as can_read_stats`;

/**
 * A node's reads share one position query in this time. Above 500 nodes it grows, which keeps the primary at 10,000 such
 * queries per second. The upper limit bounds the delay of a push round, which reads several times.
 */
export function getPositionIntervalMs(nodes: number): number {
  return Math.min(200, Math.max(50, nodes / 10));
}

/** Returns a position that covers every visible commit. */
export async function readPrimaryPosition(primary: Database): Promise<PrimaryPosition> {
  const [row = {}] = await primary.query({ name: 'wal_primary', text: PRIMARY, isRead: true }, []);
  return {
    source: readText(row, 'source'),
    timeline: Number.parseInt(readText(row, 'timeline'), 16),
    lsn: BigInt(readText(row, 'lsn')),
    snapshot: readText(row, 'snapshot'),
  };
}

export async function readReplayPosition(session: DatabaseSession): Promise<ReplayPosition> {
  const [row = {}] = await session.run(REPLAY);
  return {
    source: readText(row, 'source'),
    timeline: Number(row['timeline']),
    lsn: BigInt(readText(row, 'lsn')),
    isStandby: row['is_standby'] === true,
    canReadStats: row['can_read_stats'] === true,
  };
}

/** Whether the snapshot includes these recent transactions. Their IDs are `xmin` values, which have only 32 bits. */
export function includesTransactions(snapshot: string, xids: readonly number[]): boolean {
  const [, next = 0, ...running] = snapshot.match(/\d+/g)?.map((xid) => Number(xid) >>> 0) ?? [];
  return xids.every((xid) => ((xid - next) | 0) < 0 && !running.includes(xid));
}
