import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { QUEUE_MAX } from './sync.ts';
import { memoryStore } from '../storage/memory.ts';
import { under } from '../storage/store-port.ts';
import type { LogRecord } from '../log/conversation-log.ts';
import {
  ANA,
  BO,
  CY,
  messages,
  textContent,
  getTexts,
  ClientFixture,
} from '../../test/client-fixture.ts';
import { bindMethods } from '../../test/store-methods.ts';

describe('sync', () => {
  it('lists the conversations on first start, and resumes without a full fetch on later starts', async () => {
    const fixture = new ClientFixture();
    for (const user of [BO, CY])
      fixture.server.postMessage(fixture.server.direct(ANA, user), user, `hi from ${user}`);
    const ana = await fixture.startDevice(ANA);
    assert.equal(ana.client.conversations({ filter: 'all' }).get().total, 2);
    assert.deepEqual(ana.client.unread.get(), { messages: 2, mentions: 0 });
    await ana.client.stop();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'while away');
    fixture.server.calls.length = 0;
    const again = await fixture.startDevice(ANA, { store: ana.store });
    assert.ok(!fixture.server.calls.includes('Sync.ListConversations'));
    assert.deepEqual(again.client.unread.get(), { messages: 3, mentions: 0 });
    const timeline = again.client.direct(BO).timeline();
    await fixture.advance(300);
    assert.deepEqual(getTexts(timeline), [`hi from ${BO}`, 'while away']);
  });

  it('applies changes from many pages and completes with the last page', async () => {
    const fixture = new ClientFixture();
    const conversation = fixture.server.direct(ANA, BO);
    for (let i = 1; i <= 20; i++) fixture.server.postMessage(conversation, BO, `m${i}`);
    const ana = await fixture.startDevice(ANA);
    const before = ana.client.direct(BO).timeline();
    await fixture.advance(300);
    before.close();
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    for (let n = 1; n <= 20; n++)
      fixture.server.append(conversation, BO, {
        edit: { target: { sequence: n }, message: { text: { body: `e${n}` } } },
      });
    // Send more messages than a resume can deliver.
    for (let i = 0; i < 260; i++) fixture.server.postMessage(conversation, BO, `away ${i}`);
    fixture.server.pageMessagesMax = 6;
    fixture.server.calls.length = 0;
    fixture.server.isUp = true;
    ana.host.emitSignal('online');
    await fixture.advance(10_000);
    const syncs = fixture.server.calls.filter((method) => method === 'Sync.SyncConversation');
    assert.equal(syncs.length, Math.ceil(20 / 6));
    const timeline = ana.client.direct(BO).timeline({ sequence: 10 });
    await fixture.advance(1_000);
    assert.deepEqual(
      getTexts(timeline).slice(0, 20),
      Array.from({ length: 20 }, (_, i) => `e${i + 1}`),
    );
  });

  it('shows the cached list and rows before any network request (law 3, S13)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    ana.client.direct(BO).send(textContent('cached'));
    await fixture.advance(300);
    await ana.client.stop();
    fixture.server.isUp = false;
    const again = fixture.createDevice(ANA, { store: ana.store });
    await again.client.start();
    const list = again.client.conversations({ filter: 'all' });
    assert.equal(list.get().rows[0]?.last?.text, 'cached');
    assert.equal(list.get().freshness, 'cached');
    const timeline = again.client.direct(BO).timeline();
    await again.host.advance(0);
    assert.deepEqual(getTexts(timeline), ['cached']);
  });

  it('hides no messages when content is much larger as JSON than the server’s limit', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    // This comes to 60 KB when encoded as protobuf.
    const entities = Array.from({ length: 6_000 }, () => ({ type: 'bold', length: 1 }));
    const text = { body: 'x', entities };
    fixture.server.append(fixture.server.direct(ANA, BO), BO, { message: { text } });
    fixture.server.postMessage(fixture.server.direct(ANA, CY), CY, 'from another');
    await fixture.advance(2_000);
    await ana.client.stop();
    const again = await fixture.startDevice(ANA, { store: ana.store });
    for (const [who, expected] of [[BO, 'x'] as const, [CY, 'from another'] as const]) {
      const timeline = again.client.direct(who).timeline();
      await fixture.advance(500);
      assert.deepEqual(getTexts(timeline), [expected]);
    }
  });

  it('stores a row and the token that covers it in one transaction (S4)', async () => {
    const fixture = new ClientFixture();
    const inner = memoryStore();
    const seen: { token: string; head: number }[] = [];
    const store = {
      ...bindMethods(inner),
      writeCache: async (...args: Parameters<typeof inner.writeCache>) => {
        await inner.writeCache(...args);
        const [token] = await inner.readCache('meta', under('token'));
        const [record] = await inner.readCache('conversations', under());
        const { syncToken = '' } = (token?.value ?? {}) as { syncToken?: string };
        seen.push({
          token: syncToken,
          head: (record?.value as LogRecord | undefined)?.cursor ?? 0,
        });
      },
    };
    await fixture.startDevice(ANA, { store });
    const conversation = fixture.server.direct(ANA, BO);
    const rowsAt = new Map<number, number>();
    for (let i = 0; i < 20; i++) {
      fixture.server.postMessage(conversation, BO, `m${i}`);
      rowsAt.set(Number(fixture.server.token().slice(1)), conversation.head);
      if (i % 3 === 0) await fixture.advance(50);
    }
    await fixture.advance(300);
    // A token counts changes, including marker updates. It must never advance past a row that has not been stored yet.
    for (const { token, head } of seen) {
      const changes = Number(token.slice(1) || 0);
      const claimed = Math.max(0, ...[...rowsAt].filter(([at]) => at <= changes).map(([, n]) => n));
      assert.ok(head >= claimed, `token ${token} stored with cursor ${head}`);
    }
    assert.equal(seen.at(-1)?.head, 20);
  });

  it('resyncs only the conversation that has a gap, until it is complete (S7, case 29)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const withBo = fixture.server.direct(ANA, BO);
    const withCy = fixture.server.direct(ANA, CY);
    fixture.server.postMessage(withCy, CY, 'other talk');
    fixture.server.postMessage(withBo, BO, 'first');
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(300);
    fixture.server.calls.length = 0;
    fixture.server.onFrame = (frame) =>
      frame.rows === undefined
        ? [frame]
        : [
            {
              gap: {
                scope: 'conversation',
                conversationId: withBo.id,
                from: 2,
                head: withBo.head,
                epoch: 7,
              },
            },
          ];
    for (let i = 0; i < 5; i++) fixture.server.postMessage(withBo, BO, `lost ${i}`);
    await fixture.advance(1_000);
    assert.deepEqual(getTexts(timeline), ['first', ...[0, 1, 2, 3, 4].map((i) => `lost ${i}`)]);
    const syncs = fixture.server.calls.filter((method) => method === 'Sync.SyncConversation');
    assert.ok(syncs.length >= 1 && syncs.length <= 5);
  });

  it('syncs a conversation when a row skips ahead, and keeps the out-of-order row (S7)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const conversation = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(conversation, BO, 'one');
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(200);
    fixture.server.onFrame = (frame) => (frame.rows === undefined ? [frame] : []);
    fixture.server.postMessage(conversation, BO, 'two');
    fixture.server.onFrame = (frame) => [frame];
    fixture.server.postMessage(conversation, BO, 'three');
    await fixture.advance(1_000);
    assert.deepEqual(getTexts(timeline), ['one', 'two', 'three']);
  });

  it('deduplicates rows that are pushed twice', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.onFrame = (frame) => (frame.rows === undefined ? [frame] : [frame, frame]);
    const timeline = ana.client.direct(BO).timeline();
    const conversation = fixture.server.direct(ANA, BO);
    const received: string[] = [];
    ana.client.on('message', ({ row }) => received.push(row.content?.text?.body ?? ''));
    fixture.server.postMessage(conversation, BO, 'one');
    fixture.server.append(conversation, BO, {
      reaction: { target: { sequence: 1 }, emoji: '❤', op: 'add' },
    });
    fixture.server.postMessage(conversation, BO, 'two');
    await fixture.advance(500);
    assert.deepEqual(getTexts(timeline), ['one', 'two']);
    assert.deepEqual(messages(timeline)[0]?.reactions, [{ emoji: '❤', count: 1 }]);
    assert.deepEqual(received, ['one', 'two']);
    assert.equal(ana.client.unread.get().messages, 2);
  });

  it('applies a change to a page that was read before the change and shown after it (S7, case 34)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const conversation = fixture.server.direct(ANA, BO);
    for (let i = 1; i <= 60; i++) fixture.server.postMessage(conversation, BO, `m${i}`);
    await fixture.advance(500);
    await ana.client.stop();
    // On a new device, the timeline is all holes.
    const tablet = await fixture.startDevice(ANA);
    const held: (() => void)[] = [];
    fixture.server.onFrame = (frame, connection) => {
      const isPage = (frame.result as { asOf?: number } | undefined)?.asOf !== undefined;
      if (!isPage) return [frame];
      const copy = structuredClone(frame);
      held.push(() => connection.pushRaw(copy));
      return [];
    };
    const timeline = tablet.client.direct(BO).timeline();
    await fixture.advance(100);
    assert.equal(held.length, 1);
    fixture.server.append(conversation, BO, {
      edit: { target: { sequence: 58 }, message: { text: { body: 'edited' } } },
    });
    fixture.server.append(conversation, BO, { delete: { target: { sequence: 59 } } });
    await fixture.advance(200);
    fixture.server.onFrame = (frame) => [frame];
    for (const deliver of held) deliver();
    await fixture.advance(500);
    assert.deepEqual(getTexts(timeline).slice(-3), ['edited', '(deleted)', 'm60']);
  });

  it('receives edits and reactions made to cached messages while offline as changes, once each (case 33)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const conversation = fixture.server.direct(ANA, BO);
    const timeline = ana.client.direct(BO).timeline();
    for (let i = 1; i <= 3; i++) fixture.server.postMessage(conversation, BO, `m${i}`);
    await fixture.advance(300);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    fixture.server.append(conversation, BO, {
      edit: { target: { sequence: 1 }, message: { text: { body: 'E' } } },
    });
    fixture.server.append(conversation, BO, { delete: { target: { sequence: 2 } } });
    for (let i = 0; i < 50; i++)
      fixture.server.append(conversation, BO, {
        reaction: { target: { sequence: 3 }, emoji: `e${i}` },
      });
    for (let i = 0; i < 300; i++) fixture.server.postMessage(conversation, BO, `bulk ${i}`);
    fixture.server.isUp = true;
    ana.host.emitSignal('online');
    await fixture.advance(2_000);
    const rows = timeline.get().rows;
    assert.ok(rows.some((row) => row.is === 'hole') || rows.length >= 200);
    await timeline.moveTo({ sequence: 1 });
    await fixture.advance(300);
    assert.deepEqual(getTexts(timeline).slice(0, 3), ['E', '(deleted)', 'm3']);
    assert.equal(messages(timeline)[2]?.reactions.length, 50);
  });

  it('rereads the list when the token is too old, and keeps bodies and cursors (case 28)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const conversation = fixture.server.direct(ANA, BO);
    for (let i = 1; i <= 3; i++) fixture.server.postMessage(conversation, BO, `m${i}`);
    await fixture.advance(300);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    fixture.server.append(conversation, BO, {
      edit: { target: { sequence: 2 }, message: { text: { body: 'E' } } },
    });
    fixture.server.postMessage(conversation, BO, 'm4');
    fixture.server.isUp = true;
    let isExpired = true;
    fixture.server.onRequest = (frame) => {
      if (frame.hello?.resume === undefined || !isExpired) return undefined;
      isExpired = false;
      return { ready: { resumed: false, featureLevel: 12, epoch: 7 } };
    };
    // The handler above responds to the hello, but the connection does not become ready. The next attempt fetches the
    // list.
    ana.host.emitSignal('online');
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(1_000);
    fixture.server.cut();
    await fixture.advance(3_000);
    assert.deepEqual(getTexts(timeline), ['m1', 'E', 'm3', 'm4']);
  });

  it('rereads a conversation once after a temporary failure (S7)', async () => {
    for (const [reason, retryAfterMs, waitMs] of [
      ['OVERLOADED', 0, 2_000],
      ['RATE_LIMITED', 5_000, 5_000],
      ['DEADLINE', 0, 2_000],
    ] as const) {
      const { fixture, rename, name } = await setUpGroup();
      let requestCount = 0;
      fixture.server.onRequest = (frame) => {
        if (frame.call?.method !== 'Conversations.Get' || ++requestCount > 1) return undefined;
        return { error: { reason, retryAfterMs } };
      };
      rename('Second name');
      await fixture.advance(waitMs - 500);
      assert.deepEqual([requestCount, name()], [1, 'First name'], reason);
      await fixture.advance(1_500);
      assert.deepEqual([requestCount, name()], [2, 'Second name'], reason);
      await fixture.advance(30_000);
      assert.equal(requestCount, 2, reason);
    }
  });

  it('reads a conversation on the next connection if a disconnect interrupted the read (S7)', async () => {
    const { fixture, rename, name } = await setUpGroup();
    let requestCount = 0;
    fixture.server.onFrame = (frame) => {
      const isResource = (frame.result as { memberCount?: number } | undefined)?.memberCount;
      if (isResource === undefined || ++requestCount > 1) return [frame];
      return [];
    };
    rename('Second name');
    await fixture.advance(1_000);
    assert.deepEqual([requestCount, name()], [1, 'First name']);
    fixture.server.cut();
    await fixture.advance(5_000);
    assert.deepEqual([requestCount, name()], [2, 'Second name']);
    // The next connection does not fetch the conversation again.
    fixture.server.cut();
    await fixture.advance(5_000);
    assert.equal(requestCount, 2);
  });

  it('bounds a flood of pushes by restarting from its token, and loses nothing (S14)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const conversation = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(conversation, BO, 'first');
    await fixture.advance(300);
    const before = fixture.server.attempts;
    // Push frames faster than storage can accept them.
    const [connection] = fixture.server.getConnections(ANA);
    assert.ok(connection);
    const noise = { conversationId: conversation.id, userId: BO, state: 'stopped' as const };
    for (let i = 0; i < QUEUE_MAX + 500; i++) connection.pushRaw({ typing: noise });
    fixture.server.postMessage(conversation, BO, 'last');
    await fixture.advance(5_000);
    assert.ok(fixture.server.attempts > before);
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(300);
    assert.deepEqual(getTexts(timeline), ['first', 'last']);
  });
});

/** Creates a group, and returns a function that renames it by pushing only the row. */
async function setUpGroup(): Promise<{
  fixture: ClientFixture;
  rename(to: string): void;
  name(): string;
}> {
  const fixture = new ClientFixture();
  const group = fixture.server.group(BO, 'crew', { name: 'First name', members: [ANA] });
  const ana = await fixture.startDevice(ANA);
  return {
    fixture,
    rename: (to) => {
      group.name = to;
      fixture.server.append(group, BO, { update: { fields: ['name'], name: to } });
    },
    name: () => ana.client.conversation(group.id).info.get().name,
  };
}
