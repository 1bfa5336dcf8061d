// @covers services/indexes/queries services/backend/server-api core/rules/custom-filter.ts
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { queryEmbedded } from '../../harness/written-rows.ts';
import { parseId } from '../../../core/ids.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { searchIndexed } from '../search/search-indexing.ts';
import { ApplicationsFixture, type TestApplication, type TestUser } from './fixture.ts';

interface Page {
  readonly conversations?: readonly { key: string; updateTimeMs: string }[];
  readonly hits?: readonly { conversation: string; sender: string; snippet: string }[];
  readonly nextPageToken?: string;
  readonly incomplete?: boolean;
}

const QUERY = 'POST conversations:query';
const SEARCH = 'POST messages:search';
const WAIT = { timeoutMs: 90_000, intervalMs: 200 };

async function readPages(
  { backend }: TestApplication,
  route: string,
  request: object,
): Promise<Page[]> {
  const pages: Page[] = [];
  for (
    let pageToken: string | undefined = '';
    pageToken !== undefined;
    pageToken = pages.at(-1)?.nextPageToken
  )
    pages.push(await backend.call<Page>(route, { ...request, pageToken }));
  return pages;
}

async function list(application: TestApplication, filter: object = {}): Promise<string> {
  const pages = await readPages(application, QUERY, { pageSize: 2, ...filter });
  return pages.flatMap(({ conversations = [] }) => conversations.map(({ key }) => key)).join();
}

async function search(application: TestApplication, request: object = {}): Promise<string[]> {
  const pages = await readPages(application, SEARCH, { query: 'parcel', pageSize: 1, ...request });
  return pages.flatMap(({ hits = [] }) => hits.map(({ snippet }) => snippet)).sort();
}

function waitForList(application: TestApplication, filter: object, keys: string): Promise<unknown> {
  return waitFor(async () => (await list(application, filter)) === keys, `the list ${keys}`, WAIT);
}

function send({ backend }: TestApplication, message: object): Promise<{ conversationId: string }> {
  return backend.call('POST messages', { idempotencyKey: crypto.randomUUID(), ...message });
}

