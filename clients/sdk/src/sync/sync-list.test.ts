import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { memoryStore } from '../storage/memory.ts';
import { ANA, BO, getTexts, ClientFixture } from '../../test/client-fixture.ts';
import { bindMethods } from '../../test/store-methods.ts';

describe('reading the whole list', () => {
  it('keeps a conversation that is pushed during the read but is missing from the list (S7)', async () => {
    const fixture = new ClientFixture();
    fixture.server.onRequest = (frame) => {
      if (frame.call?.method !== 'Sync.ListConversations') return undefined;
      fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hi');
      return { result: { syncToken: 't1' } };
    };
    const ana = await fixture.startDevice(ANA);
    assert.equal(ana.client.conversations({ filter: 'all' }).get().total, 1);
    assert.equal(ana.client.direct(BO).info.get().role, 'member');
  });

  it('goes live only after the list arrives, even if caughtUp comes with ready', async () => {
    const fixture = new ClientFixture();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hi');
    const inner = memoryStore();
    // Slow down storage so that both frames have been queued by the time it responds.
    const slow = {
      ...bindMethods(inner),
      readCache: async (...a: Parameters<typeof inner.readCache>) => {
        for (let i = 0; i < 50; i++) await Promise.resolve();
        return inner.readCache(...a);
      },
    };
    const ana = fixture.createDevice(ANA, { store: slow });
    const known: number[] = [];
    ana.client.connection.subscribe(() => {
      if (ana.client.connection.get().phase === 'live')
        known.push(ana.client.conversations({ filter: 'all' }).get().total);
    });
    await ana.client.start();
    await fixture.advance(1_000);
    assert.ok(known.length > 0);
    for (const total of known) assert.equal(total, 1);
  });

  it('reads the list again if a gap arrives during the read (S7)', async () => {
    const fixture = new ClientFixture();
    let lists = 0;
    fixture.server.onRequest = (frame, connection) => {
      if (frame.call?.method !== 'Sync.ListConversations') return undefined;
      lists += 1;
      if (lists > 1) return undefined;
      // Return a stale response. The newer change is never pushed, so the gap is the only sign of it.
      connection.pushRaw({ gap: { scope: 'all', reason: 'RESYNC' } });
      const { onFrame } = fixture.server;
      fixture.server.onFrame = () => [];
      fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'lost on the way');
      fixture.server.onFrame = onFrame;
      return { result: { syncToken: 't1' } };
    };
    const ana = await fixture.startDevice(ANA);
    assert.equal(lists, 2);
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(500);
    assert.deepEqual(getTexts(timeline), ['lost on the way']);
    assert.deepEqual(ana.client.unread.get(), { messages: 1, mentions: 0 });
  });

  it('keeps a conversation that the list does not include yet, but drops one that the user left (S7)', async () => {
    const fixture = new ClientFixture();
    const [one, other] = [
      '11111111-1111-4111-8111-111111111111',
      '22222222-2222-4222-8222-222222222222',
    ];
    const group = fixture.server.group(BO, one, { name: 'Crew', members: [ANA] });
    const old = fixture.server.group(BO, other, { name: 'Old crew', members: [ANA] });
    const ana = await fixture.startDevice(ANA);
    const all = ana.client.conversations({ filter: 'all' });
    assert.equal(all.get().total, 2);
    fixture.server.onRequest = (frame) =>
      frame.call?.method === 'Sync.ListConversations' ? { result: { syncToken: 't9' } } : undefined;
    old.members.delete(ANA);
    for (const connection of fixture.server.connections)
      connection.pushRaw({ gap: { scope: 'all', reason: 'RESYNC' } });
    await fixture.advance(1_000);
    assert.deepEqual(
      all.get().rows.map((row) => row.name),
      ['Crew'],
    );
    assert.equal(ana.client.conversation(group.id).info.get().role, 'member');
  });

  it('after the user is removed, unlists the conversation, keeps it findable by name, disables sending and shows no later rows (web case 42, case 49)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const group = fixture.server.group(BO, '11111111-1111-4111-8111-111111111111', {
      name: 'Crew',
      members: [ANA],
    });
    await fixture.advance(300);
    const crewGroup = ana.client.conversation(group.id);
    const timeline = crewGroup.timeline();
    assert.equal(crewGroup.info.get().canSend, true);
    const removed: string[] = [];
    ana.client.on('removed', ({ conversationId }) => removed.push(conversationId));
    group.members.delete(ANA);
    fixture.server.pushToUser(ANA, { conversations: { removed: [group.id] } });
    await fixture.advance(300);
    assert.equal(crewGroup.info.get().canSend, false);
    assert.equal(crewGroup.info.get().role, undefined);
    assert.deepEqual(removed, [group.id]);
    fixture.server.postMessage(group, BO, 'secret');
    await fixture.advance(300);
    assert.ok(!getTexts(timeline).includes('secret'));
    assert.equal(ana.client.conversations({ filter: 'all' }).get().total, 0);
    // The history stored on the device must remain accessible.
    const found = ana.client.conversations({ filter: 'all', text: 'crew' });
    assert.deepEqual(
      found.get().rows.map((row) => row.id),
      [group.id],
    );
  });
});
