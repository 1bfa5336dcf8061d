/**
 * Counts active users and deletes expired sessions, in pages. An index on the times would make every rotation write to
 * all of the table's indexes. The subqueries are written so that the planner can only look up each row.
 */
import type { Clock } from '../../../../core/clock.ts';
import { DAY, MINUTE } from '../../../../core/units.ts';
import type { Config } from '../../../../platform/config/config-table.ts';
import type { Database, Statement } from '../../../../platform/database/database.ts';
import { readNumber, readText } from '../../../../platform/database/rows.ts';
import {
  readWalkTotals,
  TableWalk,
  WALK_PAGE_ROWS,
  WALK_START,
  type WalkPage,
} from '../../../../platform/jobs/table-walk.ts';
import { PUSH_SESSION } from './push-columns.ts';
import {
  buildUnreferenced,
  type DeclaredTables,
} from '../../../../platform/service/table-rules.ts';

type TokenSettings = Pick<Config, 'accessTokenTtlMs' | 'refreshRotationMs'>;

export interface SessionWalkOptions {
  readonly database: Pick<Database, 'query'>;
  readonly clock: Clock;
  readonly config: TokenSettings;
}

interface ActiveCounts {
  readonly day: number;
  /** Within `getActiveWindowMs`. */
  readonly recent: number;
}

export const SESSION_WALK_MS: number = 5 * MINUTE;
/** Much longer than any token's lifetime. The session list does not show expired sessions anyway. */
export const EXPIRED_KEPT_MS: number = DAY;
const NAME = 'sessions';

/**
 * A page ends with all of a user's sessions, so no user is counted twice. With rare rotation, a session's last use can
 * be a day behind, so the daily count also uses the user's last-seen time.
 */
const READ_PAGE: Statement = {
  name: 'sessions_walk_page',
  text: `with page as (select session_id, user_id, last_seen_at, refresh_expires_at from sessions
      where user_id > $1 order by user_id fetch first ${WALK_PAGE_ROWS} rows with ties)
    select (select user_id from page order by user_id offset ${WALK_PAGE_ROWS - 1} limit 1) as next,
      array(select session_id::text from page where refresh_expires_at < $4) as expired,
      count(*) filter (where greatest(s.seen_at, u.last_seen_at) > $2) as day,
      count(*) filter (where s.seen_at > $3) as recent
    from (select user_id, max(last_seen_at) as seen_at from page group by user_id) s,
      lateral (select last_seen_at from users where user_id = s.user_id and kind = 'person' offset 0) u`,
  isRead: true,
  isReplanned: true,
};

/** A session stays until its revocation is published, and until its device is notified, which removes the push registration. */
function buildPrune(tables: DeclaredTables): Statement {
  return {
    name: 'sessions_prune',
    text: `delete from sessions where ctid = any(array(select s.ctid from unnest($1::uuid[]) id, lateral (
      select ctid from sessions where session_id = id and refresh_expires_at < $2
        and ${buildUnreferenced(tables, 'keepsSession', 'sessions')}
        and not exists (select 1 from devices d where d.device_id = sessions.device_id and d.push_provider <> ''
          and ${PUSH_SESSION} = sessions.session_id and sessions.revoked_at is null)
        and (revoked_at is null or announced_at is not null) offset 0) s))`,
    isReplanned: true,
  };
}

/** Every connected device rotates its refresh token within this time. */
export function getActiveWindowMs({ accessTokenTtlMs, refreshRotationMs }: TokenSettings): number {
  return refreshRotationMs + accessTokenTtlMs + SESSION_WALK_MS;
}

export function createSessionWalk(options: SessionWalkOptions, tables: DeclaredTables): TableWalk {
  const { database, clock } = options;
  const prune = buildPrune(tables);
  const visitPage = async (after: string): Promise<WalkPage> => {
    const page = await readPage(options, after);
    if (page.expired.length > 0)
      await database.query(prune, [page.expired, new Date(clock.nowMs() - EXPIRED_KEPT_MS)]);
    return page;
  };
  return new TableWalk({ database, name: NAME, everyMs: SESSION_WALK_MS, visitPage });
}

/** Counts now if the sessions fit in one page. Otherwise returns the last pass's counts, or undefined if there is none. */
export async function countActiveUsers(
  options: SessionWalkOptions,
): Promise<ActiveCounts | undefined> {
  let counts = await readWalkTotals(options.database, NAME);
  if (counts === undefined) {
    const page = await readPage(options, WALK_START);
    if (page.next !== undefined) return undefined;
    counts = page.counts;
  }
  const [day = 0, recent = 0] = counts;
  return { day, recent };
}

async function readPage(
  { database, clock, config }: SessionWalkOptions,
  after: string,
): Promise<Required<WalkPage> & { readonly expired: readonly string[] }> {
  const nowMs = clock.nowMs();
  const times = [DAY, getActiveWindowMs(config), EXPIRED_KEPT_MS].map((ms) => new Date(nowMs - ms));
  const [row = {}] = await database.query(READ_PAGE, [after, ...times]);
  return {
    next: row['next'] === null ? undefined : readText(row, 'next'),
    counts: [readNumber(row, 'day'), readNumber(row, 'recent')],
    expired: [row['expired']].flat().map(String),
  };
}
