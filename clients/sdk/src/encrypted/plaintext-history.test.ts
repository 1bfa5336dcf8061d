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
import type { Body } from '../protocol/contract.ts';

class OptionalWorld extends ClientFixture {
  readonly talk: FakeConversation = this.server.direct(ANA, BO);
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
    const { server, talk } = this;
    const row = talk.service({ update: { fields: ['encryption'] } }, server.tick());
    server.touch(talk);
    server.fanOut(talk, row, undefined);
    server.append(talk, BO, createCommit(talk.mlsEpoch));
  }

  encrypted(body: Body): void {
    this.server.append(this.talk, BO, encryptBody(body, this.talk.mlsCommit));
  }
}

describe('a conversation that is encrypted later', () => {
  it('keeps its earlier messages, and hides plaintext that the server inserts afterwards', async () => {
    const world = new OptionalWorld();
    const { server, talk } = world;
    server.postMessage(talk, BO, 'before');
    const online = await world.ana();
    const chat = online.client.direct(BO);
    const timeline = chat.timeline();
    await world.advance(500);
    assert.equal(chat.info.get().plainBecause, 'optional');
    assert.equal(online.client.encrypted?.inUse.get(), false);
    world.enable();
    world.encrypted({ message: textContent('after') });
    await world.advance(500);
    assert.equal(online.client.encrypted?.inUse.get(), true);
    talk.encryptedFrom = 100;
    const forged = talk.service({ message: textContent('forged') }, server.tick());
    server.touch(talk);
    server.fanOut(talk, forged, undefined);
    const later = (await world.ana()).client.direct(BO).timeline();
    await world.advance(3_000);
    for (const each of [timeline, later]) assert.deepEqual(getTexts(each), ['before', 'after']);
  });

  it('is searched on the device, earlier messages included', async () => {
    const world = new OptionalWorld(['optionalEncryption', 'search']);
    world.server.postMessage(world.talk, BO, 'doormat before');
    const { client } = await world.ana();
    client.direct(BO).timeline();
    await world.advance(500);
    world.enable();
    world.encrypted({ message: textContent('doormat after') });
    await world.advance(500);
    const found = client.search({ text: 'doormat', in: world.talk.id });
    found.subscribe(() => undefined);
    await world.advance(500);
    assert.ok(!world.server.calls.includes('Messages.Search'));
    assert.deepEqual(
      found.get().hits.map(({ snippet }) => snippet),
      ['doormat after', 'doormat before'],
    );
  });

  it('encrypts and resends a plaintext message that was in flight', async () => {
    const world = new OptionalWorld();
    world.server.postMessage(world.talk, BO, 'before');
    const chat = (await world.ana()).client.direct(BO);
    const timeline = chat.timeline();
    await world.advance(500);
    let raced = 0;
    world.server.onRequest = (frame, connection) => {
      if (frame.send?.body.message !== undefined && raced++ === 0) world.enable();
      return world.keys.handleRequest(frame, connection);
    };
    chat.send(textContent('in flight'));
    await world.advance(5_000);
    assert.equal(raced, 1);
    assert.deepEqual(getTexts(timeline), ['before', 'in flight']);
    assert.equal(world.talk.written.at(-1)?.body?.sealed?.kind, 'app');
  });

  it('merges encrypted edits and reactions into an earlier message, and keeps its pin', async () => {
    const world = new OptionalWorld();
    const { server, talk } = world;
    server.postMessage(talk, BO, 'before');
    const target = { sequence: 1 };
    for (const emoji of ['👍', '🎉'])
      server.append(talk, BO, { reaction: { target, emoji, op: 'add' } });
    server.append(talk, BO, { pin: { target, op: 'add' } });
    const online = (await world.ana()).client.direct(BO);
    const views = [{ chat: online, timeline: online.timeline() }];
    await world.advance(500);
    world.enable();
    world.encrypted({ reaction: { target, emoji: '🎉', op: 'remove' } });
    world.encrypted({ reaction: { target, emoji: '🚀', op: 'add' } });
    world.encrypted({ edit: { target, message: textContent('edited') } });
    const fresh = (await world.ana()).client.direct(BO);
    views.push({ chat: fresh, timeline: fresh.timeline() });
    await world.advance(3_000);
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
    const world = new OptionalWorld();
    world.server.postMessage(world.talk, BO, 'before');
    const online = (await world.ana()).client.direct(BO);
    online.timeline();
    await world.advance(500);
    assert.equal(online.info.get().plaintextThrough, undefined);
    world.enable();
    world.encrypted({ message: textContent('after') });
    const fresh = (await world.ana()).client.direct(BO);
    fresh.timeline();
    await world.advance(3_000);
    for (const chat of [online, fresh]) assert.equal(chat.info.get().plaintextThrough, 1);
  });

  for (const when of ['before', 'after'])
    it(`is reported if the server forges it for a device that is linked ${when} it syncs`, async () => {
      const world = new OptionalWorld();
      const { server, talk } = world;
      server.postMessage(talk, BO, 'forged');
      const e2ee = new FakeEncryption();
      if (when === 'before') e2ee.marked.add(talk.id);
      const chat = (await world.startDevice(ANA, { e2ee })).client.direct(BO);
      const timeline = chat.timeline();
      await world.advance(500);
      e2ee.marked.add(talk.id);
      server.postMessage(talk, BO, 'forged too');
      await world.advance(500);
      assert.deepEqual(getTexts(timeline), ['forged', 'forged too']);
      assert.deepEqual([chat.info.get().encrypted, chat.info.get().plaintextThrough], [true, 2]);
      // The server now claims that the conversation was encrypted from the start.
      world.enable();
      talk.encryptedFrom = 0;
      server.pushToUser(ANA, { conversations: { items: [talk.getResource(ANA)] } });
      await world.advance(3_000);
      assert.equal(chat.info.get().plaintextThrough, 2);
    });
});

describe('the warning in an empty DM', () => {
  it("tracks both users' device changes within seconds", async () => {
    const world = new OptionalWorld(['encryption']);
    const { client } = await world.ana();
    const { info } = client.direct(BO);
    info.subscribe(() => undefined);
    info.get();
    await world.advance(500);
    assert.equal(info.get().plainBecause, 'here');
    world.keys.ready.add(ANA);
    assert.equal(
      client.direct(ANA).info.get().plainBecause,
      undefined,
      'no stale warning elsewhere',
    );
    await world.advance(6_000);
    assert.equal(info.get().plainBecause, 'there');
    world.keys.ready.add(BO);
    await world.advance(6_000);
    assert.equal(info.get().plainBecause, undefined);
  });
});
