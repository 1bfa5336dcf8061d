import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, type TestDevice } from '../../test/client-fixture.ts';
import { ConversationLog } from '../log/conversation-log.ts';
import type { ConversationResource, Message } from '../protocol/contract.ts';

function getRow({ client }: TestDevice): unknown[] {
  const [row] = client.conversations({ filter: 'all' }).get().rows;
  return [row?.last?.text, row?.unread];
}

function createMessage(sequence: number): Message {
  const message = { text: { body: `m${sequence}` }, silent: true, origin: { timeMs: 1 } };
  return { sequence, senderUserId: BO, content: { message } };
}

function createResource(head: number, last: number): ConversationResource {
  return { conversationId: 'cnv', epoch: 1, head, lastMessage: createMessage(last) };
}

describe('a list row', () => {
  it('follows the newest message when a burst reaches an unopened conversation as a gap (S7)', async () => {
    const fixture = new ClientFixture();
    const chat = fixture.server.direct(ANA, BO);
    fixture.server.postMessage(chat, BO, 'old');
    const ana = await fixture.startDevice(ANA);
    // A gateway replaces rows with one gap while the client is too slow.
    const { onFrame } = fixture.server;
    fixture.server.onFrame = () => [];
    for (const text of ['one', 'two', 'newest']) fixture.server.postMessage(chat, BO, text);
    fixture.server.onFrame = onFrame;
    fixture.server.pushToUser(ANA, {
      gap: { scope: 'conversation', conversationId: chat.id, from: 2, head: chat.head },
    });
    fixture.server.append(chat, BO, { reaction: { target: { sequence: 1 }, emoji: '👍' } });
    await fixture.advance(1_000);
    assert.deepEqual(getRow(ana), ['newest', 4]);
  });

  it('is not settled by an older resource or a head without a message (S7)', () => {
    const log = ConversationLog.of(createResource(1, 1));
    log.applyGap({ scope: 'conversation', conversationId: 'cnv', from: 2, head: 9 });
    log.applyResource(createResource(3, 3));
    log.applyHead({ conversationId: 'cnv', head: 10 });
    assert.equal(new ConversationLog(log.toRecord()).owesSync, true);
    log.applyResource(createResource(9, 8));
    assert.equal(log.resource.lastMessage?.sequence, 8);
  });

  it('recovers from a stale cache when the conversation is opened', () => {
    const log = ConversationLog.of(createResource(9, 1));
    const context = { me: ANA, getOwnBody: () => undefined, messages: new Map() };
    log.applyPage({ messages: [createMessage(7), createMessage(8)], asOf: 9 }, {}, context);
    assert.equal(log.resource.lastMessage?.sequence, 8);
  });
});
