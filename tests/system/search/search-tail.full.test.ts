// @covers services/indexes/search api/search broker/service/tail-reads platform/journal platform/jobs
// @no-rerun
/** Tests searches of messages that are not indexed yet, on a real server. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { fetchMetric } from '../../harness/metrics-page.ts';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { BackupRunner } from '../backup/backup-runner.ts';
import { MediaClient } from '../../harness/users/media-client.ts';
import {
  searchIndexed,
  suspendIndexing,
  waitForIndexing,
  withIndexingPaused,
} from './search-indexing.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

describe('searching messages that are not indexed yet', () => {
  const server = new ServerUnderTest();
  const cli = new BackupRunner(server);
  const groups: string[] = [];
  let ana: MediaClient;
  let bob: MediaClient;
  let chat: string;

  before(async () => {
    // This setting used to defer all indexing, and is now ignored.
    await server.start({ PARLEY_SHARDS: '4' });
    ana = await MediaClient.signUp(server, 'ana');
    bob = await MediaClient.signUp(server, 'bob');
    for (let n = 0; n < 12; n++) {
      const made = await ana.requestOk('POST /create-group', {
        group_name: `Group ${n}`,
        member_ids: [bob.userId],
      });
      groups.push(String(made['group_id']));
    }
    chat = groups[0] ?? '';
    await ana.requestOk(`PATCH /v1/conversations/${chat}`, {
      settings: { history: 'from_join', send: 'all', add: 'all', slowModeMs: 0 },
    });
  });
  after(() => server.remove());

  async function send(body: string, to = chat, more: object = {}, from = ana): Promise<number> {
    const message = { text: { body }, ...more };
    return Number(
      (await from.requestOk(`POST /v1/conversations/${to}/messages`, { body: { message } }))[
        'sequence'
      ],
    );
  }

  const edit = (sequence: number, body: string) =>
    ana.requestOk(`PATCH /v1/conversations/${chat}/messages/${sequence}`, {
      message: { text: { body } },
    });
  const paused = <T>(run: () => Promise<T>): Promise<T> => withIndexingPaused(server.dataDir, run);

  async function search(query: string, user = bob) {
    const page = await user.requestOk(`GET /v1/search/messages?query=${query}`);
    const {
      hits = [],
      nextPageToken = '',
      incomplete = false,
    } = page as { hits?: { snippet: string }[]; nextPageToken?: string; incomplete?: boolean };
    assert.equal(incomplete, false);
    return { texts: hits.map(({ snippet }) => snippet), nextPageToken };
  }
  const find = async (query: string, user = bob) => (await search(query, user)).texts;

  it('finds new and edited messages at once while indexing is paused, with every filter and order', async () => {
    const old = await send('a pear');
    await waitForIndexing(server.url);
    await paused(async () => {
      await edit(old, 'apple edit');
      await send('apple reply', chat, { threadRoot: old });
      await send('apple www.example.test', `direct:${ana.userId}`, {}, bob);
      await ana.requestOk(`DELETE /v1/conversations/${chat}/messages/${await send('apple gone')}`);
      const all = ['apple www.example.test', 'apple reply', 'apple edit'];
      assert.deepEqual(await find('apple'), all);
      assert.equal(await fetchMetric(server.url, 'parley_search_unindexed_total'), 1);
      assert.deepEqual(await find('apple&order=best'), all);
      assert.deepEqual(await find('&kind=link'), all.slice(0, 1));
      assert.deepEqual(await find(`apple&senderUserId=${ana.userId}`), all.slice(1));
      assert.deepEqual(await find(`apple&conversationId=${chat}`), all.slice(1));
      assert.deepEqual(await find('apple&untilTimeMs=1000'), []);
      assert.deepEqual(await find('pear'), []);
    });
  });

  it('shows a member only the rows since joining, and nothing after leaving or erasure', async () => {
    const eve = await MediaClient.signUp(server, 'eve');
    const membership = { group_id: chat, user_id: eve.userId };
    await paused(async () => {
      const early = await send('plum before');
      await ana.requestOk('POST /add-member', membership);
      await edit(early, 'plum edited');
      await send('plum one');
      await send('plum two', chat, {}, eve);
      assert.deepEqual(await find('plum', eve), ['plum two', 'plum one']);
      const { nextPageToken } = await search('plum&pageSize=1', eve);
      await ana.requestOk('POST /remove-member', membership);
      assert.deepEqual(await find(`plum&pageToken=${nextPageToken}`, eve), []);
    });
    await paused(async () => {
      await send('quince', `direct:${bob.userId}`, {}, eve);
      assert.deepEqual(await find('quince'), ['quince']);
      await cli.run(['user', 'erase', 'eve', '--yes', '--messages']);
      await waitFor(async () => (await find('quince')).length === 0, 'the erasure');
    });
  });

  it('reports that it cannot cover all edits until they are indexed', async () => {
    const sequences: number[] = [];
    for (let n = 0; n < 20; n++) sequences.push(await send('short'));
    await waitForIndexing(server.url);
    const isIncomplete = async () =>
      (await bob.requestOk('GET /search-messages?q=absent'))['incomplete'];
    await paused(async () => {
      for (const sequence of sequences) await edit(sequence, '😀'.repeat(7_500));
      assert.equal(await isIncomplete(), true);
    });
    await waitForIndexing(server.url);
    assert.equal(await isIncomplete(), false);
  });

  it('keeps unindexed messages through a split and a kill, and pages across their indexing', async () => {
    const resume = await suspendIndexing(server);
    const texts: string[] = [];
    const sendToAll = async (): Promise<void> => {
      for (const group of groups) {
        texts.push(`melon ${10 + texts.length}`);
        await send(texts.at(-1) ?? '', group);
      }
    };
    await sendToAll();
    const split = await cli.run(['shard', 'split', '--to', '8', '--yes']);
    assert.equal(split.code, 0, split.output);
    assert.deepEqual((await find('melon')).toSorted(), texts);
    await sendToAll();
    const first = await search('melon&pageSize=5');
    assert.ok((await fetchMetric(server.url, 'parley_search_unindexed_total')) > 0);

    await server.kill();
    await server.start();
    await resume();
    await searchIndexed([server], () => find('melon'));
    const rest = await find(`melon&pageSize=100&pageToken=${first.nextPageToken}`);
    assert.deepEqual([...first.texts, ...rest].toSorted(), texts);
    assert.deepEqual((await find('melon&pageSize=100')).toSorted(), texts);
  });
});