describe('conversation queries and message search', function () {
  this.timeout(240_000);
  let fixture: ApplicationsFixture;
  let shop: TestApplication;
  let rival: TestApplication;
  let builtIn: TestApplication;
  let staff: TestUser;
  let agent: string;
  let privateId: string;
  const sql = (text: string) => queryEmbedded(fixture.server.dataDir, text);

  before(async () => {
    fixture = await ApplicationsFixture.start({ PARLEY_SHARDS: '2' });
    shop = await fixture.createApplication('shop');
    rival = await fixture.createApplication('rival');
    builtIn = await fixture.openBuiltIn();
    staff = await fixture.createStaff('agent');
    agent = `parley:${staff.userId}`;
    await shop.admit(staff);
    const group = { requestId: crypto.randomUUID(), name: 'Staff' };
    privateId = String((await staff.call('POST /v1/conversations', group))['conversationId']);
    await staff.call('POST /messages', { group_id: privateId, content: 'parcel of the staff' });
    for (const { backend } of [shop, rival, builtIn]) {
      await backend.call('POST users:batchUpsert', { users: [{ id: 'ana' }, { id: 'bob' }] });
      const custom = { status: 'open', total: 5, tags: ['gift', 'rush'] };
      await backend.call('PUT conversations/a', {
        type: 'order',
        custom,
        members: [{ user: 'ana' }],
      });
    }
    await shop.backend.call('PUT conversations/b', {
      type: 'order',
      custom: { status: 'done', total: '5' },
    });
    await shop.backend.call('PUT conversations/c', {
      custom: { status: 'open' },
      members: [{ user: 'ana' }, { user: agent }],
    });
  });
  after(() => fixture?.stop());

  it('builds the index at the first query, without the workspace or other applications', async () => {
    assert.deepEqual(await sql("select from pg_namespace where nspname = 'parley_queries'"), []);
    await waitFor(
      async () => !(await shop.backend.call<Page>(QUERY, {})).incomplete,
      'the index',
      WAIT,
    );
    assert.deepEqual(
      [await list(shop), await list(rival), await list(builtIn)],
      ['c,b,a', 'a', 'a'],
    );
    assert.equal(await list(builtIn, { member: agent }), '');
  });

  it('filters by member, type, custom data and activity', async () => {
    const { updateTimeMs } = await shop.backend.call('GET conversations/b');
    const cases: [object, string][] = [
      [{ member: 'ana', pageSize: 1 }, 'c,a'],
      [{ member: 'bob' }, ''],
      [{ member: agent }, 'c'],
      [{ member: 'ana', type: 'order' }, 'a'],
      [{ type: 'group' }, 'c'],
      [{ custom: { status: 'open' } }, 'c,a'],
      [{ custom: { total: 5 } }, 'a'],
      [{ custom: { total: '5' } }, 'b'],
      [{ custom: { tags: 'rush', status: 'open' }, type: 'order', closed: false }, 'a'],
      [{ custom: { "'; --": "' or true --\0" } }, ''],
      [{ activeFromMs: updateTimeMs }, 'c,b'],
      [{ activeUntilMs: updateTimeMs }, 'b,a'],
    ];
    for (const [filter, keys] of cases)
      for (const order of ['activity', 'creation'])
        assert.equal(await list(shop, { ...filter, order }), keys, JSON.stringify(filter));
  });

  it('rejects bad input by name', async () => {
    const { nextPageToken: pageToken } = await shop.backend.call<Page>(QUERY, { pageSize: 1 });
    const cases: [string, object, RegExp][] = [
      [QUERY, { colour: 'red' }, /colour/],
      [QUERY, { custom: { total: { $gt: 1 } } }, /custom\.total/],
      [QUERY, { custom: { a: 1, b: 1, c: 1, d: 1, e: 1, f: 1 } }, /limit is 5/],
      [QUERY, { custom: { note: 'x'.repeat(2000) } }, /custom\.note/],
      [QUERY, { order: 'name' }, /order/],
      [QUERY, { pageSize: 101 }, /pageSize/],
      [QUERY, { activeFromMs: -1 }, /activeFromMs/],
      [QUERY, { pageToken }, /BAD_PAGE_TOKEN/],
      [QUERY, { member: agent }, /USER_UNKNOWN/],
      [SEARCH, {}, /query/],
      [SEARCH, { query: 'parcel', user: agent }, /USER_UNKNOWN/],
      [SEARCH, { query: 'parcel', conversation: `parley:${privateId}` }, /CONVERSATION_UNKNOWN/],
    ];
    for (const [route, request, error] of cases) {
      const { json } = await rival.backend.request(route, request);
      assert.match(`${json.reason} ${json.message}`, error);
    }
  });

  it("returns a backend's changes in its next query, and keeps a page's place", async () => {
    const { nextPageToken: pageToken } = await shop.backend.call<Page>(QUERY, { pageSize: 2 });
    await shop.backend.call('PUT conversations/d', { custom: { status: 'new' } });
    assert.equal(await list(shop, { custom: { status: 'new' } }), 'd');
    const { conversations = [] } = await shop.backend.call<Page>(QUERY, { pageToken });
    assert.equal(conversations.map(({ key }) => key).join(), 'a');
    await shop.backend.call('PUT conversations/d', { custom: { status: 'paid' } });
    assert.equal(await list(shop, { custom: { status: 'paid' } }), 'd');
    await shop.backend.call('POST conversations/d/close', {});
    assert.equal(await list(shop, { closed: true }), 'd');
    await shop.backend.call('DELETE conversations/d');
    assert.equal(await list(shop), 'c,b,a');
    const [counts] = await sql(`select count(*)::int as rows,
      2 * sum(cardinality(terms)) = (select count(*) from parley_queries.postings) as exact from parley_queries.conversations`);
    assert.deepEqual(counts, { rows: 5, exact: true });
  });

  it('follows messages and new direct conversations', async () => {
    await send(shop, { conversation: 'a', sender: 'ana', text: 'parcel one' });
    await waitForList(shop, {}, 'a,c,b');
    assert.equal(await list(shop, { order: 'creation' }), 'c,b,a');
    const { conversationId } = await send(builtIn, {
      sender: 'ana',
      recipient: 'bob',
      text: 'parcel by DM',
    });
    await waitForList(builtIn, { type: 'direct' }, `parley:${conversationId}`);
  });

  it('searches a conversation, a user or the application, and nothing else', async () => {
    await send(shop, { conversation: 'b', text: 'parcel two' });
    await send(shop, { conversation: 'c', text: 'parcel three' });
    await send(rival, { conversation: 'a', text: 'parcel of the rival' });
    assert.deepEqual(await search(shop), ['parcel one', 'parcel three', 'parcel two']);
    assert.deepEqual(await search(shop, { conversation: 'b' }), ['parcel two']);
    assert.deepEqual(await search(shop, { conversation: 'b', query: 'nothing' }), []);
    assert.deepEqual(await search(shop, { conversation: 'b', user: 'ana' }), []);
    assert.deepEqual(await search(shop, { user: 'ana' }), ['parcel one', 'parcel three']);
    assert.deepEqual(await search(shop, { user: agent }), ['parcel three']);
    assert.deepEqual(await search(builtIn), ['parcel by DM']);
    const { hits = [] } = await shop.backend.call<Page>(SEARCH, { sender: 'ana' });
    assert.deepEqual(
      hits.map(({ conversation, sender }) => [conversation, sender]),
      [['a', 'ana']],
    );
  });

  it('ignores a page token that names a conversation outside the search', async () => {
    await send(builtIn, { conversation: 'a', text: 'parcel in a group' });
    const request = { query: 'parcel', pageSize: 1 };
    const page = await searchIndexed([fixture.server], () =>
      builtIn.backend.call<Page>(SEARCH, request),
    );
    const token = Buffer.from(page.nextPageToken ?? '', 'base64url');
    // The part's conversation, its first and last row, and the row to continue before.
    token.set(parseId('cnv', privateId, 'id'), 13);
    for (const [offset, row] of [
      [29, 1],
      [37, 9],
      [53, 10],
    ] as const)
      token.writeUInt32LE(row, offset);
    const next = await builtIn.backend.call(SEARCH, {
      ...request,
      pageToken: token.toString('base64url'),
    });
    assert.doesNotMatch(JSON.stringify(next), /staff/);
  });

  it('continues after a short page when several filters rarely coincide', async () => {
    // These postings stand for 2,500 newer conversations that have only one of the terms.
    await sql(`insert into parley_queries.postings select term, 9000000000000 + n, gen_random_uuid(), true
      from (select distinct term from parley_queries.postings) t, generate_series(1, 2500) n`);
    const pages = await readPages(shop, QUERY, { type: 'order', custom: { status: 'open' } });
    assert.deepEqual(
      pages.map(({ conversations = [] }) => conversations.length),
      [0, 1],
    );
    await sql('delete from parley_queries.postings where time_ms > 9000000000000');
  });

  it('rebuilds after an epoch change without a query, and follows a split', async () => {
    await sql(`update parley_queries.conversations set epoch = 0;
      insert into parley_queries.conversations values (gen_random_uuid(), 0, 1, 1, 1, '{}');
      update parley_consumers.positions set epoch = 0, holder = '', held_until = '-infinity' where consumer = 'queries'`);
    await fixture.server.stop();
    await fixture.server.start({}, 120_000);
    const isRebuilt =
      'select from parley_queries.conversations having count(*) = 6 and min(epoch) > 0';
    await waitFor(async () => (await sql(isRebuilt)).length > 0, 'the rebuild', WAIT);
    await fixture.admin.splitShards({ shards: 4 });
    const isSplit =
      "select from parley_consumers.positions where consumer = 'queries' and shard = 3";
    await waitFor(async () => (await sql(isSplit)).length > 0, 'the split', WAIT);
    for (const conversation of ['c', 'a', 'b']) await send(shop, { conversation, text: 'hello' });
    await waitForList(shop, {}, 'b,a,c');
  });
});
