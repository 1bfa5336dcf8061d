// @covers broker/conversation broker/service
// @no-rerun
/** Tests threads on a real server: durability, the thread list, expiry, search and released SDKs. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { getCodec, type Plain } from '../../../proto/codec.ts';
import * as threadsPb from '../../../proto/gen/parley/client/v1/threads_pb.ts';
import { loadCurrentSdk, SdkDevice } from '../../compat/sdk-device.ts';
import { RestUser, type Json } from '../../harness/users/rest-user.ts';
import { searchIndexed } from '../search/search-indexing.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

const server = new ServerUnderTest({ env: { PARLEY_ENCRYPTION: 'on' } });
/** The first message of a group. */
const ROOT = 2;
let ana: RestUser;
let bo: RestUser;

async function call(user: RestUser, method: string, path: string, body?: Json): Promise<Json> {
  const { status, ...response } = await user.request(method, `/v1/${path}`, body);
  assert.ok(Number(status) < 300, JSON.stringify(response));
  return response;
}

async function send(user: RestUser, id: string, body: Json): Promise<number> {
  return Number((await call(user, 'POST', `conversations/${id}/messages`, { body }))['sequence']);
}

function reply(id: string, body: string, more: Json = {}): Promise<number> {
  return send(bo, id, { message: { text: { body }, threadRoot: ROOT, ...more } });
}

async function createThread(author: RestUser, more: Json = {}): Promise<string> {
  const group = { requestId: randomUUID(), name: 'Crew', members: [bo.userId], ...more };
  const id = String((await call(author, 'POST', 'conversations', group))['conversationId']);
  assert.equal(await send(author, id, { message: { text: { body: 'Root' } } }), ROOT);
  return id;
}

async function getThread(id: string): Promise<Plain<threadsPb.GetThreadResponse>> {
  const json = await call(ana, 'GET', `conversations/${id}/threads/${ROOT}`);
  return getCodec(threadsPb.GetThreadResponseSchema).fromJson(json);
}

async function listThreads(
  user: RestUser,
  query = '',
): Promise<Plain<threadsPb.ListThreadsResponse>> {
  return getCodec(threadsPb.ListThreadsResponseSchema).fromJson(
    await call(user, 'GET', `threads?${query}`),
  );
}

describe('threads on a server', () => {
  before(async () => {
    await server.start();
    ana = await new RestUser(server.url, 'ana').signUp();
    bo = await new RestUser(server.url, 'bob').signUp();
  });
  after(() => server.remove());

  it('keep replies, markers and the list across a restart and kill -9', async () => {
    const id = await createThread(ana);
    const [read, deleted, edited] = [
      await reply(id, 'a'),
      await reply(id, 'b'),
      await reply(id, 'c'),
    ];
    await server.stop();
    await server.start();
    await call(ana, 'PATCH', `conversations/${id}/threads/${ROOT}`, { readThrough: read });
    await send(bo, id, { delete: { target: { sequence: deleted } } });
    await send(bo, id, {
      edit: { target: { sequence: edited }, message: { text: { body: 'C' } } },
    });
    await send(ana, id, { delete: { target: { sequence: ROOT } } });
    await server.kill();
    await server.start();
    const { root, replies } = await getThread(id);
    assert.deepEqual(
      [root?.deleted, root?.thread?.replyCount, root?.thread?.unreadCount],
      [true, 2, 1],
    );
    const { text, threadRoot } = replies[1]?.content?.message ?? assert.fail();
    assert.deepEqual([text?.body, threadRoot], ['C', ROOT]);
    assert.equal((await listThreads(ana)).unreadThreads, 1);
    const { messages } = await call(ana, 'GET', `conversations/${id}/messages?sequence=${deleted}`);
    assert.equal((messages as Json[])[0]?.['threadRoot'], ROOT);
  });

  it('are listed across shards, page by page', async () => {
    const cem = await new RestUser(server.url, 'cem').signUp();
    assert.deepEqual((await listThreads(cem)).threads, []);
    for (let i = 0; i < 5; i++) await reply(await createThread(cem), 'a');
    const first = await listThreads(cem, 'pageSize=3');
    const second = await listThreads(cem, `pageSize=2&pageToken=${first.nextPageToken}`);
    assert.deepEqual([first.unreadThreads, second.unreadThreads, second.nextPageToken], [5, 5, '']);
    const threads = [...first.threads, ...second.threads];
    assert.equal(new Set(threads.map(({ conversationId }) => conversationId)).size, 5);
    const times = threads.map(({ lastReply }) => lastReply?.timeMs ?? assert.fail());
    assert.deepEqual(
      times,
      times.toSorted((a, b) => b - a),
    );
    await assert.rejects(listThreads(bo, `pageToken=${first.nextPageToken}`), /BAD_PAGE_TOKEN/);
  });

  it('reject invalid fields', async () => {
    const id = await createThread(ana);
    for (const fields of [{ threadRoot: -1 }, { threadRoot: 0, threadBroadcast: true }])
      await assert.rejects(reply(id, 'a', fields), /BAD_FIELD/);
    for (const threadRoot of [1, 3, Number.MAX_SAFE_INTEGER]) {
      await assert.rejects(reply(id, 'a', { threadRoot }), /MESSAGE_UNKNOWN/);
      const path = `conversations/${id}/threads/${threadRoot}`;
      await assert.rejects(call(ana, 'PATCH', path, { following: true }), /MESSAGE_UNKNOWN/);
    }
    for (const query of ['0', '2?after=-1', '2?before=5&after=1'])
      await assert.rejects(call(ana, 'GET', `conversations/${id}/threads/${query}`), /BAD_FIELD/);
    await assert.rejects(reply(`direct:${ana.userId}`, 'a'), /MESSAGE_UNKNOWN/);
  });

  it('have replies that search finds and that expire', async () => {
    const id = await createThread(ana, { messageTimerMs: 3_600_000 });
    await reply(id, 'gone', { expireAfterMs: 1 });
    await reply(id, 'marzipan');
    await waitFor(
      async () => (await getThread(id)).root?.thread?.unreadCount === 1,
      'the reply to expire',
    );
    assert.equal((await getThread(id)).replies[0]?.content?.message?.expireAfterMs, 3_600_000);
    const search = (): Promise<Json> => call(ana, 'GET', 'search/messages?query=marzipan');
    await waitFor(
      async () => JSON.stringify(await searchIndexed([server], search)).includes(id),
      'the search result',
    );
  });

  it('count encrypted replies', async () => {
    const peer = await new SdkDevice(await loadCurrentSdk(), server.url).signUp('eve');
    const current = await new SdkDevice(await loadCurrentSdk(), server.url).signUp('fay');
    try {
      const chat = current.client.direct(peer.userId);
      const { conversationId, sequence: root } = await chat.send({ text: { body: 'Root' } })
        .accepted;
      await chat.send({ text: { body: 'Reply' }, threadRoot: root }).accepted;
      const json = await current.client.call('Threads.Get', { conversationId, root });
      const page = getCodec(threadsPb.GetThreadResponseSchema).fromJson(json);
      assert.deepEqual(
        [page.root?.thread?.replyCount, page.replies[0]?.content?.sealed?.threadRoot],
        [1, root],
      );
    } finally {
      await Promise.all([peer.stop(), current.stop()]);
    }
  });
});
