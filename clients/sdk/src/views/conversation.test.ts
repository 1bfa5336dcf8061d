import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { decodeId } from '../protocol/ids.ts';
import { ANA, BO, CY, getTexts, ClientFixture } from '../../test/client-fixture.ts';

describe('conversation views', () => {
  it('reloads the members after a disconnect during which one joined', async () => {
    const fixture = new ClientFixture();
    const { server } = fixture;
    const group = server.group(ANA, 'crew', { name: 'Crew', members: [BO] });
    const ana = await fixture.startDevice(ANA);
    const conversation = ana.client.conversation(group.id);
    conversation.timeline();
    conversation.members.subscribe(() => undefined);
    await fixture.advance(300);
    server.isUp = false;
    server.cut();
    group.members.set(CY, {
      role: 'member',
      joinSequence: 2,
      read: 0,
      delivered: 0,
      historyFrom: 1,
    });
    for (let i = 0; i < 300; i++) server.postMessage(group, BO, 'missed');
    server.isUp = true;
    ana.host.emitSignal('online');
    await fixture.advance(2_000);
    assert.equal(conversation.members.get().items.length, 3);
  });

  it('reloads the members after a disconnect during which one replaced another', async () => {
    const fixture = new ClientFixture();
    const { server } = fixture;
    const group = server.group(ANA, 'crew', { name: 'Crew', members: [BO] });
    const ana = await fixture.startDevice(ANA);
    const conversation = ana.client.conversation(group.id);
    conversation.timeline();
    conversation.members.subscribe(() => undefined);
    await fixture.advance(300);
    server.isUp = false;
    server.cut();
    const leaving = group.members.get(BO);
    assert.ok(leaving);
    group.members.delete(BO);
    group.members.set(CY, leaving);
    for (let i = 0; i < 300; i++) server.postMessage(group, CY, 'missed');
    server.isUp = true;
    ana.host.emitSignal('online');
    await fixture.advance(2_000);
    const listed = conversation.members.get().items.map(({ userId }) => userId);
    assert.deepEqual(listed.toSorted(), [ANA, CY].toSorted());
  });

  it('load the peer’s display name for a DM automatically', async () => {
    const fixture = new ClientFixture();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hi');
    const ana = await fixture.startDevice(ANA);
    const list = ana.client.conversations({ filter: 'all' });
    await fixture.advance(300);
    assert.equal(list.get().rows[0]?.name, 'Bo');
    assert.equal(ana.client.conversations({ filter: 'all', text: 'bo' }).get().total, 1);
    assert.equal(ana.client.conversations({ filter: 'all', text: 'zz' }).get().total, 0);
  });

  it('remove an archived conversation from the list but still find it by name', async () => {
    const fixture = new ClientFixture();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hi');
    const { client } = await fixture.startDevice(ANA);
    const list = client.conversations({ filter: 'all' });
    await fixture.advance(300);
    assert.equal(list.get().total, 1);
    client.direct(BO).arrange({ archived: true });
    await fixture.advance(300);
    assert.equal(list.get().total, 0);
    assert.equal(client.conversations({ filter: 'all', text: 'bo' }).get().total, 1);
  });

  it('show a preview in the list even if the resource arrived without one and before the row', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.onFrame = (frame) => {
      const items = frame.conversations?.items?.map(
        ({ lastMessage: _lastMessage, ...rest }) => rest,
      );
      return [items === undefined ? frame : { conversations: { items } }];
    };
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'first words');
    await fixture.advance(300);
    const list = ana.client.conversations({ filter: 'all' });
    assert.equal(list.get().rows[0]?.last?.text, 'first words');
    assert.equal(list.get().rows[0]?.unread, 1);
  });

  it('show the fallback for an unknown kind and tolerate an unknown frame (web case 43)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const timeline = ana.client.direct(BO).timeline();
    const dm = fixture.server.direct(ANA, BO);
    fixture.server.pushToUser(ANA, { hologram: { x: 1 } } as object);
    fixture.server.append(dm, BO, { poll: { fallback: 'A poll: tea?' } } as object);
    await fixture.advance(300);
    assert.deepEqual(getTexts(timeline), ['A poll: tea?']);
  });

  it('apply conversation settings immediately, keep them while offline and send them to the server', async () => {
    const fixture = new ClientFixture();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hi');
    const ana = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    ana.client.direct(BO).notify('none');
    ana.client.direct(BO).markUnread();
    assert.equal(ana.client.direct(BO).info.get().notify, 'none');
    await ana.client.stop();
    fixture.server.isUp = true;
    const again = await fixture.startDevice(ANA, { store: ana.store });
    await fixture.advance(1_000);
    assert.equal(again.client.direct(BO).info.get().notify, 'none');
    assert.equal(again.client.direct(BO).info.get().markedUnread, true);
    const resource = fixture.server.direct(ANA, BO).getResource(ANA);
    assert.equal(resource.me?.notify, 'none');
    again.client.direct(BO).markRead(1);
    await fixture.advance(500);
    assert.equal(fixture.server.direct(ANA, BO).getResource(ANA).me?.markedUnread, false);
  });

  it('show typing for at most 6 s and clear it when the message arrives (S10)', async () => {
    const fixture = new ClientFixture();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hi');
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    const frame = { typing: { conversationId: chat.id, userId: BO, state: 'typing' as const } };
    fixture.server.pushToUser(ANA, frame);
    await fixture.advance(100);
    assert.deepEqual(chat.typing.get(), [BO]);
    await fixture.advance(6_100);
    assert.deepEqual(chat.typing.get(), []);
    fixture.server.pushToUser(ANA, frame);
    await fixture.advance(100);
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'done');
    await fixture.advance(100);
    assert.deepEqual(chat.typing.get(), []);
  });

  it('fill a member list that was opened offline once the server is reachable', async () => {
    const fixture = new ClientFixture();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hi');
    const ana = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    const { members } = ana.client.direct(BO);
    members.subscribe(() => undefined);
    const closed = ana.client.direct(CY).members;
    closed.subscribe(() => undefined)();
    await fixture.advance(100);
    assert.deepEqual(members.get(), { items: [], complete: false });
    fixture.server.isUp = true;
    await fixture.advance(5_000);
    assert.deepEqual(
      members.get().items.map((member) => member.userId),
      [ANA, BO],
    );
    // This list no longer has any subscribers.
    assert.deepEqual(closed.get().items, []);
  });

  it('load receipts that were opened offline once the server is reachable', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const group = fixture.server.group(ANA, 'crew', { name: 'Crew', members: [BO, CY] });
    const { sequence } = fixture.server.postMessage(group, ANA, 'all here?');
    await fixture.advance(300);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    Object.assign(group.members.get(BO) ?? {}, { delivered: sequence, read: sequence });
    const chat = ana.client.conversation(group.id);
    const watched = chat.receipts(sequence);
    const seen: number[] = [];
    watched.subscribe(() => seen.push(watched.get().read));
    await fixture.advance(100);
    assert.equal(watched.get().of, 0);
    let requestCount = 0;
    fixture.server.onRequest = (frame) => {
      if (frame.call?.method === 'Messages.ListReceipts') requestCount++;
      return undefined;
    };
    fixture.server.isUp = true;
    await fixture.advance(5_000);
    assert.deepEqual(watched.get(), { of: 2, queued: 0, delivered: 1, read: 1 });
    assert.deepEqual(seen, [1]);
    // The receipts are only fetched once, and are not refetched after a reconnect.
    fixture.server.cut();
    await fixture.advance(5_000);
    assert.equal(requestCount, 1);
  });

  it('find groups and users regardless of how their names are typed', async () => {
    const fixture = new ClientFixture();
    fixture.server.users.set(CY, 'Łukasz O’Malley');
    fixture.server.postMessage(fixture.server.direct(ANA, CY), CY, 'hi');
    fixture.server.group(ANA, 'club', { name: 'Crêpe Club', members: [BO] });
    const ana = await fixture.startDevice(ANA);
    ana.client.conversations({ filter: 'all' });
    await fixture.advance(300);
    const found = (text: string): (string | undefined)[] =>
      ana.client
        .conversations({ filter: 'all', text })
        .get()
        .rows.map((row) => row.name);
    for (const text of ['crepe', 'Cre\u0302pe', 'club crepe', ' CLUB'])
      assert.deepEqual(found(text), ['Crêpe Club'], text);
    for (const text of ['lukasz', 'malley', "o'mal"])
      assert.deepEqual(found(text), ['Łukasz O’Malley'], text);
    assert.deepEqual(found('lub'), []);
    assert.equal(found('  ').length, 2);
  });

  it('exclude a muted conversation from the total until the mute expires', async () => {
    const fixture = new ClientFixture();
    const dm = fixture.server.direct(ANA, BO);
    for (const text of ['one', 'two', 'three']) fixture.server.postMessage(dm, BO, text);
    fixture.server.postMessage(fixture.server.direct(ANA, CY), CY, 'loud');
    const ana = await fixture.startDevice(ANA);
    const totals: number[] = [];
    ana.client.unread.subscribe(() => totals.push(ana.client.unread.get().messages));
    const chat = ana.client.direct(BO);
    const row = (): boolean | undefined =>
      ana.client
        .conversations({ filter: 'all' })
        .get()
        .rows.find((each) => each.peer === BO)?.muted;
    assert.equal(ana.client.unread.get().messages, 4);
    chat.notify('none');
    assert.equal(ana.client.unread.get().messages, 1);
    assert.equal(chat.info.get().unread, 3);
    assert.equal(row(), true);
    chat.notify('all');
    assert.equal(ana.client.unread.get().messages, 4);
    // Another client sets only the mute time.
    await fixture.advance(300);
    dm.setSettings(ANA, { me: { muteUntilMs: ana.host.nowMs() + 60_000 } });
    fixture.server.pushToUser(ANA, { conversations: { items: [dm.getResource(ANA)] } });
    await fixture.advance(300);
    assert.deepEqual([ana.client.unread.get().messages, row()], [1, true]);
    await fixture.advance(60_000);
    assert.deepEqual([totals.at(-1), row()], [4, false]);
    chat.notify('none', new Date(ana.host.nowMs() + 90 * 24 * 3_600_000));
    assert.equal(ana.client.unread.get().messages, 1);
    await fixture.advance(300);
    await ana.client.stop();
    assert.equal(ana.host.timerCount, 0);
  });

  it('count mentions in a conversation that is muted except for mentions', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const group = fixture.server.group(ANA, 'crew', { name: 'Crew', members: [BO] });
    await fixture.advance(100);
    ana.client.conversation(group.id).notify('mentions');
    await fixture.advance(300);
    fixture.server.postMessage(group, BO, 'all of you');
    const entities = [{ type: 'mention' as const, offset: 0, length: 4, userId: ANA }];
    fixture.server.append(group, BO, { message: { text: { body: '@ana you', entities } } });
    await fixture.advance(300);
    assert.deepEqual(ana.client.unread.get(), { messages: 1, mentions: 1 });
  });

  it("show reactions immediately, add them to other users' reactions and list who reacted", async () => {
    const fixture = new ClientFixture();
    const dm = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(dm, BO, 'tea?');
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    await fixture.advance(300);
    const reactions = (): unknown => {
      const [row] = timeline.get().rows;
      return row?.is === 'message' ? row.reactions : undefined;
    };
    const key = timeline.get().rows[0]?.key ?? '';
    const reacted = chat.react(key, '👍', true);
    assert.deepEqual(reactions(), [{ emoji: '👍', count: 1, me: true }]);
    await fixture.advance(300);
    assert.equal((await reacted.accepted).sequence, 2);
    fixture.server.append(dm, BO, { reaction: { target: { sequence: 1 }, emoji: '👍' } });
    await fixture.advance(300);
    assert.deepEqual(reactions(), [{ emoji: '👍', count: 2, me: true }]);
    assert.equal(chat.info.get().unread, 1);
    const who = chat.reactors(key);
    await fixture.advance(300);
    assert.deepEqual(await who, [
      { userId: ANA, emojis: ['👍'] },
      { userId: BO, emojis: ['👍'] },
    ]);
  });

  it('send a reaction in the form already on the message, or else in its canonical form', async () => {
    const fixture = new ClientFixture();
    const dm = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(dm, BO, 'tea?');
    fixture.server.append(dm, BO, { reaction: { target: { sequence: 1 }, emoji: '☕\ufe0f' } });
    const chat = (await fixture.startDevice(ANA)).client.direct(BO);
    const timeline = chat.timeline();
    await fixture.advance(300);
    const key = timeline.get().rows[0]?.key ?? '';
    for (const emoji of ['☕', '👍\ufe0f']) chat.react(key, emoji, true);
    await fixture.advance(300);
    const [row] = timeline.get().rows;
    assert.deepEqual(row?.is === 'message' && row.reactions, [
      { emoji: '☕\ufe0f', count: 2, me: true },
      { emoji: '👍', count: 1, me: true },
    ]);
  });

  it('pin a message for everyone, and forward it without its reply target and mentions', async () => {
    const fixture = new ClientFixture();
    const dm = fixture.server.direct(ANA, BO);
    const entities = [
      { type: 'mention', offset: 0, length: 1, userId: ANA },
      { type: 'bold', length: 1 },
    ];
    const message = { text: { body: 'a plan', entities }, replyTo: 1 };
    fixture.server.postMessage(dm, ANA, 'what now?');
    fixture.server.append(dm, BO, { message });
    const ana = await fixture.startDevice(ANA);
    const [chat, notes] = [ana.client.direct(BO), ana.client.direct(CY)];
    const timeline = chat.timeline();
    await fixture.advance(300);
    const row = timeline.get().rows[1];
    notes.draft.set({ text: 'still writing' });
    const pinned = chat.pin(row?.key ?? '', true);
    const sent = chat.forward(row?.key ?? '', notes);
    await fixture.advance(300);
    assert.equal((await pinned.accepted).sequence, 3);
    fixture.server.pushToUser(ANA, { conversations: { items: [dm.getResource(ANA)] } });
    await fixture.advance(300);
    assert.deepEqual(chat.info.get().pins, [2]);
    await sent.accepted;
    const [there] = fixture.server.direct(ANA, CY).rows;
    const { forwardOf = '', ...rest } = there?.body?.message ?? {};
    assert.deepEqual(rest, {
      forwardUserId: BO,
      text: { body: 'a plan', entities: [{ type: 'bold', length: 1 }] },
    });
    const raw = decodeId('msg', forwardOf) ?? assert.fail();
    const timeMs = dm.rows[1]?.timeMs ?? 0;
    const conversation = decodeId('cnv', dm.id) ?? assert.fail();
    assert.deepEqual(
      [raw[5], raw[10], raw[11]],
      [timeMs & 255, 0, (2 << 2) | ((conversation[11] ?? 0) & 3)],
    );
    assert.equal(notes.draft.get().text, 'still writing');
  });
});
