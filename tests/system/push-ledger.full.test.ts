// @no-rerun
// @covers services/push services/accounts/identity/adapters/pg-erasures
/** Tests the push ledger of several workers against PostgreSQL. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { WRITTEN_ROWS } from '../../bench/written-rows.ts';
import { NOOP_LOGGER } from '../../core/observe.ts';
import { VirtualTime } from '../../core/testing/virtual-time.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { listStalls } from '../../platform/jobs/job.ts';
import { SharedPositions } from '../../platform/journal/shared-positions.ts';
import { Database, type Row } from '../../platform/database/database.ts';
import { toUuid } from '../../platform/database/rows.ts';
import { NameEncryption } from '../../services/accounts/identity/adapters/name-encryption.ts';
import { PUSH_JOB } from '../../services/push/contract.ts';
import { PushLedger } from '../../services/push/push-ledger.ts';
import { QUEUED, type DeliveryWrite, type UnreadCount } from '../../services/push/push-tables.ts';
import { toCaller } from './identity-fixture.ts';
import { useFreshIdentity } from './identity-setup.ts';

function createWrite(fields: Partial<DeliveryWrite> = {}): DeliveryWrite {
  const timeMs = Date.now();
  return {
    ...{ user: randomUUID(), device: randomUUID(), conversation: randomUUID(), sequence: 1 },
    ...{ kind: 'message', timeMs, state: 'sending', dueMs: timeMs + 3_600_000 },
    said: { atMs: timeMs, what: QUEUED },
    ...fields,
  };
}

function toCount({ user, conversation, sequence }: DeliveryWrite): UnreadCount {
  const counts = { unread: sequence, mentions: 0, notify: 'all', muteUntilMs: 0 };
  return { user, conversation, ...counts, epoch: 1, position: 10 * sequence };
}

const add = async (ledger: PushLedger, ...writes: DeliveryWrite[]): Promise<number> =>
  (await ledger.add(writes, writes.map(toCount))).size;

function respond(ledger: PushLedger, writes: DeliveryWrite[], status = 201): Promise<void> {
  const said = { atMs: Date.now(), what: `webpush: ${status}` };
  const [state, dueMs] = status === 201 ? (['taken'] as const) : (['waiting', 0] as const);
  return ledger.settle(writes.map((one) => ({ ...one, state, dueMs, said, tried: true })));
}

/** Records accepted deliveries and closes their round. */
async function deliver(ledger: PushLedger, ...writes: DeliveryWrite[]): Promise<void> {
  assert.equal(await add(ledger, ...writes), writes.length);
  await respond(ledger, writes);
  await ledger.add([]);
}

async function read(ledger: PushLedger, write: DeliveryWrite): Promise<unknown[]> {
  const found = await ledger.findAlreadyRead([{ ...write, through: write.sequence }]);
  await ledger.add([]);
  return found.map(({ sequence, hasOthers }) => [sequence, hasOthers]);
}

async function trace(ledger: PushLedger, write: DeliveryWrite): Promise<string> {
  const found = await ledger.trace({ ...write, conversation: write.conversation.slice(-8) });
  return found.map(({ state, log }) => [state, ...log.map(({ what }) => what)].join('; ')).join();
}

