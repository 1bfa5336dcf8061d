// @requires jdk maven openssl
// @covers services/indexes/search
/** Tests search in a real OpenSearch. The soak tier adds Elasticsearch and the slow faults. */
import assert from 'node:assert/strict';
import { renameSync } from 'node:fs';
import { after, before, describe, it } from 'mocha';
import pg from 'pg';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import { findRunningPostgres } from '../../platform/postgres/embedded-postgres.ts';
import { BackupRunner } from '../system/backup/backup-runner.ts';
import { testChannelSearch } from '../system/search/channel-search.ts';
import { MediaClient } from '../harness/users/media-client.ts';
import { searchIndexed, suspendIndexing } from '../system/search/search-indexing.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { EngineUnderTest, type Product } from './engine-under-test.ts';
import { testConnectionCheck, testStore, testZoneBalance } from './store-tests.ts';

const PRODUCTS: readonly Product[] = IS_SOAK ? ['opensearch', 'elasticsearch'] : ['opensearch'];
const SLOW = { timeoutMs: 100_000, intervalMs: 500 };

for (const product of PRODUCTS)
  describe(`search in ${product}`, () => {
    const engine = new EngineUnderTest(product);
    before(() => engine.install());
    before(() => engine.start());
    after(() => engine.remove());

    testConnectionCheck(engine);
    if (product === 'opensearch') testZoneBalance(engine);
    describe('the index store', () => testStore(engine));
    describe('a server', () => testServer(engine));
    describe('channels', () =>
      testChannelSearch(() => ({ PARLEY_SEARCH_URL: engine.getUrl('parley-channels') })));
  });

