// @gate
// @group identity
/** Tests when expired events count as a loss, against a real PostgreSQL. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { findEventLosses } from '../../../admin/health/event-loss-probe.ts';
import { newId } from '../../../core/ids.ts';
import { NOOP_LOGGER } from '../../../core/monitoring/observe.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { DAY } from '../../../core/units.ts';
import { Database } from '../../../platform/database/database.ts';
import { REAL_TIMERS } from '../../../platform/system/real-time.ts';
import type { EventSource } from '../../../services/backend/events/contract.ts';
import { EventTables } from '../../../services/backend/events/event-tables.ts';
import { GroupMonitor } from '../../../services/backend/events/group-monitor.ts';
import { RecordedSource } from '../../../services/backend/events/recorded-source.ts';
import { Topics } from '../../../services/backend/events/topics.ts';
import { WebhookTables } from '../../../services/backend/webhooks/webhook-tables.ts';
import { listLosses, recordLoss } from '../../../services/recovery/inventory/losses.ts';
import { AdminNotices } from '../../../services/team/admin-notices/admin-notices.ts';
import { useFreshIdentity } from '../accounts/identity-setup.ts';

const TOPIC = 'media-events';
const EXPIRED = { reason: 'EVENTS_EXPIRED' };

describe('expired events', () => {
  const fixture = useFreshIdentity();
  const application = { id: 0, name: 'default' };
  const applications = { get: () => application as never, list: () => [application as never] };
  let tables: EventTables;
  let topics: Topics;
  let monitor: GroupMonitor;
  let shards: number;

  const sql = (text: string): Promise<unknown> =>
    fixture.stores.database.query({ name: '', text }, []);
  /** Readers do not see the type `hidden`, as if it belonged to another application. */
  const add = (type: string): Promise<void> =>
    tables.record(TOPIC, { type, subject: randomUUID(), data: {} });
  const read = async (group: string, options = {}): Promise<string[]> =>
    (await topics.read(TOPIC, group, 0, options)).events.map(({ type }) => type);
  const diagnose = async (): Promise<string[]> =>
    (await findEventLosses(fixture.stores.database, applications)).map(
      ({ what }) => what.split(' ')[0] ?? '',
    );

  async function expire(): Promise<void> {
    await sql(
      `update parley_events.recorded set happened_at = now() - interval '8 days' where type <> 'expired'`,
    );
    await tables.deleteExpired();
  }

  async function runMonitor(): Promise<void> {
    let turns = 0;
    const lease = {
      prepare: async () => undefined,
      acquire: async () => [0],
      renew: async () => turns++,
    };
    monitor = new GroupMonitor({
      ...{ tables, topics, applications, lease: lease as never, getTopics: () => topics },
      isReservedGroup: (group) => group.startsWith('webhook-'),
      ...{ clock: fixture.node.clock, timers: REAL_TIMERS, log: NOOP_LOGGER },
    });
    monitor.job.start();
    await waitFor(() => turns > 0, 'a round');
    await monitor.job.stop();
  }

  beforeEach(() => {
    tables = new EventTables(fixture.stores.database);
    shards = 1;
    const recorded = new RecordedSource(tables, { decode: async () => [] });
    // After a split, both shards have every event.
    const source: EventSource = {
      topics: [TOPIC],
      initialShards: 1,
      get shards() {
        return shards;
      },
      read: (topic, at) => recorded.read(topic, at),
      getStart: (topic, shard) => recorded.getStart(topic, shard),
      getEnd: (shard) => recorded.getEnd(shard),
      pollEnds: () => recorded.pollEnds(),
    };
    topics = new Topics({
      ...{ tables, sources: [source], clock: fixture.node.clock },
      members: { getShards: async () => [] },
      select: async (events) => events.filter(({ type }) => type !== 'hidden'),
    });
  });

  afterEach(() => sql('drop schema if exists parley_events, parley_webhooks cascade'));

  it('are listed on a connection that also lists data losses, although the statements share a name', async () => {
    await read('behind');
    await add('first');
    await expire();
    await assert.rejects(read('behind'), EXPIRED);
    const database = new Database({ target: fixture.target, poolMax: 1 });
    try {
      await recordLoss(database, { kind: 'files', description: 'a file is missing' });
      assert.equal((await listLosses(database)).length, 1);
      assert.equal((await findEventLosses(database, applications)).length, 1);
    } finally {
      await sql('delete from losses');
      await database.stop();
    }
  });

  it('fail the group that lacks the last of them, but not the group that committed it', async () => {
    await Promise.all([read('behind'), read('current')]);
    await add('first');
    const { position: first } = await topics.read(TOPIC, 'behind', 0);
    await topics.commit(TOPIC, 'behind', first);
    await add('second');
    const { position: second } = await topics.read(TOPIC, 'current', 0);
    await topics.commit(TOPIC, 'current', second);
    await expire();
    assert.deepEqual(await read('late'), []);
    await add('third');
    await assert.rejects(read('behind'), EXPIRED);
    assert.deepEqual(await read('current', { after: first }), ['third']);
    assert.deepEqual(await read('late'), ['third']);
    assert.deepEqual(await diagnose(), [`default/${TOPIC}/behind`]);
    await topics.commit(TOPIC, 'behind', second);
    assert.deepEqual(await diagnose(), [], 'a late commit shows that nothing was lost');
  });

  it('are found for an absent consumer and a paused webhook, also after a split', async () => {
    for (const group of ['absent', 'webhook-whk_1', 'kafka']) await read(group);
    await sql(`update parley_events.groups set read_at = now() - interval '9 days'`);
    await add('lost');
    await expire();
    await add('kept');
    shards = 2;
    await runMonitor();
    assert.deepEqual(await diagnose(), [`default/${TOPIC}/absent`, 'webhook-whk_1']);
    assert.match(
      JSON.stringify(await monitor.listGroups({ after: '', limit: 0 })),
      /absent.*webhook-whk_1/,
    );
    for (const name of await diagnose()) await monitor.seekGroup({ name, to: 'retained' });
    await runMonitor();
    assert.deepEqual(await diagnose(), []);
    assert.deepEqual(await read('absent'), ['kept', 'kept']);
  });

  it('of another application are no loss', async () => {
    await read('idle');
    await add('hidden');
    await runMonitor();
    await expire();
    assert.deepEqual(await read('idle'), []);
  });

  it('are no loss for a consumer that keeps its own position, until it stays away', async () => {
    await read('own');
    await add('first');
    const { position: after } = await topics.read(TOPIC, 'own', 0);
    await expire();
    assert.deepEqual(await read('own', { after }), []);
    await runMonitor();
    assert.deepEqual(await diagnose(), []);
    fixture.node.clock.skip(8 * DAY);
    await runMonitor();
    assert.equal((await diagnose()).length, 1);
  });

  it('are no loss in the first two hours of a replay', async () => {
    await add('old');
    await read('replay', { from: 'earliest' });
    await expire();
    assert.deepEqual(await read('replay'), []);
    await sql('update parley_events.groups set replay_until = now()');
    await assert.rejects(read('replay'), EXPIRED);
  });

  it('do not stop the Kafka export, and are reported to admins until the loss is accepted', async () => {
    await fixture.signUp('ann');
    await sql("update users set role = 'admin'");
    await read('kafka');
    await add('lost');
    await expire();
    await add('kept');
    const page = await topics.read(TOPIC, 'kafka', 0, { skipsExpired: true });
    assert.equal(page.events.length, 1);
    await topics.commit(TOPIC, 'kafka', page.position);
    await tables.deleteExpired();
    await runMonitor();
    assert.deepEqual(await diagnose(), ['kafka']);
    const sent: string[] = [];
    const notices = new AdminNotices({
      ...{ clock: fixture.node.clock, database: fixture.stores.database },
      measureStorage: async () => [],
      send: async ({ topic }) => void sent.push(topic),
    });
    for (const _ of [1, 2]) await notices.sendEventLosses();
    assert.deepEqual(sent, ['events']);
    await assert.rejects(monitor.seekGroup({ name: 'kafka', to: 'latest' }), /seek to retained/);
    await monitor.seekGroup({ name: 'kafka', to: 'retained' });
    assert.deepEqual([await diagnose(), await read('kafka')], [[], []]);
  });

  it('in the ledger of an application’s webhook are reported before they are deleted', async () => {
    const wrap = { wrap: (bytes: Uint8Array) => bytes, unwrap: (bytes: Uint8Array) => bytes };
    const ledger = new WebhookTables(fixture.stores.database, wrap, async () => undefined);
    await ledger.prepare();
    const id = newId('whk', DAY);
    const added = {
      id,
      url: 'https://shop.example',
      topics: [TOPIC],
      createTimeMs: DAY,
      application: 1,
    };
    await ledger.insert(added, new Uint8Array(32), 1);
    const event = { eventId: 'evt_1', topic: TOPIC, type: 'lost', key: '', timeMs: DAY, data: {} };
    await ledger.add((await ledger.find(id)) ?? assert.fail(), [event], DAY);
    const prune = (nowMs: number): Promise<void> =>
      ledger.prune(nowMs, (one, topic, period) =>
        topics.recordLoss(topic, `webhook-${one}`, period),
      );
    await prune(8 * DAY);
    assert.deepEqual(await diagnose(), []);
    await prune(8 * DAY + 1);
    assert.deepEqual(await diagnose(), [`webhook-${id}`]);
    await topics.seek(TOPIC, `webhook-${id}`, 'retained');
    assert.deepEqual([await diagnose(), await tables.listGroups()], [[], []]);
  });
});