describe('the push ledger', () => {
  const fresh = useFreshIdentity();
  let database: Database;
  let time: VirtualTime;
  let a: PushLedger;
  let b: PushLedger;

  const sql = (text: string): Promise<readonly Row[]> => database.session((one) => one.run(text));
  const count = async (from: string): Promise<number> =>
    (await sql(`select from parley_push.${from}`)).length;
  const createLedger = (usesRounds = true): PushLedger =>
    new PushLedger({
      ...{ database, sealer: new NameEncryption(database).sealer, usesRounds: () => usesRounds },
      ...{ clock: time, timers: time, log: NOOP_LOGGER },
    });

  beforeEach(async () => {
    database = new Database({ target: fresh.target, poolMax: 1 });
    time = new VirtualTime(Date.now());
    await sql('drop schema if exists parley_push, parley_consumers cascade');
    [a, b] = [createLedger(), createLedger()];
    await a.prepare();
    const worker = { consumer: 'push', worker: 'a', isHelper: false, shards: 16 };
    await new SharedPositions({ database, ...worker }).prepare();
  });
  afterEach(() => database.stop());

  it('writes at most 0.15 rows per notification in a minute of 500 per second, including TOAST and pruning', async () => {
    const recipients = Array.from({ length: 500 }, () => createWrite());
    const [total, perRound] = [29_750, 175];
    for (let sent = 0; sent < total; time.skip(350)) {
      const writes = Array.from({ length: perRound }, () => ({
        ...(recipients[sent % 500] ?? assert.fail()),
        timeMs: time.nowMs() + 2 * sent,
        sequence: Math.floor(sent++ / 500) + 1,
      }));
      assert.equal(await add(a, ...writes), perRound);
      await respond(a, writes);
    }
    await a.flush();
    assert.deepEqual([await count('changes'), await count('unread')], [0, 500]);
    await sql('delete from parley_push.rounds; select pg_stat_force_next_flush()');
    const [row] = await sql(
      `select sum(count) from (${WRITTEN_ROWS}) t where name ~ '^parley_push'`,
    );
    const perNotification = Number(row?.['sum']) / total;
    process.stdout.write(`NOTE ${perNotification.toFixed(3)} ledger rows per notification\n`);
    assert.ok(perNotification > 0.02 && perNotification <= 0.15, `${perNotification} rows`);
  });

  it('explains every delivery, and has rows only for those that wait, fail or get no response', async () => {
    const [taken, failed, slow] = [createWrite(), createWrite(), createWrite()];
    const said = { atMs: 0, what: 'why' };
    const dropped = createWrite({ state: 'dropped', dueMs: undefined, said });
    const writes = [taken, failed, slow, dropped, createWrite({ state: 'waiting', said })];
    await add(a, ...writes);
    assert.equal(await trace(b, taken), `sending; ${QUEUED}`);
    await respond(a, [taken]);
    await respond(a, [failed], 503);
    time.skip(5_000);
    await respond(a, [slow]);
    assert.deepEqual(await Promise.all(writes.map((one) => trace(b, one))), [
      `taken; ${QUEUED}; webpush: 201`,
      `waiting; ${QUEUED}; webpush: 503`,
      `taken; ${QUEUED}; webpush: 201`,
      'dropped; why',
      'waiting; why',
    ]);
    assert.equal(await count('deliveries'), 3);
    assert.deepEqual([await read(a, failed), await read(a, slow)], [[], [[1, false]]]);
  });

  it('hands the open rounds of a dead worker to another, which skips superseded messages', async () => {
    const first = createWrite({ dueMs: 0 });
    await deliver(a, createWrite({ dueMs: 0 }));
    await add(a, first);
    await add(a, { ...first, sequence: 2 });
    const claimed = await b.claim(10, 60_000);
    const found = claimed.map((one) => `${one.sequence} ${one.isSuperseded}`);
    assert.deepEqual(found.sort(), ['1 true', '2 false']);
    assert.match(await trace(b, first), /did not record a response/);
  });

  it("times a first claim by the database's clock", async () => {
    time = new VirtualTime(Date.now() - 3_600_000);
    for (const usesRounds of [true, false])
      await add(createLedger(usesRounds), createWrite({ dueMs: time.nowMs() + 600_000 }));
    assert.deepEqual(await b.claim(10, 60_000), []);
  });

  it('loses nothing if a write fails, whether or not it was committed', async () => {
    const query = database.query.bind(database);
    for (const isCommitted of [false, true]) {
      const write = createWrite({ dueMs: isCommitted ? 0 : Date.now() + 3_600_000 });
      database.query = async (statement, values) => {
        if (statement.name !== 'push_round') return query(statement, values);
        if (isCommitted) await query(statement, values);
        throw new Error('connection lost');
      };
      await assert.rejects(add(a, write), /connection lost/);
      database.query = query;
      const retried = [await add(a, write), (await createLedger().claim(10, 60_000)).length];
      assert.deepEqual(retried, isCommitted ? [0, 1] : [1, 0]);
    }
  });

  it('reports a failed merge, and repeats it without further traffic', async () => {
    await deliver(a, createWrite());
    await sql('alter table parley_push.unread add constraint broken check (false)');
    await a.flush();
    await waitFor(() => listStalls(0).get(PUSH_JOB.name)?.includes('23514') === true, 'the report');
    await sql('alter table parley_push.unread drop constraint broken');
    await time.advance(1_000);
    await waitFor(async () => (await count('changes')) === 0, 'the merge');
    assert.equal(await count('unread'), 1);
  });

  for (const stage of ['unmerged', 'merged', 'from many workers', 'from a held upgrade'])
    it(`lets another worker deduplicate, count and retract with state that is ${stage}`, async () => {
      if (stage === 'from a held upgrade') a = createLedger(false);
      if (stage === 'from many workers')
        await sql("update parley_consumers.positions set holder = shard, held_until = 'infinity'");
      const one = createWrite();
      const other = { ...one, conversation: randomUUID() };
      const getBadge = async (): Promise<unknown> => (await b.badges([one.user])).get(one.user);
      await deliver(a, one, other);
      for (const sequence of [2, 3, 4]) await deliver(a, { ...one, sequence });
      if (stage === 'merged') await a.flush();
      assert.equal((await count('changes')) > 0, stage === 'unmerged');
      assert.equal((await count('rounds')) === 0, stage === 'from a held upgrade');
      assert.equal(await add(b, one, other), 0);
      assert.equal(await getBadge(), undefined);
      await b.counted([one.user]);
      assert.equal(await getBadge(), 5);
      for (const [sequence, expected] of [
        [3, 0],
        [4, 1],
        [4, 0],
      ] as const)
        assert.equal((await b.retractDeleted([{ ...one, sequence }], [one])).length, expected);
      assert.deepEqual(await read(b, { ...one, sequence: 4 }), [[2, true]]);
      assert.deepEqual(await read(b, other), [[1, false]]);
      assert.deepEqual(await read(createLedger(), other), []);
      assert.match(await trace(a, one), /^read/);
      await b.left(one.conversation, []);
      assert.equal(await getBadge(), 1);
      await b.flush();
      await a.flush();
      assert.deepEqual(await read(createLedger(), other), []);
      assert.equal(await count('unread where unread > 0'), 1);
    });

  it('renews a lease when it saves the position, and skips fresh leases in a renewal', async () => {
    const worker = { consumer: 'push', worker: 'a', isHelper: false, shards: 16 };
    const positions = new SharedPositions({ database, ...worker });
    const shards = [...(await positions.acquire()).keys()];
    const setLeases = "update parley_consumers.positions set held_until = 'infinity'";
    const untouched = "select from parley_consumers.positions where held_until = 'infinity'";
    await sql(setLeases);
    await positions.save(
      shards.map((shard) => ({ shard, epoch: 1, position: 1, walked: undefined, isWhole: true })),
    );
    assert.equal((await sql(untouched)).length, 0);
    await sql(setLeases);
    assert.equal(await positions.renewIfSettled(), true);
    assert.equal((await sql(untouched)).length, 16);
  });

  it('retracts a displayed notification after several later ones have failed', async () => {
    const shown = createWrite();
    await deliver(a, shown);
    const later = [2, 3, 4, 5].map((sequence) => ({ ...shown, sequence }));
    for (const one of later) await add(a, one);
    await respond(a, later, 503);
    await a.add([]);
    assert.equal((await a.retractDeleted([shown], [shown])).length, 1);
  });

  it('does not scan the queue for each delivery when a burst follows a quiet period', async () => {
    const runRound = async (length: number): Promise<void> => {
      await add(a, ...Array.from({ length }, () => createWrite({ state: 'waiting', dueMs: 0 })));
      const claimed = await a.claim(length, 60_000);
      await respond(
        a,
        claimed.map((one) => createWrite(one)),
      );
    };
    const countScanned = async (): Promise<number> => {
      await sql('select pg_stat_force_next_flush()');
      const [row] = await sql(
        "select pg_stat_get_tuples_returned('parley_push.deliveries'::regclass) as count",
      );
      return Number(row?.['count']);
    };
    await add(a, createWrite({ state: 'waiting' }));
    await sql('alter table parley_push.deliveries set (autovacuum_enabled = off)');
    await sql('vacuum analyze');
    for (let i = 0; i < 7; i++) await runRound(3);
    await runRound(750);
    const before = await countScanned();
    await runRound(250);
    const scanned = (await countScanned()) - before;
    assert.ok(scanned < 20_000, `${scanned} rows scanned`);
  });

  it('notifies about a sequence number that a new epoch reuses', async () => {
    const write = createWrite();
    await deliver(a, write);
    assert.equal((await b.add([write], [{ ...toCount(write), epoch: 2, position: 1 }])).size, 1);
  });

  it('ends an erasure by removing what a round in progress wrote after the first pass', async () => {
    const { userId } = toCaller((await fresh.signUp('ann')).tokens);
    const late = createWrite({ user: toUuid('usr', userId) });
    await add(a, late);
    await fresh.stores.erasures.eraseRemainder(userId);
    for (const table of ['rounds', 'changes'])
      assert.equal(await count(`${table} t where t::text ~ '${late.user}'`), 0, table);
  });

  it('erases one user from shared rows, and deletes rounds after seven days', async () => {
    const { userId } = toCaller((await fresh.signUp('ann')).tokens);
    const [erased, kept] = [createWrite({ user: toUuid('usr', userId) }), createWrite()];
    await add(a, erased, kept);
    await sql("update users set kind = 'deleted'");
    await fresh.stores.erasures.eraseAccount(userId, { keepsName: false });
    const assertErased = async (): Promise<void> => {
      const ids = [erased.user, erased.device, erased.conversation].join('|');
      for (const table of ['rounds', 'changes', 'unread', 'deliveries'])
        assert.equal(await count(`${table} t where t::text ~ '${ids}'`), 0, table);
    };
    await assertErased();
    // The worker read this recipient before the erasure.
    await add(a, { ...erased, sequence: 2 });
    await assertErased();
    await respond(a, [kept]);
    await a.flush();
    await assertErased();
    await a.prune();
    assert.match(await trace(b, kept), /^taken/);
    assert.equal(await add(b, kept), 0);
    await sql("update parley_push.rounds set created_at = now() - interval '8 days'");
    await a.prune();
    assert.equal(await count('rounds'), 0);
  });
});
