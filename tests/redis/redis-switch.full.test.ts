// @requires redis
// @covers services/push/redis-
/** Tests workers that switch their unread counts between a real PostgreSQL and a real Redis. */
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { Database } from '../../platform/database/database.ts';
import { migrate } from '../../platform/database/migrate.ts';
import { PUSH } from '../../services/push/descriptor.ts';
import { PgUnreadStore } from '../../services/push/pg-unread-store.ts';
import { MIGRATIONS, SCHEMA } from '../../services/push/push-schema.ts';
import { RedisSwitch } from '../../services/push/redis-switch.ts';
import { createUnreadState } from '../../services/push/testing/unread-store-contract.ts';
import { useFreshIdentity } from '../system/accounts/identity-setup.ts';
import { RedisUnderTest } from './redis-under-test.ts';
import { readBadges, recount } from './unread-badges.ts';

describe('switching the store of unread counts', () => {
  const fresh = useFreshIdentity();
  const server = new RedisUnderTest();
  const clock = new VirtualTime(Date.now());
  const state = createUnreadState();
  const workers: RedisSwitch[] = [];
  let database: Database;

  const sql = (text: string): Promise<unknown> => database.session((one) => one.run(text));
  const countHashes = (): number => server.runCli('KEYS', '*').split(state.user).length - 1;

  /** `path` selects a Redis database. Without it, the worker uses PostgreSQL. */
  function createWorker(path?: string): RedisSwitch {
    const urls = path === undefined ? [] : [`redis://${server.address}${path}`];
    const postgres = new PgUnreadStore(database);
    const worker = new RedisSwitch({
      database,
      postgres,
      urls,
      clock,
    });
    workers.push(worker);
    return worker;
  }

  /** Lets the workers use their stores for nine seconds. */
  async function run(...active: RedisSwitch[]): Promise<void> {
    for (let i = 0; i < 3; i++) {
      clock.skip(3000);
      await sql(`update ${SCHEMA}.store set changed_at = changed_at - interval '3 seconds'`);
      for (const worker of active) await worker.load([state]);
    }
  }

  before(() => server.start());
  after(() => server.remove());
  beforeEach(async () => {
    server.runCli('FLUSHALL');
    database = new Database({ target: fresh.target, poolMax: 1 });
    await sql(`drop schema if exists ${SCHEMA} cascade`);
    await migrate(database, MIGRATIONS, undefined, SCHEMA);
  });
  afterEach(async () => {
    for (const worker of workers.splice(0)) worker.stop();
    await database.stop();
  });

  it('never uses the counts that a store had before it was turned off', async () => {
    for (const [i, path] of [undefined, '/0', undefined, '/0'].entries()) {
      const worker = createWorker(path);
      assert.deepEqual(await readBadges(worker, [state]), [undefined]);
      await run(worker);
      assert.deepEqual(await readBadges(worker, [state]), [undefined]);
      await recount(worker, [{ ...state, unread: i + 1 }]);
    }
  });

  for (const [name, path] of [
    ['PostgreSQL', undefined],
    ['another Redis', '/1'],
  ] as const)
    it(`omits badges and reports a conflict while one worker uses ${name}`, async () => {
      // The follower always checks after `a`, so it never finds the other store in the row.
      const [a, follower, b] = [createWorker('/0'), createWorker('/0'), createWorker(path)];
      await run(a, follower);
      await recount(a, [state]);
      assert.equal(follower.metrics()[0]?.value, 0);
      await run(a, follower, b);
      for (const worker of [a, follower, b]) {
        await recount(worker, [state], [undefined]);
        assert.equal(worker.metrics()[0]?.value, 1);
      }
      await run(a);
      await recount(a, [state]);
      clock.skip(60_000);
      assert.equal(a.metrics()[0]?.value, 0);
    });

  it('keeps the counts when a worker starts with another URL of the same Redis', async () => {
    const a = createWorker('/0');
    await run(a);
    await recount(a, [state]);
    assert.deepEqual(await readBadges(createWorker(''), [state]), [1]);
  });

  it('invalidates a large table in several steps', async () => {
    const a = createWorker();
    await sql(
      `insert into ${SCHEMA}.counted select gen_random_uuid() from generate_series(1, 51000)`,
    );
    await recount(a, [state]);
    await createWorker('/0').save([state]);
    await run(a);
    assert.deepEqual(await readBadges(a, [state]), [undefined]);
    await run(a);
    await recount(a, [state]);
  });

  it('ignores a recount during which another store was used', async () => {
    const a = createWorker();
    await a.beginRecount([state.user]);
    await createWorker('/0').save([state]);
    await run(a);
    await a.finishRecount([state.user], state.epoch);
    assert.deepEqual(await readBadges(a, [state]), [undefined]);
  });

  it('gives a restored copy its own keys in the same Redis, and erases a user from the old keys too', async () => {
    const original = createWorker('/0');
    await run(original);
    await recount(original, [state]);
    assert.equal(PUSH.tables['parley_push.store'].restore, 'reset');
    await sql(`delete from ${SCHEMA}.store`);
    const copy = createWorker('/0');
    assert.deepEqual(await copy.load([state]), []);
    await copy.save([{ ...state, unread: 7 }]);
    await copy.markStale();
    assert.equal(countHashes(), 2);
    assert.deepEqual(await readBadges(original, [state]), [1]);
    const sent = { ...state, device: 'phone', sequence: 1, kind: 'message', timeMs: 0 } as const;
    await original.saveInFlight('crashed', [sent, { ...sent, user: 'other' }]);
    await copy.eraseUser(state.user);
    assert.deepEqual(await copy.load([state]), []);
    assert.deepEqual(await original.load([state]), []);
    const list = server.runCli('GET', server.runCli('KEYS', '*:crashed').trim());
    assert.deepEqual([list.includes(state.user), list.includes('other')], [false, true]);
    // The original installation may still be running.
    assert.deepEqual(await readBadges(original, [state]), [undefined]);
    await recount(original, [state]);
  });
});
