/** The connections to one host of PARLEY_POSTGRES_STANDBY_URL, which can be a pooler or a load balancer. */
import type { Diagnosis } from '../../core/monitoring/diagnosis.ts';
import { getErrorCode, toParleyError } from '../../core/errors.ts';
import { diagnoseDatabaseError } from './database-errors.ts';
import { Database, type DatabaseSession, type Row } from './database.ts';
import type { Read } from './merged-reads.ts';
import { readReplayPosition, type ReplayPosition, type WalPosition } from './wal-position.ts';

export const STANDBY_SETTING = 'PARLEY_POSTGRES_STANDBY_URL';
export const LAG_MS_MAX = 2_000;
/** A failed standby is checked again after this long. */
export const RECHECK_MS = 5_000;
const DEADLINE_MS = 2_000;
/**
 * The transaction keeps the check and the reads on one server behind a pooler. At this isolation level, each read takes
 * its snapshot after the check. A large merged statement has a high estimated cost, but is too short to repay JIT compilation.
 */
const BEGIN = `begin isolation level read committed; set local statement_timeout = ${DEADLINE_MS};
  set local jit = off; savepoint reads`;
/** The SQLSTATE class of invalid values. */
const DATA_EXCEPTION = '22';

interface StandbyResult {
  /** The rows of each read, or undefined for a read with an invalid value. */
  readonly rows: readonly (readonly Row[] | undefined)[];
  readonly lsn: bigint;
}

export const DIVERGED: Diagnosis = {
  cause: 'it follows another primary',
  fix: 'rebuild it from the current primary',
};

export class StandbyError extends Error {
  override readonly name = 'StandbyError';
  readonly diagnosis: Diagnosis;

  constructor(diagnosis: Diagnosis) {
    super(diagnosis.cause);
    this.diagnosis = diagnosis;
  }
}

export class Standby {
  /** Contains no credentials. */
  readonly host: string;
  readonly #database: Database;
  /** The oldest position that a read needed and that has not been seen replayed. */
  #awaited: { readonly lsn: bigint; readonly sinceMs: number } | undefined;

  constructor(url: string) {
    this.host = new URL(url).host;
    this.#database = new Database({
      target: { url },
      setting: STANDBY_SETTING,
      poolMax: 4,
      connectDeadlineMs: DEADLINE_MS,
      // The next check opens a new connection, for which a load balancer can choose another server.
      idleMs: RECHECK_MS / 2,
    });
  }

  /** Returns undefined if `needed` has not been replayed yet. Throws a StandbyError after too much lag or any failure. */
  async read(needed: WalPosition, reads: readonly Read[]): Promise<StandbyResult | undefined> {
    const startMs = performance.now();
    try {
      const { rows, lsn, problem } = await this.#query(needed, reads);
      if (problem !== undefined) throw new StandbyError(problem);
      if (this.#awaited !== undefined && lsn >= this.#awaited.lsn) this.#awaited = undefined;
      if (rows !== undefined) return { rows, lsn };
      this.#awaited ??= { lsn: needed.lsn, sinceMs: startMs };
      if (startMs - this.#awaited.sinceMs < LAG_MS_MAX) return undefined;
      throw new StandbyError({
        cause: `it is more than ${LAG_MS_MAX / 1000} s behind the primary`,
        fix: 'check its load, its connection to the primary, and whether replay is paused or delayed',
      });
    } catch (thrown) {
      this.#awaited = undefined;
      throw thrown;
    }
  }

  stop(): Promise<void> {
    return this.#database.stop();
  }

  async #query(needed: WalPosition, reads: readonly Read[]) {
    const signal = AbortSignal.timeout(DEADLINE_MS);
    try {
      return await this.#database.session(async (session) => {
        await session.run(BEGIN);
        const replayed = await readReplayPosition(session);
        const problem = diagnosePosition(replayed, needed);
        const isCurrent = problem === undefined && replayed.lsn >= needed.lsn;
        const rows = isCurrent ? await runReads(session, reads) : undefined;
        await session.run('commit');
        return { rows, lsn: replayed.lsn, problem };
      }, signal);
    } catch (thrown) {
      const { cause, fix } = signal.aborted
        ? { cause: 'it did not respond in time', fix: 'check its load and the network' }
        : diagnoseDatabaseError(toParleyError(thrown).cause);
      throw new StandbyError({ cause, fix: fix.replace('PARLEY_POSTGRES_URL', STANDBY_SETTING) });
    }
  }
}

async function runReads(
  session: DatabaseSession,
  reads: readonly Read[],
): Promise<StandbyResult['rows']> {
  const rows: (readonly Row[] | undefined)[] = [];
  for (const { statement, values } of reads)
    try {
      // Statements are not prepared, so that any pooler works in transaction mode.
      rows.push(await session.run(statement.text, values));
    } catch (thrown) {
      // One request's invalid value must not exclude the standby.
      if (getErrorCode(thrown)?.startsWith(DATA_EXCEPTION) !== true) throw thrown;
      await session.run('rollback to reads');
      rows.push(undefined);
    }
  return rows;
}

function diagnosePosition(replayed: ReplayPosition, primary: WalPosition): Diagnosis | undefined {
  const fix = `list only streaming standbys of the accounts database in ${STANDBY_SETTING}`;
  if (replayed.source !== primary.source)
    return { cause: 'it belongs to another cluster or database', fix };
  if (!replayed.isStandby) return { cause: 'it is a primary', fix };
  if (!replayed.canReadStats)
    return {
      cause: 'the user cannot read its replication status',
      fix: 'run GRANT pg_read_all_stats TO <user> on the primary',
    };
  if (replayed.timeline === 0)
    return { cause: 'it is not streaming', fix: 'check its primary_conninfo, and read its log' };
  return replayed.timeline === primary.timeline ? undefined : DIVERGED;
}