function testServer(engine: EngineUnderTest): void {
  const server = new ServerUnderTest();
  const cli = new BackupRunner(server);
  let ana: MediaClient;
  let bob: MediaClient;
  before(async () => {
    await server.start();
    ana = await MediaClient.signUp(server, 'ana');
    bob = await MediaClient.signUp(server, 'bob');
  });
  after(() => server.remove());

  const send = (content: string, from = ana) =>
    from.requestOk('POST /messages', { receiver_id: bob.userId, content });
  const listIndexes = () => engine.createClient('parley-chat').listIndexes();
  const getUrl = () => engine.getUrl('parley-chat');
  const waitForLog = (text: string) =>
    waitFor(
      () => server.log.includes(text),
      () => `"${text}" in ${server.log}`,
      SLOW,
    );
  const waitForHits = (query: string, count: number) =>
    waitForSuccess(async () => {
      assert.equal(await searchIndexed([server], () => countHits(query)), count);
    }, SLOW);

  async function countHits(query: string): Promise<number> {
    const { results } = await bob.requestOk(`GET /search-messages?limit=100&q=${query}`);
    return (results as readonly unknown[]).length;
  }

  async function countParts(): Promise<number> {
    const query = { exists: { field: 'first' } };
    return (
      await engine
        .createClient()
        .request<{ count: number }>('POST', '/parley-chat-*/_count', { query })
    ).count;
  }

  async function parley(...args: readonly string[]): Promise<string> {
    const { out, output } = await cli.run(args);
    return out + output;
  }

  async function restart(settings: Record<string, string>): Promise<void> {
    assert.equal(await server.stop(), 0);
    await server.start(settings);
  }

  async function runSql(text: string): Promise<number | null> {
    const connection = findRunningPostgres(server.dataDir);
    assert.ok(connection !== undefined);
    const client = new pg.Client({ ...connection, password: connection.password.reveal() });
    await client.connect();
    const { rowCount } = await client.query(text);
    await client.end();
    return rowCount;
  }

  it('keeps searching in PostgreSQL while the new index cannot be built', async () => {
    await send('a lighthouse');
    await waitForHits('lighthouse', 1);
    await restart({ PARLEY_SEARCH_URL: getUrl().replace('s%40cret', 'secret') });
    assert.equal(await countHits('lighthouse'), 1);
    await send('two lighthouses');
    await waitForHits('lighthouse', 2);
    assert.match(await parley('search', 'status'), /0 of 16 shards.*PostgreSQL serves searches/s);
    assert.match(await parley('doctor'), /PARLEY_SEARCH_URL.*401/s);
    assert.doesNotMatch(server.log, /parley:s/);
  });

  it('switches from PostgreSQL without missing a result', async () => {
    await restart({ PARLEY_SEARCH_URL: getUrl() });
    await waitFor(
      async () => {
        const isSwitched = server.log.includes('switched the search index');
        assert.equal(await countHits('lighthouse'), 2);
        return isSwitched;
      },
      () => server.log,
      SLOW,
    );
    assert.match(
      await parley('search', 'status'),
      /up to date.*\nStored in https:\/\/127[^\n]*\n$/,
    );
  });

  it('removes the parts of an erased user’s messages', async () => {
    const parts = await countParts();
    await send('marmalade', await MediaClient.signUp(server, 'eve'));
    await waitForHits('marmalade', 1);
    assert.equal(await countParts(), parts + 1);
    await parley('user', 'erase', 'eve', '--yes', '--messages');
    await waitFor(async () => (await countParts()) === parts, 'the erasure', SLOW);
  });

  it('empties the index in PostgreSQL after the switch', async () => {
    await waitForLog('deleted the previous search index');
    assert.equal(await runSql('select from parley_search.filters'), 0);
  });

  it('rebuilds a lost index', async () => {
    const [lost] = await listIndexes();
    await engine.createClient().request('DELETE', `/${lost}`);
    await send('a third lighthouse');
    await waitForHits('lighthouse', 3);
    assert.equal((await listIndexes()).length, 1);
  });

  it('finds a message that is not indexed yet', async () => {
    const resume = await suspendIndexing(server);
    const parts = await countParts();
    await send('a zeppelin');
    assert.deepEqual([await countHits('zeppelin'), await countParts()], [1, parts]);
    await resume();
    await waitForHits('zeppelin', 1);
  });

  if (!IS_SOAK) return;

  it('replaces the index on command', async () => {
    const [old = ''] = await listIndexes();
    await parley('search', 'rebuild');
    await waitFor(async () => !(await listIndexes()).includes(old));
    await waitForHits('lighthouse', 3);
  });

  it('keeps messaging during an outage, even across a kill, and then drains the backlog', async () => {
    const indexes = await listIndexes();
    await engine.kill();
    for (let n = 0; n < 20; n++) await send(`backlog ${n}`);
    await server.kill();
    await server.start({ PARLEY_SEARCH_URL: getUrl() });
    await send('more backlog');
    assert.match(
      JSON.stringify(await bob.requestOk(`GET /v1/conversations/direct:${ana.userId}/messages`)),
      /more backlog/,
    );
    const { status, body } = await bob.request('GET /v1/search/messages?query=backlog');
    assert.equal(status, 503);
    assert.match(JSON.stringify(body), /search is temporarily unavailable/);
    await engine.start();
    await waitForHits('backlog', 21);
    assert.deepEqual(await listIndexes(), indexes);
  });

  it('builds a new index after a restore, and reports the earlier one without deleting it', async () => {
    const [old = ''] = await listIndexes();
    await cli.create();
    await send('carnival');
    await waitForHits('carnival', 1);
    await server.killAll();
    renameSync(server.dataDir, `${server.dataDir}-lost`);
    assert.equal((await cli.run(['restore', cli.place])).code, 0);
    await server.start({ PARLEY_SEARCH_URL: getUrl() });
    await send('a fourth lighthouse');
    await waitForHits('lighthouse', 4);
    assert.equal(await countHits('carnival'), 0);
    await waitForLog(old);
    assert.match(await parley('doctor'), /search indexes that it does not/);
    await engine.createClient().request('DELETE', `/${old}`);
  });

  it('switches back to PostgreSQL while the previous index answers, and then deletes that index', async () => {
    await runSql('alter table parley_search.filters add constraint blocked check (false)');
    await restart({ PARLEY_SEARCH_PREVIOUS_URL: getUrl() });
    assert.equal(await countHits('lighthouse'), 4);
    await send('a fifth lighthouse');
    await waitForHits('lighthouse', 5);
    await runSql('alter table parley_search.filters drop constraint blocked');
    await waitForLog('switched the search index');
    assert.equal(await countHits('lighthouse'), 5);
    await waitForLog('deleted the previous search index');
    assert.deepEqual(await listIndexes(), []);
  });

  it('removes the parts of messages that are older than the retention period', async () => {
    await restart({ PARLEY_SEARCH_URL: getUrl(), PARLEY_HISTORY_MS: '1000' });
    await waitForLog('switched the search index');
    assert.ok((await countParts()) > 0);
    await waitFor(async () => (await countParts()) === 0, 'the first retention check', SLOW);
  });
}
