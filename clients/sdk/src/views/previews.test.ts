import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, CY, getTexts, textContent } from '../../test/client-fixture.ts';
import { SharedTabsFixture } from '../../test/shared-tabs-fixture.ts';
import type { Conversation } from '../conversation-interface.ts';
import { openThread } from '../workspace/threads.ts';

const KEY = '00000000-0000-4000-8000-00000000abcd';

async function push(
  fixture: ClientFixture | SharedTabsFixture,
  fields: object,
  typing: object = {},
) {
  const conversationId = fixture.server.direct(ANA, BO).id;
  const preview = { clientMessageId: KEY, ...fields };
  fixture.server.pushToUser(ANA, { typing: { conversationId, userId: BO, preview, ...typing } });
  await fixture.advance(100);
}

async function start() {
  const fixture = new ClientFixture();
  const direct = fixture.server.direct(ANA, BO);
  fixture.server.postMessage(direct, BO, 'hi');
  const { client } = await fixture.startDevice(ANA);
  const finish = () => {
    fixture.server.append(direct, BO, { message: textContent('done') }, KEY);
    return fixture.advance(100);
  };
  return { fixture, client, direct, finish, chat: client.direct(BO) };
}

const read = ({ previews }: Conversation) => previews.get().map(({ markdown }) => markdown);

describe('previews (S24)', () => {
  it('join deltas, keep their text across a gap, and restart at offset 0', async () => {
    const { fixture, chat } = await start();
    await push(fixture, { markdown: 'a😀' });
    await push(fixture, { offset: 3, markdown: 'b' });
    await push(fixture, { offset: 5, markdown: 'd' });
    assert.deepEqual([read(chat), chat.typing.get()], [['a😀b'], [BO]]);
    await push(fixture, { markdown: 'x' });
    assert.deepEqual(read(chat), ['x']);
    await push(fixture, {}, { state: 'stopped' });
    assert.deepEqual([read(chat), chat.typing.get()], [[], []]);
  });

  it('stay unchanged through heartbeats, and expire without them', async () => {
    const { fixture, chat } = await start();
    await push(fixture, { markdown: 'a' });
    const first = chat.previews.get();
    await fixture.advance(9_000);
    await push(fixture, { offset: 1 });
    await fixture.advance(9_000);
    assert.equal(chat.previews.get(), first);
    await fixture.advance(1_000);
    assert.deepEqual([read(chat), chat.typing.get()], [[], []]);
    await push(fixture, { offset: 1, markdown: 'b' });
    assert.deepEqual(read(chat), ['ab']);
  });

  it('end after their sender’s row is shown, and ignore later updates', async () => {
    const { fixture, chat, direct, finish } = await start();
    const timeline = chat.timeline();
    await push(fixture, { markdown: 'do' });
    await push(fixture, { markdown: 'same key' }, { userId: CY });
    const seen: string[][] = [];
    chat.previews.subscribe(() => seen.push(getTexts(timeline)));
    await finish();
    timeline.close();
    fixture.server.postMessage(direct, BO, 'next');
    await fixture.advance(100);
    await push(fixture, { offset: 2, markdown: 'ne' });
    assert.deepEqual([read(chat), seen], [['same key'], [['hi', 'done']]]);
  });

  it('do not start after their message', async () => {
    const { fixture, chat, finish } = await start();
    await finish();
    await push(fixture, { markdown: 'do' });
    assert.deepEqual(read(chat), []);
  });

  it('appear only in their own thread', async () => {
    const { fixture, chat } = await start();
    await push(fixture, { markdown: 'a', threadRoot: 1 });
    assert.deepEqual([chat, openThread(chat, 1), openThread(chat, 2)].map(read), [
      ['a'],
      ['a'],
      [],
    ]);
  });

  it('load the message that they quote', async () => {
    const { fixture, chat } = await start();
    await push(fixture, { replyTo: 1 });
    assert.equal(chat.previews.get()[0]?.quote?.text, 'hi');
  });

  it('show no text that the server supplies in an encrypted conversation', async () => {
    const { fixture, chat, direct } = await start();
    const items = [{ ...direct.getResource(ANA), encryption: 'mls' as const }];
    fixture.server.pushToUser(ANA, { conversations: { items } });
    await fixture.advance(100);
    await push(fixture, { markdown: 'forged' });
    assert.deepEqual(read(chat), ['']);
  });

  it('are bounded in length and number, and end with the client', async () => {
    const { fixture, chat, client } = await start();
    await push(fixture, { markdown: '😀'.repeat(8_000) });
    await push(fixture, { offset: 16_000, markdown: 'x' });
    for (let i = 0; i < 8; i++) await push(fixture, { clientMessageId: `key${i}` });
    assert.deepEqual([read(chat).length, read(chat)[0]?.length], [8, 16_000]);
    await client.stop();
    assert.deepEqual(read(chat), []);
  });

  it('reach a tab that opens late in full, which can stop them', async () => {
    const profile = new SharedTabsFixture();
    profile.server.postMessage(profile.server.direct(ANA, BO), BO, 'hi');
    await profile.open();
    await push(profile, { markdown: 'a' });
    const chat = (await profile.open()).client.direct(BO);
    await push(profile, { offset: 1, markdown: 'b' });
    assert.deepEqual(read(chat), ['ab']);
    const stops: unknown[] = [];
    profile.server.onRequest = ({ call }) => {
      if (call?.method !== 'Messages.StopPreview') return undefined;
      stops.push(call.request);
      return { result: {} };
    };
    await Promise.all([chat.stopPreview({ key: KEY, sender: BO }), profile.advance(300)]);
    assert.deepEqual(stops, [{ conversationId: chat.id, userId: BO, clientMessageId: KEY }]);
  });
});
