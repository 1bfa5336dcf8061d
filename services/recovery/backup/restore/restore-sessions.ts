/** Counts the accounts that a restore can sign out. Refreshes after the backup left no record, so the counts are upper bounds. */
import type { DatabaseSession } from '../../../../platform/database/database.ts';
import { readNumber } from '../../../../platform/database/rows.ts';
import type { Backup } from '../contract.ts';
import type { SessionReport } from './restore-report.ts';

interface ReportSessionsOptions {
  /** The newest backup that supplies accounts. */
  readonly backup: Backup;
  readonly isFromBackup: boolean;
  readonly keepSessions: boolean;
}

const LAST_RESTORE_IS_UNUSED = `select from sessions
  having bool_and(revoked_at is not null or restored_count is not null or is_kept is true) and max(last_seen_at) <= $1`;
/** Bots have sessions too, but their tokens are never refreshed. */
const COUNT_ACCOUNTS = `select case when u.kind = 'guest' then 'guests' when external_key is null then 'users' else 'applicationUsers' end as name,
    count(*) as signed_in, count(*) filter (where s.seen_at > $1::timestamptz - interval '24 hours') as active
  from (select user_id, max(last_seen_at) as seen_at from sessions
    where revoked_at is null and least(refresh_expires_at, expires_at) > $1 group by user_id) s
  join users u using (user_id) where u.kind in ('person', 'guest') group by 1`;

/** True if a surviving database has only the sessions that an earlier attempt restored. Call this before the merge. */
export async function hasRestoredSessions(
  session: DatabaseSession,
  backup: Backup,
): Promise<boolean> {
  return (await session.run(LAST_RESTORE_IS_UNUSED, [new Date(backup.endTimeMs)])).length > 0;
}

export async function reportSessions(
  session: DatabaseSession,
  { backup, isFromBackup, keepSessions }: ReportSessionsOptions,
): Promise<SessionReport> {
  const rows = await session.run(COUNT_ACCOUNTS, [new Date(backup.timeMs)]);
  const count = (name: string): SessionReport['users'] => {
    const row = rows.find((one) => one['name'] === name) ?? { signed_in: 0, active: 0 };
    return { signedIn: readNumber(row, 'signed_in'), active: readNumber(row, 'active') };
  };
  return {
    source: isFromBackup ? 'backup' : 'database',
    backupTimeMs: backup.timeMs,
    areKept: keepSessions,
    users: count('users'),
    guests: count('guests'),
    applicationUsers: count('applicationUsers'),
  };
}
