import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { BUILT_IN, newApplicationUser } from '../../../core/rules/application.ts';
import { encodeId } from '../../../core/ids.ts';
import { VirtualTime } from '../../../core/testing/virtual-time.ts';
import { IdResolver } from '../../accounts/applications/id-resolver.ts';
import type { EventOwner, SourceEvent } from './contract.ts';
import { selectEvents } from './event-audience.ts';

const createUser = (application: number): string =>
  encodeId('usr', newApplicationUser(application, 1));
const [STAFF, CUSTOMER, BUYER, PATIENT] = [
  createUser(0),
  createUser(0),
  createUser(1),
  createUser(2),
];
const EVENT = { eventId: '', topic: '', type: '', key: '', timeMs: 0, data: {} };
const GROUP = { application: BUILT_IN, key: '', type: 'group', kind: 'group' } as const;

function setUp() {
  const clock = new VirtualTime();
  const database = {
    isDown: false,
    queries: 0,
    users: new Map([
      [CUSTOMER, 'customer'],
      [BUYER, 'buyer'],
      [PATIENT, 'patient'],
    ]),
  };
  const ids = new IdResolver({
    findAccounts: async () => {
      database.queries++;
      if (database.isDown) throw new Error('outage');
      return Array.from(database.users, ([userId, id]) =>
        id === '' ? { userId, wasAppUser: true } : { userId, external: { id } },
      );
    },
    readDetails: () => assert.fail(),
    clock,
  });
  const select = async (reader: EventOwner, ...events: Partial<SourceEvent>[]) => {
    const deps = { ids, applications: { find: async () => undefined } };
    const selected = await selectEvents(
      deps,
      events.map((one) => ({ ...EVENT, ...one })),
      (owner) => owner === reader,
    );
    return selected.map(({ data }) => data);
  };
  return { clock, database, select };
}

describe("an event's audience", () => {
  it("is its user's application if it has no conversation", async () => {
    const { select } = setUp();
    const events = [STAFF, CUSTOMER, BUYER, PATIENT].map((userId) => ({ data: { userId } }));
    assert.deepEqual(await select('workspace', ...events), [{ userId: STAFF }]);
    assert.deepEqual(await select(BUILT_IN, ...events), [
      { userId: CUSTOMER, userExternalId: 'customer' },
    ]);
    assert.deepEqual(await select(1, ...events), [{ userId: BUYER, userExternalId: 'buyer' }]);
  });

  it("does not learn another application's IDs from a mention", async () => {
    const [data] = await setUp().select(1, {
      data: { userId: BUYER, mentions: `${PATIENT} ${CUSTOMER} ${BUYER}` },
    });
    assert.equal(data?.['mentionExternalIds'], '["buyer"]');
  });

  it('gets an error instead of a gap while the owner is unknown', async () => {
    const { database, select } = setUp();
    const event = { conversation: { ...GROUP, founderUserIds: [CUSTOMER] } };
    database.isDown = true;
    await assert.rejects(select(BUILT_IN, event), /outage/);
    database.isDown = false;
    assert.equal((await select(BUILT_IN, event)).length, 1);
  });

  it("gets cached IDs during an outage, but not an erased user's ID after a minute", async () => {
    const { clock, database, select } = setUp();
    const event = { data: { userId: BUYER } };
    const resolved = await select(1, event);
    await select(1, event);
    assert.equal(database.queries, 1);
    await clock.advance(60_000);
    database.isDown = true;
    assert.deepEqual(await select(1, event), resolved);
    database.isDown = false;
    database.users.clear();
    assert.deepEqual(await select(1, event), [event.data]);
  });

  it('stays the built-in application after its user is erased', async () => {
    const { database, select } = setUp();
    database.users.set(CUSTOMER, '');
    const events = [
      { conversation: { ...GROUP, founderUserIds: [CUSTOMER] } },
      { data: { userId: CUSTOMER } },
    ];
    assert.deepEqual(await select(BUILT_IN, ...events), [{}, { userId: CUSTOMER }]);
  });
});
