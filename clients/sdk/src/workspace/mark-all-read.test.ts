import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, userId } from '../../test/client-fixture.ts';
import type { Client } from '../client-interface.ts';
import type { ReceiptMark } from '../protocol/contract.ts';
import { memoryStore } from '../storage/memory.ts';
import { followedThreads } from './followed-threads.ts';
import { markAllRead } from './mark-all-read.ts';
import { markRepliesRead } from './unread-replies.ts';

async function startWithUnread(count: number) {
  const fixture = new ClientFixture();
  const { server } = fixture;
  const chats = Array.from({ length: count }, (_, i) => server.direct(ANA, userId(100 + i)));
  for (const [i, chat] of chats.entries()) server.postMessage(chat, userId(100 + i), 'hi');
  const inner = memoryStore();
  const disk: { write: Promise<void> | undefined } = { write: undefined };
  const writeOwn = inner.writeOwn.bind(inner);
  inner.writeOwn = async (...args) => {
    await disk.write;
    return writeOwn(...args);
  };
  const { client, store } = await fixture.startDevice(ANA, { store: inner });
  await fixture.advance(1_000);
  const mark = () => {
    const state = markAllRead(
      client,
      chats.map(({ id }) => id),
    );
    state.subscribe(() => undefined);
    return state;
  };
  const countRead = (): number => chats.filter(({ members }) => members.get(ANA)?.read).length;
  return { fixture, client, store, disk, mark, countRead };
}

async function goOffline(fixture: ClientFixture): Promise<void> {
  fixture.server.isUp = false;
  fixture.server.cut();
  await fixture.advance(100);
}

describe('marking all conversations as read', () => {
  it('is done only when the server has every marker, also beyond one report', async () => {
    const { fixture, mark, countRead } = await startWithUnread(251);
    const state = mark();
    const seen: unknown[] = [state.get()];
    state.subscribe(() => seen.push(state.get(), countRead()));
    await fixture.advance(2_000);
    assert.deepEqual(seen, ['sending', 'done', 251]);
  });

  it('is queued offline only once it is stored, and is sent after the page is reopened', async () => {
    const { fixture, client, store, disk, mark, countRead } = await startWithUnread(3);
    await goOffline(fixture);
    let finishWrite: (() => void) | undefined;
    disk.write = new Promise((resolve) => (finishWrite = resolve));
    const state = mark();
    await fixture.advance(1_000);
    assert.equal(state.get(), 'sending');
    finishWrite?.();
    await fixture.advance(1_000);
    assert.equal(state.get(), 'queued');
    await client.stop();
    fixture.server.isUp = true;
    await fixture.startDevice(ANA, { store });
    await fixture.advance(1_000);
    assert.equal(countRead(), 3);
  });

  it('is never queued if the device cannot store it', async () => {
    const { fixture, disk, mark } = await startWithUnread(3);
    await goOffline(fixture);
    disk.write = Promise.reject(new Error('the disk is full'));
    const state = mark();
    await fixture.advance(10_000);
    assert.equal(state.get(), 'sending');
  });

  it('stays queued while the server drops the markers, and sends them again', async () => {
    const { fixture, mark, countRead } = await startWithUnread(3);
    fixture.server.onRequest = ({ receipt }) => receipt && {};
    const state = mark();
    await fixture.advance(10_000);
    assert.deepEqual([state.get(), countRead()], ['queued', 0]);
    fixture.server.onRequest = ({ call }) => {
      if (call?.method !== 'Messages.Report') return undefined;
      for (const marker of (call.request as { read: ReceiptMark[] }).read)
        fixture.server.setMarker(ANA, 'read', marker);
      return { result: {} };
    };
    await fixture.advance(10_000);
    assert.deepEqual([state.get(), countRead()], ['done', 3]);
  });
});

describe('marking a conversation’s threads as read', () => {
  const ROOTS = [1, 2, 3];

  async function startWithThreads() {
    const fixture = new ClientFixture();
    const { server } = fixture;
    const chat = server.direct(ANA, BO);
    server.postMessage(chat, BO, 'hi');
    const unread = new Set(ROOTS);
    const rejections: string[] = [];
    server.onRequest = ({ call }) => {
      if (call?.method === 'Threads.Update') {
        const reason = rejections.shift();
        if (reason !== undefined) return { error: { reason } };
        unread.delete((call.request as { root: number }).root);
        return { result: {} };
      }
      if (call?.method !== 'Threads.List') return undefined;
      const threads = ROOTS.map((sequence) => {
        const unreadCount = Number(unread.has(sequence));
        const thread = { following: true, replyCount: 1, lastSequence: 9, unreadCount };
        return { conversationId: chat.id, root: { sequence, thread } };
      });
      return { result: { threads, unreadThreads: unread.size } };
    };
    const watch = async (client: Client): Promise<() => number> => {
      followedThreads(client).subscribe(() => undefined);
      await fixture.advance(500);
      return () => followedThreads(client).get().unreadThreads;
    };
    const device = await fixture.startDevice(ANA);
    const getBadge = await watch(device.client);
    const mark = (): void => markRepliesRead(device.client, chat.id);
    return { fixture, device, unread, rejections, watch, getBadge, mark };
  }

  it('works offline, and is sent after a restart', async () => {
    const { fixture, device, unread, watch, getBadge, mark } = await startWithThreads();
    await goOffline(fixture);
    mark();
    await fixture.advance(100);
    assert.deepEqual([getBadge(), unread.size], [0, 3]);
    await device.client.stop();
    fixture.server.isUp = true;
    const { client } = await fixture.startDevice(ANA, { store: device.store });
    assert.deepEqual([(await watch(client))(), unread.size], [0, 0]);
  });

  it('continues after a rate limit', async () => {
    const { fixture, unread, rejections, getBadge, mark } = await startWithThreads();
    rejections.push('RATE_LIMITED', 'OVERLOADED');
    mark();
    await fixture.advance(10_000);
    assert.deepEqual([getBadge(), unread.size], [0, 0]);
  });

  it('shows a thread as unread again if the server rejects its marker', async () => {
    const { fixture, unread, rejections, getBadge, mark } = await startWithThreads();
    rejections.push('MESSAGE_UNKNOWN');
    mark();
    await fixture.advance(1_000);
    assert.deepEqual([getBadge(), unread.size], [1, 1]);
  });
});
