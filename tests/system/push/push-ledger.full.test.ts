// @no-rerun
// @covers services/push services/accounts/identity/erasure/pg-erasures
/** Tests the push tables against PostgreSQL. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { getSlot, SLOT_COUNT } from '../../../core/ids.ts';
import { SharedPositions } from '../../../platform/journal/shared-positions.ts';
import { Database, type Row, type Value } from '../../../platform/database/database.ts';
import { toUuid } from '../../../platform/database/rows.ts';
import { NameEncryption } from '../../../services/accounts/identity/users/name-encryption.ts';
import { toRawId } from '../../../services/push/candidates.ts';
import { PgUnreadStore } from '../../../services/push/pg-unread-store.ts';
import {
  PushTables,
  QUEUED,
  type Delivery,
  type Settlement,
} from '../../../services/push/push-tables.ts';
import {
  createUnreadState,
  testUnreadStore,
} from '../../../services/push/testing/unread-store-contract.ts';
import { toUnreadState } from '../../../services/push/unread-counts.ts';
import { NOT_NOTIFIED, type Member } from '../../../services/push/unread-store.ts';
import { toCaller } from '../accounts/identity-fixture.ts';
import { useFreshIdentity } from '../accounts/identity-setup.ts';

const ALL_SLOTS = [...Array(SLOT_COUNT).keys()];

function createWrite(fields: Partial<Settlement> = {}): Settlement {
  const timeMs = Date.now();
  return {
    ...{ user: randomUUID(), device: randomUUID(), conversation: randomUUID(), sequence: 1 },
    ...{ kind: 'message', timeMs, state: 'taken', dueMs: undefined, tried: true },
    said: { atMs: timeMs, what: 'webpush: 201' },
    ...fields,
  };
}

describe('the push tables', () => {
  const fresh = useFreshIdentity();
  let database: Database;
  let tables: PushTables;
  let store: PgUnreadStore;

  const sql = (text: string, values?: Value[]): Promise<readonly Row[]> =>
    database.session((one) => one.run(text, values));
  const count = async (from: string): Promise<number> =>
    (await sql(`select from parley_push.${from}`)).length;
  const claim = (slots = ALL_SLOTS): Promise<readonly Delivery[]> =>
    tables.claim(1_000, 60_000, slots);

  async function trace(write: Delivery): Promise<string> {
    const found = await tables.trace({ ...write, conversation: write.conversation.slice(-8) });
    return found.map(({ state, log }) => [state, ...log.map(({ what }) => what)].join('; ')).join();
  }

  /** Appends a state as version 0.4.0 does. */
  async function addChange({ user, conversation }: Member, unread: number): Promise<void> {
    const state = {
      ...{
        user_id: user,
        conversation_id: conversation,
        unread,
        mentions: 0,
        notify: 'all',
        epoch: 2,
      },
      ...{
        position: 10 * unread,
        revision: unread,
        notified: { ...NOT_NOTIFIED, epoch: 2, through: unread },
      },
    };
    await sql('insert into parley_push.changes (batch, number, states) values ($1, 1, $2)', [
      randomUUID(),
      JSON.stringify([state]),
    ]);
  }

  beforeEach(async () => {
    database = new Database({ target: fresh.target, poolMax: 3 });
    await sql('drop schema if exists parley_push, parley_consumers cascade');
    tables = new PushTables(database, new NameEncryption(database).sealer);
    store = new PgUnreadStore(database);
    await tables.prepare();
  });
  afterEach(() => database.stop());

  describe('as an unread store', () => testUnreadStore(() => store));

  it('store the longest mute that the broker accepts', async () => {
    const member = { unreadCount: 1, muteUntilMs: 2 ** 48 - 1 } as Parameters<
      typeof toUnreadState
    >[2];
    const state = toUnreadState(
      randomUUID(),
      { conversation: randomUUID(), epoch: 1, index: 1 },
      member,
    );
    await store.save([state]);
    assert.deepEqual(await store.load([state]), [state]);
  });

  it('turn an in-flight list into its trace without another row', async () => {
    const [id, taken] = [randomUUID(), createWrite()];
    const dropped = createWrite({ state: 'dropped', said: { atMs: Date.now(), what: 'why' } });
    await store.saveInFlight(id, [taken]);
    assert.equal(await trace(taken), `sending; ${QUEUED}`);
    await tables.addTrace(id, [taken, dropped]);
    await store.saveInFlight(id, []);
    assert.deepEqual(
      [await trace(taken), await trace(dropped)],
      [`taken; ${QUEUED}; webpush: 201`, 'dropped; why'],
    );
    assert.deepEqual([await count('rounds'), await count('deliveries')], [1, 0]);
  });

  it("queue only the unanswered notifications of a dead worker, for their shard's worker", async () => {
    const [id, answered, open] = [randomUUID(), createWrite(), createWrite()];
    await store.saveInFlight(id, [answered, open]);
    await store.saveInFlight(id, [open]);
    await sql("update parley_push.rounds set due_at = due_at - interval '15 seconds'");
    const slot = getSlot(toRawId(open.conversation));
    assert.deepEqual(await claim(ALL_SLOTS.toSpliced(slot, 1)), []);
    assert.deepEqual(
      (await claim([slot])).map(({ device }) => device),
      [open.device],
    );
    assert.match(await trace(open), /did not record a response/);
  });

  it("time a first claim by the database's clock, and give a row to one worker", async () => {
    const atMs = Date.now() - 3_600_000;
    const write = createWrite({
      state: 'sending',
      dueMs: atMs + 600_000,
      said: { atMs, what: QUEUED },
    });
    assert.deepEqual([(await tables.add([write])).size, (await tables.add([write])).size], [1, 0]);
    assert.deepEqual(await claim(), []);
  });

  it('merge the changes of version 0.4.0 before each read', async () => {
    const state = createUnreadState();
    await addChange(state, 1);
    assert.deepEqual(await store.listUsers(state.conversation), [state.user]);
    for (const unread of [3, 2]) await addChange(state, unread);
    assert.equal((await store.load([state]))[0]?.notified?.through, 3);
    await addChange(state, 4);
    assert.equal((await store.loadUsers([state.user])).get(state.user)?.states[0]?.unread, 4);
    assert.equal(await count('changes'), 0);
  });

  it('report a notification that version 0.4.0 stored in a row, until it is retracted', async () => {
    const state = createUnreadState();
    const write = createWrite({ user: state.user, conversation: state.conversation });
    await store.save([state]);
    await tables.add([write]);
    assert.deepEqual((await store.load([state]))[0]?.notified?.shown, { [write.device]: [1] });
    await store.save([{ ...state, notified: NOT_NOTIFIED }]);
    assert.deepEqual((await store.load([state]))[0]?.notified?.shown, {});
    assert.match(await trace(write), /^read/);
  });

  it('renew a lease when its position is saved, and skip fresh leases in a renewal', async () => {
    const worker = { consumer: 'push', worker: 'a', isHelper: false, shards: 16 };
    const positions = new SharedPositions({ database, ...worker });
    await positions.prepare();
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

  it('do not scan the queue for each delivery when a burst follows a quiet period', async () => {
    // Statistics are flushed for one connection.
    await database.stop();
    database = new Database({ target: fresh.target, poolMax: 1 });
    tables = new PushTables(database, new NameEncryption(database).sealer);
    store = new PgUnreadStore(database);
    const runRound = async (length: number): Promise<void> => {
      await tables.add(Array.from({ length }, () => createWrite({ state: 'waiting', dueMs: 0 })));
      const claimed = await claim();
      await store.save(
        claimed.map(({ user, conversation }) =>
          createUnreadState({ user, conversation, notified: NOT_NOTIFIED }),
        ),
      );
      await store.load(claimed);
      await tables.settle(claimed.map((one) => createWrite(one)));
    };
    const countScanned = async (): Promise<number> => {
      await sql('select pg_stat_force_next_flush()');
      const [row] = await sql(
        "select pg_stat_get_tuples_returned('parley_push.deliveries'::regclass) as count",
      );
      return Number(row?.['count']);
    };
    await tables.add([createWrite()]);
    await sql('alter table parley_push.deliveries set (autovacuum_enabled = off)');
    await sql('vacuum analyze');
    for (let i = 0; i < 7; i++) await runRound(3);
    await runRound(750);
    const before = await countScanned();
    await runRound(250);
    const scanned = (await countScanned()) - before;
    assert.ok(scanned < 20_000, `${scanned} rows scanned`);
  });

  it('erase one user from shared rows, and delete traces after seven days', async () => {
    const { userId } = toCaller((await fresh.signUp('ann')).tokens);
    const [erased, kept] = [createWrite({ user: toUuid('usr', userId) }), createWrite()];
    const { user, device, conversation } = erased;
    const write = async (): Promise<void> => {
      await store.saveInFlight(randomUUID(), [erased]);
      await store.save([createUnreadState({ user, conversation })]);
      await store.finishRecount([user]);
      await tables.add([erased]);
      await tables.addTrace(randomUUID(), [erased, kept]);
    };
    const assertErased = async (): Promise<void> => {
      for (const table of ['rounds', 'changes', 'unread', 'counted', 'deliveries'])
        assert.equal(
          await count(`${table} t where t::text ~ '${user}|${device}|${conversation}'`),
          0,
          table,
        );
    };
    await write();
    await fresh.stores.erasures.eraseRemainder(userId);
    await assertErased();
    await write();
    await addChange(erased, 1);
    await sql("update users set kind = 'deleted'");
    await fresh.stores.erasures.eraseAccount(userId, { keepsName: false });
    await assertErased();
    // The worker read this recipient before the erasure.
    await write();
    await assertErased();
    await tables.prune();
    assert.match(await trace(kept), /^taken/);
    await sql("update parley_push.rounds set created_at = now() - interval '8 days'");
    await tables.prune();
    assert.equal(await count('rounds'), 0);
  });
});
