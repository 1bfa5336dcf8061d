import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture } from '../../test/client-fixture.ts';
import { getEngine } from '../client.ts';
import { followedThreads, includeAllUnreadThreads } from './followed-threads.ts';

interface ListRequest {
  readonly pageToken?: string;
  readonly pageSize?: number;
  readonly unreadOnly?: boolean;
}

/** Ana follows `count` threads, whose roots are 1 and up. `reject` returns the reason of a failure. */
async function start(count: number, isUnread: (root: number) => boolean) {
  const fixture = new ClientFixture();
  const chat = fixture.server.direct(ANA, BO);
  for (let i = 0; i < 5; i++) fixture.server.postMessage(chat, BO, 'hi');
  const server = {
    roots: Array.from({ length: count }, (_, i) => count - i),
    requests: [] as ListRequest[],
    reject: (_request: ListRequest): string | undefined => undefined,
  };
  const toRoot = (sequence: number) => {
    const unreadCount = Number(isUnread(sequence));
    const thread = { following: true, replyCount: 1, lastTimeMs: sequence, unreadCount };
    return { sequence, thread: { ...thread, lastSequence: count + sequence } };
  };
  fixture.server.onRequest = ({ call }) => {
    const request = call?.request as ListRequest & { readonly root: number };
    if (call?.method === 'Threads.Get') return { result: { root: toRoot(request.root) } };
    // A hidden message stays pending, because the fake server does not store it.
    if (call?.method === 'Conversations.SetMyState') return {};
    if (call?.method !== 'Threads.List') return undefined;
    server.requests.push(request);
    const reason = server.reject(request);
    if (reason !== undefined) return { error: { reason } };
    const { pageToken, pageSize = 30, unreadOnly } = request;
    const rest = server.roots.filter(
      (root) => root < Number(pageToken || Infinity) && (!unreadOnly || isUnread(root)),
    );
    const roots = rest.slice(0, pageSize);
    const result = {
      threads: roots.map((root) => ({ conversationId: chat.id, root: toRoot(root) })),
      nextPageToken: rest.length > pageSize ? String(roots.at(-1)) : '',
      unreadThreads: server.roots.filter(isUnread).length,
    };
    return { result };
  };
  const { client } = await fixture.startDevice(ANA);
  const list = followedThreads(client);
  const watch = (): Promise<void> => {
    list.subscribe(() => undefined);
    return fixture.advance(2_000);
  };
  return { fixture, chat, server, client, list, watch };
}

describe('followed threads', () => {
  it('reload once when a root is no longer visible, and not for other changes', async () => {
    const { fixture, chat, server, client, list, watch } = await start(1, () => true);
    await watch();
    const badges = [list.get().unreadThreads];
    const post = async (): Promise<void> => {
      fixture.server.postMessage(chat, BO, 'hi');
      await fixture.advance(500);
      badges.push(list.get().unreadThreads);
    };
    await post();
    server.roots = [];
    getEngine(client).setSettings(chat.id, { hide: [1] });
    await post();
    await post();
    assert.deepEqual([badges, server.requests.length], [[1, 1, 0, 0], 2]);
  });

  it('include an unread thread behind hundreds of read ones, with one more request', async () => {
    const { server, list, watch } = await start(400, (root) => root === 1);
    await watch();
    assert.deepEqual([list.get().threads?.at(-1)?.root, server.requests.length], [1, 2]);
  });

  it('include an older thread that is marked as unread', async () => {
    const { chat, client, list, watch } = await start(400, () => false);
    const mark = { from: 401, through: 401, count: 1, mentions: 0, timeMs: 1 };
    getEngine(client).markedUnread.marks.set([{ conversationId: chat.id, threadRoot: 1, ...mark }]);
    await watch();
    assert.deepEqual([list.get().threads?.at(-1)?.root, list.get().unreadThreads], [1, 1]);
  });

  it('resume loading the older unread threads after a rate limit', async () => {
    const { fixture, server, client, list, watch } = await start(400, () => true);
    server.reject = () => (server.requests.length === 4 ? 'RATE_LIMITED' : undefined);
    includeAllUnreadThreads(client);
    await watch();
    assert.deepEqual([list.get().threads?.length, list.get().failed], [230, 'RATE_LIMITED']);
    list.more();
    await fixture.advance(2_000);
    const { threads, failed } = list.get();
    assert.deepEqual([threads?.length, failed, server.requests.length], [400, undefined, 7]);
  });

  it('page through all threads on a node that cannot filter them', async () => {
    const { server, client, list, watch } = await start(200, (root) => root === 1);
    server.reject = ({ unreadOnly }) => (unreadOnly ? 'UNKNOWN_FIELD' : undefined);
    includeAllUnreadThreads(client);
    await watch();
    assert.deepEqual([list.get().threads?.length, list.get().failed], [31, undefined]);
  });
});
