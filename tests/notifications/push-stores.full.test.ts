// @requires redis
// @no-rerun
// @covers services/push
/** Runs the push model on the real stores. The queue is in PostgreSQL in both cases. */
import { randomUUID } from 'node:crypto';
import { after, before, describe } from 'mocha';
import type { Clock } from '../../core/clock.ts';
import { Database } from '../../platform/database/database.ts';
import { RedisScripts } from '../../platform/redis/redis-scripts.ts';
import { NameEncryption } from '../../services/accounts/identity/users/name-encryption.ts';
import { PgUnreadStore } from '../../services/push/pg-unread-store.ts';
import { PushTables } from '../../services/push/push-tables.ts';
import { PUSH_REDIS } from '../../services/push/redis-unread-scripts.ts';
import { RedisUnreadStore } from '../../services/push/redis-unread-store.ts';
import { PushRedisCluster } from '../redis/push-redis.ts';
import { IdentityFixture } from '../system/accounts/identity-fixture.ts';
import { testPushModel } from './push-model.ts';

const SEEDS = 4;
const CLEAR = ['deliveries', 'unread', 'counted', 'rounds']
  .map((table) => `delete from parley_push.${table};`)
  .join('');

describe('the push worker', () => {
  const postgres = new IdentityFixture();
  let database: Database;
  let tables: PushTables;
  let clock: Clock;

  before(async () => {
    await postgres.start();
    const target = await postgres.createDatabase();
    // Only workers crash here, so commits need not wait for the disk.
    await postgres.query(target, `alter database ${target.database} set synchronous_commit = off`);
    await postgres.createNode(target);
    database = new Database({ target, poolMax: 2 });
    tables = new PushTables(database, new NameEncryption(database).sealer);
    await tables.prepare();
    // Claims and retries must become due in virtual time.
    const query = database.query.bind(database);
    database.query = (statement, values) => {
      const text = statement.text.replaceAll('now()', () => `$${values.length + 1}::timestamptz`);
      return query(
        { ...statement, text },
        text === statement.text ? values : [...values, new Date(clock.nowMs())],
      );
    };
  });
  after(async () => {
    await database.stop();
    await postgres.stop();
  });

  async function resetTables(time: Clock): Promise<PushTables> {
    clock = time;
    await database.session((session) => session.run(CLEAR));
    return tables;
  }

  describe('with unread counts in PostgreSQL', () => {
    testPushModel(SEEDS, async (time) => ({
      tables: await resetTables(time),
      unread: new PgUnreadStore(database),
    }));
  });

  describe('with unread counts in a Redis Cluster', () => {
    const cluster = new PushRedisCluster();
    let scripts: RedisScripts;

    before(async () => {
      await cluster.start();
      scripts = new RedisScripts(cluster.urls, PUSH_REDIS);
    });
    after(async () => {
      scripts.stop();
      await cluster.remove();
    });

    testPushModel(SEEDS, async (time) => ({
      tables: await resetTables(time),
      unread: new RedisUnreadStore(scripts, randomUUID(), time),
    }));
  });
});
