/** Shows to every node that a backup may have pinned the logs and has yet to read the database. */
import { MINUTE } from '../../core/units.ts';
import type { Database } from './database.ts';

/** The signal is a shared advisory lock, which blocks nothing and ends with its process. */
const LOCK = { classId: 0x7061726c, objectId: 0x6261636b };
/** Ends the signal of a frozen process. */
const SIGNAL_MS_MAX = 60 * MINUTE;

export const IS_BACKUP_PENDING: string = `exists (select from pg_locks
  where locktype = 'advisory' and classid = ${LOCK.classId} and objid = ${LOCK.objectId} and objsubid = 2
    and database = (select oid from pg_database where datname = current_database()))`;

/** Holds the signal until `work` ends it or finishes. Losing the connection does not fail the work. */
export async function withBackupSignal<T>(
  database: Database,
  work: (endSignal: () => void) => Promise<T>,
): Promise<T> {
  let held: Promise<void> | undefined;
  const endSignal = await new Promise<() => void>((resolve, reject) => {
    held = database
      .session(async (session) => {
        await session.run(
          `begin; set local idle_in_transaction_session_timeout = ${SIGNAL_MS_MAX}`,
        );
        await session.run(`select pg_advisory_xact_lock_shared(${LOCK.classId}, ${LOCK.objectId})`);
        await new Promise<void>((end) => resolve(end));
        await session.run('commit');
      })
      .catch(reject);
  });
  try {
    return await work(endSignal);
  } finally {
    endSignal();
    await held;
  }
}
