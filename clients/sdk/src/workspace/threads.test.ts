import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, getTexts } from '../../test/client-fixture.ts';
import { holdResponse } from '../../test/hold-response.ts';
import { SharedTabsFixture } from '../../test/shared-tabs-fixture.ts';
import { getEngine } from '../client.ts';
import type { ThreadSummary } from '../protocol/thread-contract.ts';
import { openThread } from './threads.ts';

const UNREAD = { replyCount: 1, lastSequence: 2, following: true, unreadCount: 1 };
const READ = { ...UNREAD, readThrough: 2, unreadCount: 0 };

/** Ana has cached her message and Bo's unread reply. */
async function startWithReply(tab: 'leader' | 'follower' = 'leader') {
  const profile = new SharedTabsFixture();
  const { server } = profile;
  if (tab === 'follower') await profile.open();
  const { client } = await profile.open();
  const direct = server.direct(ANA, BO);
  server.postMessage(direct, ANA, 'root');
  server.postMessage(direct, BO, 'reply', { threadRoot: 1 });
  await profile.advance(300);
  const root = { ...direct.messages.get(1), thread: UNREAD };
  const result = { root, replies: [direct.messages.get(2)], messages: [root], asOf: 2 };
  const pushSummary = (thread: ThreadSummary): void =>
    server.pushToUser(ANA, {
      receipts: { conversationId: direct.id, thread: { root: 1, head: 2, thread } },
    });
  const updates: unknown[] = [];
  server.onRequest = ({ call }) => {
    if (call?.method === 'Threads.Get') return { result };
    if (call?.method !== 'Threads.Update') return undefined;
    updates.push(call.request);
    pushSummary(READ);
    return { result: {} };
  };
  const thread = openThread(client.direct(BO), 1);
  return { profile, server, client, thread, result, updates, pushSummary };
}

describe('a thread that is read from the cache while it loads', () => {
  it('still shows the divider with its unread count, and then becomes read', async () => {
    const { profile, server, thread } = await startWithReply();
    const release = holdResponse(server, 'Threads.Get');
    const timeline = thread.timeline('first-unread');
    let divider: object | undefined;
    timeline.subscribe(() => {
      const { newFrom } = timeline.get();
      if (newFrom) divider ??= { newFrom, count: thread.info.get().unread };
    });
    await profile.advance(500);
    assert.deepEqual(getTexts(timeline), ['root', 'reply']);
    // The marker follows the response, but the page has not been stored yet.
    release();
    thread.markRead(2);
    await profile.advance(300);
    assert.deepEqual(divider, { newFrom: 2, count: 1 });
    assert.equal(thread.info.get().unread, 0);
  });

  for (const end of ['succeeds', 'fails', 'is abandoned'])
    it(`reports its marker only when the load ${end}`, async () => {
      const { profile, server, thread, updates } = await startWithReply();
      const error = end === 'fails' ? { error: { reason: 'BACKEND_UNAVAILABLE' } } : undefined;
      const release = holdResponse(server, 'Threads.Get', error);
      const timeline = thread.timeline('first-unread');
      await profile.advance(500);
      thread.markRead(2);
      await profile.advance(300);
      assert.equal(updates.length, 0);
      if (end === 'is abandoned') timeline.close();
      else release();
      await profile.advance(300);
      assert.equal(updates.length, 1);
    });
});

describe('a thread that is read and closed offline', () => {
  for (const [unreadCount, outcome, expected] of [
    [1, 'becomes read if every unread reply was cached', 1],
    [2, 'stays unread if an unread reply was not cached', 0],
  ] as const)
    it(outcome, async () => {
      const { profile, server, thread, updates, pushSummary } = await startWithReply();
      pushSummary({ ...UNREAD, replyCount: unreadCount, unreadCount });
      await profile.advance(300);
      server.isUp = false;
      server.cut();
      await profile.advance(300);
      const timeline = thread.timeline('first-unread');
      await profile.advance(300);
      assert.deepEqual([getTexts(timeline), timeline.get().newFrom], [['root', 'reply'], 2]);
      thread.markRead(2);
      timeline.close();
      server.isUp = true;
      await profile.advance(60_000);
      assert.equal(updates.length, expected);
    });
});

describe('a thread whose messages the user has all hidden', () => {
  it('is empty, and not waiting for older rows', async () => {
    const { profile, client, thread } = await startWithReply();
    const timeline = thread.timeline();
    await profile.advance(300);
    assert.equal(timeline.get().isEmpty, undefined);
    for (const { key } of timeline.get().rows) client.direct(BO).remove(key, 'me');
    await profile.advance(300);
    assert.deepEqual([timeline.get().rows, timeline.get().isEmpty], [[], true]);
  });
});

describe('a delayed page (S23)', () => {
  for (const tab of ['leader', 'follower'] as const)
    for (const method of ['Threads.Get', 'Messages.List'])
      it(`from ${method} does not undo a thread's pushed state in a ${tab} tab`, async () => {
        const { profile, server, client, thread, result, pushSummary } = await startWithReply(tab);
        const timeline = thread.timeline();
        await profile.advance(300);
        const load = async (during?: ThreadSummary): Promise<ThreadSummary> => {
          const release = holdResponse(server, method, { result });
          if (method === 'Threads.Get') void timeline.moveTo('latest');
          else void getEngine(client).history.readPage(thread.id, { sequence: 1 });
          await profile.advance(300);
          if (during) pushSummary(during);
          release();
          await profile.advance(300);
          return thread.summary.get();
        };
        const pushed = { ...READ, following: false };
        assert.deepEqual(await load(pushed), pushed);
        assert.deepEqual(await load(), UNREAD, 'a later response applies');
      });
});
