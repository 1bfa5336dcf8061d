/**
 * On an installation created with version 0.6.0 or later, a sign-in with a password or passkey gets a long session. An
 * upgrade never extends access. The marker is a row, so it follows the accounts through backups and migrations.
 */
import { DAY } from '../../../../core/units.ts';
import type { ConfigOrigins } from '../../../../platform/config/config.ts';
import type { Database, Statement } from '../../../../platform/database/database.ts';

/** More than a year, so that an annual visit keeps the session. */
export const LONG_SESSION: Readonly<Record<'refreshTtlMs' | 'refreshTotalTtlMs', number>> = {
  refreshTtlMs: 400 * DAY,
  refreshTotalTtlMs: 3650 * DAY,
};

const READ: Statement = {
  name: 'long_sessions_read',
  text: `select exists (select from backfills where name = 'long sessions') as is_marked,
    not exists (select from users) as is_new`,
  isRead: true,
};
const MARK: Statement = {
  name: 'long_sessions_mark',
  text: `insert into backfills (name, position, finished_at)
    values ('long sessions', '00000000-0000-0000-0000-000000000000', now()) on conflict do nothing`,
};

/** Marks a new installation, and returns whether long sessions apply. An operator's own limit takes precedence. */
export async function prepareLongSessions(
  database: Pick<Database, 'query'>,
  origins: Pick<ConfigOrigins, keyof typeof LONG_SESSION>,
): Promise<boolean> {
  const [row = {}] = await database.query(READ, []);
  if (row['is_marked'] !== true) {
    if (row['is_new'] !== true) return false;
    await database.query(MARK, []);
  }
  return origins.refreshTtlMs === 'default' && origins.refreshTotalTtlMs === 'default';
}
