import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture } from '../../test/client-fixture.ts';
import type { FakeConversation } from '../../test/fake-conversation.ts';
import { conversationSummaries } from './conversation-summaries.ts';
import { unreadConversations } from './unread-conversations.ts';
import { readUnreadMessages } from './unread-messages.ts';

function createGroup({ server }: ClientFixture, name: string): FakeConversation {
  const serial = String(server.conversations.size).padStart(12, '0');
  return server.group(BO, `00000000-0000-4000-8000-${serial}`, { name, members: [ANA] });
}

describe('conversation summaries', () => {
  it('cover more than a list window, by name, and change only with their own fields', async () => {
    const fixture = new ClientFixture();
    const names = Array.from({ length: 210 }, (_, i) => `Team ${i}`);
    const group = names.map((name) => createGroup(fixture, name))[7] ?? assert.fail();
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'hi');
    const { client } = await fixture.startDevice(ANA);
    const summaries = conversationSummaries(client);
    const stop = summaries.subscribe(() => undefined);
    fixture.server.postMessage(group, BO, 'one');
    await fixture.advance(300);
    const before = summaries.get();
    assert.deepEqual(
      before.map(({ name }) => name),
      ['Bo', ...names],
    );
    assert.deepEqual(
      before.filter(({ hasUnread }) => hasUnread).map(({ name }) => name),
      ['Bo', 'Team 7'],
    );
    fixture.server.postMessage(group, BO, 'two');
    await fixture.advance(300);
    assert.equal(client.conversation(group.id).info.get().unread, 2);
    assert.equal(summaries.get(), before);
    stop();
  });
});

describe('unread conversations', () => {
  it('cover more than a list window', async () => {
    const fixture = new ClientFixture();
    for (let i = 0; i < 210; i++)
      fixture.server.postMessage(createGroup(fixture, `Team ${i}`), BO, 'hi');
    const { client } = await fixture.startDevice(ANA);
    await fixture.advance(300);
    assert.equal(
      unreadConversations(client)
        .get()
        .filter(({ unread }) => unread === 1).length,
      210,
    );
  });
});

describe('searching the list by name', () => {
  it('ranks an exact name above a pinned, more recent conversation', async () => {
    const fixture = new ClientFixture();
    createGroup(fixture, 'Désign');
    const reviews = createGroup(fixture, 'Design reviews');
    fixture.server.postMessage(reviews, BO, 'hi');
    const { client } = await fixture.startDevice(ANA);
    client.conversation(reviews.id).arrange({ pinned: true });
    const { rows } = client.conversations({ filter: 'all', text: '#design' }).get();
    assert.deepEqual(
      rows.map(({ name }) => name),
      ['Désign', 'Design reviews'],
    );
  });
});

describe('reading unread messages', () => {
  it('fetches the first page after the read marker, and leaves it unread', async () => {
    const fixture = new ClientFixture();
    const group = createGroup(fixture, 'Team');
    const texts = Array.from({ length: 120 }, (_, i) => `message ${i}`);
    for (const text of texts) fixture.server.postMessage(group, BO, text);
    const { client } = await fixture.startDevice(ANA);
    const reading = readUnreadMessages(client.conversation(group.id));
    await fixture.advance(300);
    assert.deepEqual(
      (await reading).map(({ content }) => content?.message?.text?.body),
      texts.slice(0, 50),
    );
    assert.equal(client.conversation(group.id).info.get().unread, 120);
  });
});
