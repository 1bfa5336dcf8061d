/** Tests a conversation that starts in plaintext and is encrypted later, from its members' perspective. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { FakeEncryption, createCommit, FakeKeys, encryptBody } from '../../test/fake-encryption.ts';
import type { FakeConversation } from '../../test/fake-conversation.ts';
import {
  ANA,
  BO,
  type TestDevice,
  textContent,
  getTexts,
  ClientFixture,
} from '../../test/client-fixture.ts';
import { getEngine } from '../client.ts';
import type { Body } from '../protocol/contract.ts';

class PlaintextFixture extends ClientFixture {
  readonly conversation: FakeConversation = this.server.direct(ANA, BO);
  readonly keys: FakeKeys = new FakeKeys(this.server);

  constructor(features: string[] = ['optionalEncryption']) {
    super();
    this.server.features = features;
    this.server.onRequest = this.keys.handleRequest;
  }

  ana(): Promise<TestDevice> {
    return this.startDevice(ANA, { e2ee: new FakeEncryption() });
  }

  enable(): void {
    const { server, conversation } = this;
    const row = conversation.service({ update: { fields: ['encryption'] } }, server.tick());
    server.touch(conversation);
    server.fanOut(conversation, row, undefined);
    server.append(conversation, BO, createCommit(conversation.mlsEpoch));
  }

  encrypted(body: Body): void {
    this.server.append(this.conversation, BO, encryptBody(body, this.conversation.mlsCommit));
  }
}

describe('a conversation that is encrypted later', () => {
  it('keeps its earlier messages, and hides plaintext that the server inserts afterwards', async () => {
    const fixture = new PlaintextFixture();
    const { server, conversation } = fixture;
    server.postMessage(conversation, BO, 'before');
    const online = await fixture.ana();
    const chat = online.client.direct(BO);
    const timeline = chat.timeline();
    await fixture.advance(500);
    assert.equal(chat.info.get().plainBecause, 'optional');
    assert.equal(online.client.encrypted?.inUse.get(), false);
    fixture.enable();
    fixture.encrypted({ message: textContent('after') });
    await fixture.advance(500);
    assert.equal(online.client.encrypted?.inUse.get(), true);
    conversation.encryptedFrom = 100;
    const forged = conversation.service({ message: textContent('forged') }, server.tick());
    server.touch(conversation);
    server.fanOut(conversation, forged, undefined);
    const later = (await fixture.ana()).client.direct(BO).timeline();
    await fixture.advance(3_000);
    for (const each of [timeline, later]) assert.deepEqual(getTexts(each), ['before', 'after']);
  });

  it('applies an encrypted edit to an earlier root whose version was raised by replies', async () => {
    const fixture = new PlaintextFixture();
    const { server, conversation } = fixture;
    server.postMessage(conversation, BO, 'before');
    fixture.enable();
    const { client } = await fixture.ana();
    const timeline = client.direct(BO).timeline();
    await fixture.advance(500);
    const root = { sequence: 1, senderUserId: BO, content: { message: textContent('before') } };
    getEngine(client).history.push({
      is: 'page',
      conversationId: conversation.id,
      answer: { messages: [{ ...root, changeSequence: 50 }], asOf: 50 },
      covers: {},
      done: () => undefined,
    });
    await fixture.advance(500);
    fixture.encrypted({ edit: { target: { sequence: 1 }, message: textContent('edited') } });
    await fixture.advance(500);
    assert.deepEqual(getTexts(timeline), ['edited']);
  });

  it('is searched on the device, earlier messages included', async () => {
    const fixture = new PlaintextFixture(['optionalEncryption', 'search']);
    fixture.server.postMessage(fixture.conversation, BO, 'doormat before');
    const { client } = await fixture.ana();
    client.direct(BO).timeline();
    await fixture.advance(500);
    fixture.enable();
    fixture.encrypted({ message: textContent('doormat after') });
    await fixture.advance(500);
    const found = client.search({ text: 'doormat', in: fixture.conversation.id });
    found.subscribe(() => undefined);
    await fixture.advance(500);
    assert.ok(!fixture.server.calls.includes('Messages.Search'));
    assert.deepEqual(
      found.get().hits.map(({ snippet }) => snippet),
      ['doormat after', 'doormat before'],
    );
  });

  it('encrypts and resends a plaintext message that was in flight', async () => {
    const fixture = new PlaintextFixture();
    fixture.server.postMessage(fixture.conversation, BO, 'before');
    const chat = (await fixture.ana()).client.direct(BO);
    const timeline = chat.timeline();
    await fixture.advance(500);
    let raced = 0;
    fixture.server.onRequest = (frame, connection) => {
      if (frame.send?.body.message !== undefined && raced++ === 0) fixture.enable();
      return fixture.keys.handleRequest(frame, connection);
    };
    chat.send(textContent('in flight'));
    await fixture.advance(5_000);
    assert.equal(raced, 1);
    assert.deepEqual(getTexts(timeline), ['before', 'in flight']);
    assert.equal(fixture.conversation.written.at(-1)?.body?.sealed?.kind, 'app');
  });

  it('merges encrypted edits and reactions into an earlier message, and keeps its pin', async () => {
    const fixture = new PlaintextFixture();
    const { server, conversation } = fixture;
    server.postMessage(conversation, BO, 'before');
    const target = { sequence: 1 };
    for (const emoji of ['👍', '🎉'])
      server.append(conversation, BO, { reaction: { target, emoji, op: 'add' } });
    server.append(conversation, BO, { pin: { target, op: 'add' } });
    const online = (await fixture.ana()).client.direct(BO);
    const views = [{ chat: online, timeline: online.timeline() }];
    await fixture.advance(500);
    fixture.enable();
    fixture.encrypted({ reaction: { target, emoji: '🎉', op: 'remove' } });
    fixture.encrypted({ reaction: { target, emoji: '🚀', op: 'add' } });
    fixture.encrypted({ edit: { target, message: textContent('edited') } });
    const fresh = (await fixture.ana()).client.direct(BO);
    views.push({ chat: fresh, timeline: fresh.timeline() });
    await fixture.advance(3_000);
    for (const { chat, timeline } of views) {
      const row = timeline.get().rows.find((each) => each.is === 'message');
      assert.deepEqual(getTexts(timeline), ['edited']);
      assert.deepEqual(
        row?.reactions?.map(({ emoji, count }) => `${emoji}${count}`),
        ['👍1', '🚀1'],
      );
      assert.deepEqual(chat.info.get().pins, [1]);
    }
  });
});

describe('plaintext in an encrypted conversation', () => {
  it('is reported only up to the last plaintext row', async () => {
    const fixture = new PlaintextFixture();
    fixture.server.postMessage(fixture.conversation, BO, 'before');
    const online = (await fixture.ana()).client.direct(BO);
    online.timeline();
    await fixture.advance(500);
    assert.equal(online.info.get().plaintextThrough, undefined);
    fixture.enable();
    fixture.encrypted({ message: textContent('after') });
    const fresh = (await fixture.ana()).client.direct(BO);
    fresh.timeline();
    await fixture.advance(3_000);
    for (const chat of [online, fresh]) assert.equal(chat.info.get().plaintextThrough, 1);
  });

  for (const when of ['before', 'after'])
    it(`is reported if the server forges it for a device that is linked ${when} it syncs`, async () => {
      const fixture = new PlaintextFixture();
      const { server, conversation } = fixture;
      server.postMessage(conversation, BO, 'forged');
      const e2ee = new FakeEncryption();
      if (when === 'before') e2ee.marked.add(conversation.id);
      const chat = (await fixture.startDevice(ANA, { e2ee })).client.direct(BO);
      const timeline = chat.timeline();
      await fixture.advance(500);
      e2ee.marked.add(conversation.id);
      server.postMessage(conversation, BO, 'forged too');
      await fixture.advance(500);
      assert.deepEqual(getTexts(timeline), ['forged', 'forged too']);
      assert.deepEqual([chat.info.get().encrypted, chat.info.get().plaintextThrough], [true, 2]);
      // The server now claims that the conversation was encrypted from the start.
      fixture.enable();
      conversation.encryptedFrom = 0;
      server.pushToUser(ANA, { conversations: { items: [conversation.getResource(ANA)] } });
      await fixture.advance(3_000);
      assert.equal(chat.info.get().plaintextThrough, 2);
    });
});

describe('the warning in an empty DM', () => {
  it("tracks both users' device changes within seconds", async () => {
    const fixture = new PlaintextFixture(['encryption']);
    const { client } = await fixture.ana();
    const { info } = client.direct(BO);
    info.subscribe(() => undefined);
    info.get();
    await fixture.advance(500);
    assert.equal(info.get().plainBecause, 'here');
    fixture.keys.ready.add(ANA);
    assert.equal(
      client.direct(ANA).info.get().plainBecause,
      undefined,
      'no stale warning elsewhere',
    );
    await fixture.advance(6_000);
    assert.equal(info.get().plainBecause, 'there');
    fixture.keys.ready.add(BO);
    await fixture.advance(6_000);
    assert.equal(info.get().plainBecause, undefined);
  });

  it('disappears even if one check fails', async () => {
    const fixture = new PlaintextFixture(['encryption']);
    const { server, keys } = fixture;
    const { info } = (await fixture.ana()).client.direct(BO);
    info.subscribe(() => undefined);
    info.get();
    await fixture.advance(500);
    server.onRequest = ({ call }) =>
      call?.method === 'Keys.Get' ? { error: { reason: 'INTERNAL' } } : undefined;
    await fixture.advance(6_000);
    assert.equal(info.get().plainBecause, 'here');
    server.onRequest = keys.handleRequest;
    keys.ready.add(ANA).add(BO);
    await fixture.advance(6_000);
    assert.equal(info.get().plainBecause, undefined);
  });
});
