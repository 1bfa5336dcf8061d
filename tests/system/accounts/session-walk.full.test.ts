// @covers platform/jobs/table-walk services/accounts/identity/sessions/session-walk services/push/expired-sessions services/team/scheduling/references
/** Tests the walks over tables of several pages, on nodes that share only PostgreSQL. */
import assert from 'node:assert/strict';
import { mock } from 'node:test';
import { beforeEach, describe, it } from 'mocha';
import type { TableWalk } from '../../../platform/jobs/table-walk.ts';
import { REAL_CLOCK } from '../../../platform/system/real-time.ts';
import { defaultConfig } from '../../../server/testing/default-config.ts';
import {
  countActiveUsers,
  createSessionWalk,
  type SessionWalkOptions,
} from '../../../services/accounts/identity/sessions/session-walk.ts';
import { createExpiryWalk } from '../../../services/push/expired-sessions.ts';
import { PushTables } from '../../../services/push/push-tables.ts';
import { buildAccountSeed } from '../../cluster/seed-accounts.ts';
import { useFreshIdentity } from './identity-setup.ts';
import { TABLES } from '../../../services/service-list.ts';

const COUNTS = { day: 1_250, recent: 250 };

async function finishPass(walk: TableWalk): Promise<void> {
  while ((await walk.step()) !== undefined);
}

describe('a walk over 2,500 accounts', () => {
  const fixture = useFreshIdentity();
  const run = (text: string): Promise<unknown[]> => fixture.bench.query(fixture.target, text);
  let options: SessionWalkOptions;

  beforeEach(async () => {
    await run(`delete from table_walks; delete from media; ${buildAccountSeed(1, 2_500)}`);
    options = { database: fixture.stores.database, clock: REAL_CLOCK, config: defaultConfig() };
  });

  it('counts each active user once, and deletes only the expired sessions', async () => {
    // With three sessions for each user, the limit of a page falls between two sessions of one user.
    await run(`insert into sessions (session_id, user_id, device_id, refresh_count, rotated_at, refresh_expires_at,
        expires_at, created_at, last_seen_at)
      select gen_random_uuid(), user_id, device_id, 1, rotated_at, refresh_expires_at, expires_at, created_at, last_seen_at
      from sessions, generate_series(1, 2)`);
    assert.equal(await countActiveUsers(options), undefined);
    const walk = createSessionWalk(options, TABLES);
    for (let pass = 0; pass < 2; pass++) {
      await finishPass(walk);
      assert.deepEqual(await countActiveUsers(options), COUNTS);
      assert.equal((await run('select from sessions')).length, 7_500);
    }
  });

  it('keeps an expired session while a scheduled message depends on it', async () => {
    const expired = 'from sessions where refresh_expires_at < now()';
    await run(`insert into scheduled_items (user_id, item_id, kind, conversation_id, lane, session_id, due_at)
      select user_id, user_id, 'message', user_id, user_id, session_id, now() ${expired} limit 1`);
    await finishPass(createSessionWalk(options, TABLES));
    assert.deepEqual(
      await run(`select session_id ${expired}`),
      await run('select session_id from scheduled_items'),
    );
  });

  it('counts a user who was seen today without a rotation', async () => {
    await run('update users set last_seen_at = now()');
    await finishPass(createSessionWalk(options, TABLES));
    assert.deepEqual(await countActiveUsers(options), { ...COUNTS, day: 2_500 });
  });

  it('runs on one node, and another node continues after its lease', async () => {
    const [first, second] = [
      createSessionWalk(options, TABLES),
      createSessionWalk(options, TABLES),
    ];
    for (const walk of [first, second, first]) await walk.step();
    const countPages = async (walk: TableWalk): Promise<number> => {
      const query = mock.method(fixture.stores.database, 'query').mock;
      await finishPass(walk).finally(() => query.restore());
      return query.calls.filter((call) => call.arguments[0].name === 'sessions_walk_page').length;
    };
    assert.equal(await countPages(second), 0);
    await run('update table_walks set held_until = now()');
    assert.deepEqual([await countPages(second), await countPages(first)], [2, 0]);
    assert.deepEqual(await countActiveUsers(options), COUNTS);
  });

  it('reports no outdated count after the table has shrunk or the walk was abandoned', async () => {
    const walk = createSessionWalk(options, TABLES);
    await finishPass(walk);
    await run("update table_walks set held_until = now() - interval '1 hour'");
    assert.equal(await countActiveUsers(options), undefined);
    await run('delete from sessions');
    await finishPass(walk);
    assert.deepEqual(await countActiveUsers(options), { day: 0, recent: 0 });
  });

  it('queues the expiry notices of every page', async () => {
    const { database, cipher } = fixture.stores;
    await new PushTables(database, cipher).prepare();
    await run(
      "update sessions set refresh_expires_at = now() where last_seen_at > now() - interval '10 minutes'",
    );
    await finishPass(createExpiryWalk(database));
    assert.equal(
      (await run("select from parley_push.deliveries where kind = 'expired'")).length,
      250,
    );
  });
});
