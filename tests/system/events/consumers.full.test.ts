// @covers platform/journal platform/jobs
// @no-rerun
/** Tests workers that share a consumer's shards, against a real PostgreSQL. */
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import { Database } from '../../../platform/database/database.ts';
import type { DatabaseTarget } from '../../../platform/database/database-target.ts';
import { LeaseLostError } from '../../../platform/jobs/lease.ts';
import { ProjectedTables } from '../../../services/indexes/projections/projected-tables.ts';
import { SCHEMA } from '../../../services/indexes/projections/table-definitions.ts';
import { IdentityFixture } from '../accounts/identity-fixture.ts';
import { StallingDatabase } from './stalling-database.ts';

const SHARDS = 16;

describe('workers that share shards', () => {
  const bench = new IdentityFixture();
  const databases: Database[] = [];
  let target: DatabaseTarget;

  before(() => bench.start());
  after(() => bench.stop());
  beforeEach(async () => {
    target = await bench.createDatabase();
  });
  afterEach(async () => {
    for (const database of databases.splice(0)) await database.stop();
  });

  async function worker(
    name: string,
    isHelper = false,
    database = new Database({ target, poolMax: 1 }),
  ): Promise<SharedPositions> {
    databases.push(database);
    const options = { database, consumer: 'test', worker: name, isHelper, shards: SHARDS };
    const positions = new SharedPositions(options);
    await positions.prepare();
    return positions;
  }

  const acquireShards = async (positions: SharedPositions): Promise<readonly number[]> =>
    (await positions.acquire()).map((each) => (typeof each === 'number' ? each : each.shard));
  /** Ages all leases by the given time. */
  const pass = (ms: number): Promise<unknown> =>
    bench.query(
      target,
      `update parley_consumers.positions set held_until = held_until - interval '${ms} ms';
       update parley_consumers.workers set seen_until = seen_until - interval '${ms} ms'`,
    );
  const at = (shard: number, position: number) =>
    ({ shard, epoch: 1, position, walked: undefined, isWhole: true }) as const;

  it('do not skip the changes whose results the database lost', async () => {
    const positions = await worker('a');
    await positions.save((await acquireShards(positions)).map((shard) => at(shard, 9)));
    assert.equal(await positions.renewIfSettled(), true);
    await bench.query(target, 'update parley_consumers.positions set position = 5 where shard = 0');
    assert.equal(await positions.renewIfSettled(), false);
    await assert.rejects(positions.save([at(0, 10)]), /lease/);
    assert.deepEqual((await positions.acquire()).slice(0, 2), [
      { ...at(0, 5), isRewound: true },
      at(1, 9),
    ]);
    await positions.save([at(0, 6)]);
  });

  it('pass a position on to the shards that a split creates before advancing it', async () => {
    let count = 2;
    const database = new Database({ target, poolMax: 1 });
    databases.push(database);
    const positions = new SharedPositions({
      database,
      consumer: 'test',
      worker: 'one',
      isHelper: false,
      shards: () => count,
    });
    await positions.prepare();
    await positions.acquire();
    await positions.save([at(0, 10), at(1, 20)]);
    count = 4;
    await positions.save([at(1, 99)]);
    assert.equal(await positions.renewIfSettled(), false);
    assert.deepEqual(await positions.acquire(), [at(0, 10), at(1, 99), at(2, 10), at(3, 20)]);
  });

  it('hold all shards when alone and half each when there are two, without overlap', async () => {
    const one = await worker('one');
    assert.equal((await acquireShards(one)).length, SHARDS);
    const two = await worker('two');
    assert.deepEqual(await acquireShards(two), []);
    const left = await acquireShards(one);
    const taken = await acquireShards(two);
    assert.equal(left.length, SHARDS / 2);
    assert.equal(new Set([...left, ...taken]).size, SHARDS);
  });

  it('take over from a worker that reaches the database but no shard, until it returns', async () => {
    let isCutOff = false;
    const healthy = await worker('healthy', true);
    const database = new Database({ target, poolMax: 1 });
    databases.push(database);
    const options = { database, consumer: 'test', worker: 'one', isHelper: false, shards: SHARDS };
    const one = new SharedPositions({ ...options, isCutOff: () => isCutOff });
    const saved = (await acquireShards(one)).map((shard) => at(shard, 9));
    await one.save(saved);
    isCutOff = true;
    assert.equal(await one.renewIfSettled(), false);
    assert.deepEqual(await one.acquire(), []);
    assert.deepEqual(await healthy.acquire(), saved);
    isCutOff = false;
    assert.equal(await one.renewIfSettled(), false);
    await one.acquire();
    await healthy.acquire();
    assert.deepEqual(await one.acquire(), saved);
  });

  it('get longer leases only while there are more than 256 workers', async () => {
    const [one, two] = [await worker('one'), await worker('two')];
    const setOthers = (count: number): Promise<unknown> =>
      bench.query(
        target,
        `delete from parley_consumers.workers where is_helper;
         insert into parley_consumers.workers select 'test', n, true, 'infinity' from generate_series(1, ${count}) n`,
      );
    await one.save((await acquireShards(one)).map((shard) => at(shard, 9)));
    for (const [others, renewMs] of [
      [256, 4000],
      [255, 2000],
      [3000, 10_000],
    ] as const) {
      await setOthers(others);
      for (let i = 0; i < 2; i++) {
        await pass(one.getRenewMs());
        assert.ok(await one.renewIfSettled());
      }
      assert.equal(one.getRenewMs(), renewMs);
    }
    await pass(15_000);
    assert.deepEqual(await two.acquire(), []);
    await pass(8000);
    assert.equal((await two.acquire()).length, SHARDS);
    // A worker without shards waits for its next turn.
    assert.deepEqual(await one.acquire(), []);
    await two.release();
    assert.deepEqual(await one.acquire(), []);
  });

  it('take over from a dead worker after the clock was set back', async () => {
    const [one, two] = [await worker('one'), await worker('two')];
    await one.acquire();
    await two.acquire();
    await pass(-3_600_000);
    assert.equal(await two.renewIfSettled(), false);
    assert.equal((await two.acquire()).length, SHARDS);
  });

  it('take over the projection after the clock was set back', async () => {
    const database = new Database({ target, poolMax: 1 });
    databases.push(database);
    const [one, two] = [new ProjectedTables(database, 'one'), new ProjectedTables(database, 'two')];
    await one.prepare();
    await one.hold(undefined);
    assert.equal(await two.hold(undefined), undefined);
    await bench.query(
      target,
      `update ${SCHEMA}.projection set held_until = now() + interval '1 hour'`,
    );
    assert.notEqual(await two.hold(undefined), undefined);
  });

  it('cannot save a position that was reset while they were working on it', async () => {
    const one = await worker('one');
    await one.acquire();
    await one.save([at(3, 77)]);
    await one.reset();
    await assert.rejects(one.save([at(3, 78)]), LeaseLostError);
    assert.equal((await one.acquire())[3], 3);
  });

  it('save no position if they have lost one of the shards', async () => {
    const one = await worker('one');
    await one.acquire();
    await one.reset(3);
    await assert.rejects(one.save([at(2, 77), at(3, 77)]), LeaseLostError);
    assert.equal((await one.acquire())[2], 2);
  });

  it('take over a dead worker’s shards at its positions within 10 s', async () => {
    const [one, two] = [await worker('one'), await worker('two')];
    for (const each of [one, two]) await each.acquire();
    const renewedMs = performance.now();
    for (const each of [one, two]) await each.acquire();
    await one.save([at(3, 77)]);
    await pass(6000);
    const before = (await acquireShards(two)).length;
    // The database's clock also keeps running, so a slow machine may use up the last second of the lease.
    const passedMs = 6000 + performance.now() - renewedMs;
    assert.ok(before < SHARDS || passedMs >= 7000, 'not while it may live');
    await pass(4000);
    const held = await two.acquire();
    assert.equal(held.length, SHARDS);
    assert.deepEqual(held[3], at(3, 77));
    await assert.rejects(one.save([at(3, 78)]), LeaseLostError);
  });

  it('take over the shards of a hung worker that holds their row locks', async () => {
    const database = new StallingDatabase({ target, poolMax: 1 });
    const [one, two] = [await worker('one', false, database), await worker('two')];
    await one.acquire();
    const stalled = database.stallBeforeCommit();
    const late = assert.rejects(one.acquire(), { reason: 'BACKEND_UNAVAILABLE' });
    const goOn = await stalled;
    await waitFor(async () => (await acquireShards(two)).length === SHARDS, 'all shards').finally(
      goOn,
    );
    await late;
    assert.equal((await two.acquire())[3], 3);
  });

  it('renew all shards with one statement when alone, until anything changes', async () => {
    const one = await worker('one');
    const all = (await acquireShards(one)).map((shard) => at(shard, 7));
    await one.save(all);
    for (let round = 0; round < 3; round++) {
      await pass(2500);
      assert.ok(await one.renewIfSettled());
    }
    await one.reset(3);
    assert.ok(!(await one.renewIfSettled()), 'a position was forgotten');
    await one.acquire();
    await one.save(all);
    await pass(8000);
    assert.ok(!(await one.renewIfSettled()), 'its leases ran out');
    await one.acquire();
    assert.ok(await one.renewIfSettled());
    assert.deepEqual(await acquireShards(await worker('two')), []);
    assert.ok(!(await one.renewIfSettled()), 'another one waits for its part');
  });

  it('renew their shares with one statement, until another worker dies', async () => {
    const [one, two] = [await worker('one'), await worker('two')];
    for (const each of [one, two, one, two])
      await each.save((await acquireShards(each)).map((shard) => at(shard, 7)));
    assert.deepEqual([await one.renewIfSettled(), one.isAlone()], [true, false]);
    await pass(4000);
    await one.renew();
    await pass(4000);
    assert.ok(!(await one.renewIfSettled()));
  });

  it('detect a shard reassignment during long-running work', async () => {
    const one = await worker('one');
    await one.acquire();
    assert.ok(await one.isSettled(SHARDS));
    await one.reset(3);
    assert.ok(!(await one.isSettled(SHARDS)), 'a position was forgotten');
    await one.acquire();
    const two = await worker('two');
    await two.acquire();
    assert.ok(!(await one.isSettled(SHARDS)), 'another one waits for its part');
    for (const each of [one, two]) await each.acquire();
    assert.ok(await one.isSettled(SHARDS / 2));
    await two.release();
    assert.ok(!(await one.isSettled(SHARDS / 2)), 'shards are free');
  });

  it('release their shards immediately when they leave', async () => {
    const [one, two] = [await worker('one'), await worker('two')];
    await one.acquire();
    await one.release();
    assert.equal((await acquireShards(two)).length, SHARDS);
  });

  it('stay idle as helpers while a dedicated worker is available', async () => {
    const helper = await worker('helper', true);
    assert.equal((await acquireShards(helper)).length, SHARDS);
    const own = await worker('own');
    await own.acquire();
    assert.deepEqual(await acquireShards(helper), []);
    assert.equal((await acquireShards(own)).length, SHARDS);
  });
});
