import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import {
  ANA,
  BO,
  textContent,
  getTexts,
  userId,
  ClientFixture,
} from '../../test/client-fixture.ts';
import { DIRECTS_MAX } from './local-directs.ts';
import { directConversationId } from '../protocol/ids.ts';
import { under } from '../storage/store-port.ts';

const CHAT = directConversationId(ANA, BO);

describe('a direct conversation without messages', () => {
  it('keeps its peer and can send when it is opened by ID after a reload', async () => {
    const fixture = new ClientFixture();
    const before = await fixture.startDevice(ANA);
    assert.equal(before.client.direct(BO).id, CHAT);
    await fixture.advance(100);
    before.crash();
    const after = await fixture.startDevice(ANA, { store: before.store });
    const chat = after.client.conversation(CHAT);
    assert.equal(chat.info.get().peer, BO);
    await fixture.advance(300);
    assert.equal(chat.info.get().name, 'Bo');
    const sent = chat.send(textContent('after the reload'));
    await fixture.advance(300);
    assert.equal(sent.state.get().is, 'SENT');
    assert.equal(fixture.server.direct(ANA, BO).head, 1);
    // The local record is gone, because the server now knows about the conversation.
    assert.deepEqual(await after.store.readOwn('meta', under('direct')), []);
  });

  it('stays the same when this tab takes over again, even if it was opened in the meantime', async () => {
    const fixture = new ClientFixture();
    const first = await fixture.startDevice(ANA, { deviceId: 'dev_ana' });
    first.client.direct(userId(9));
    await fixture.startDevice(ANA, { deviceId: 'dev_ana', store: first.store });
    const chat = first.client.direct(BO);
    await first.client.takeOver();
    await fixture.advance(500);
    assert.equal(chat.info.get().peer, BO);
    const sent = chat.send(textContent('mine again'));
    await fixture.advance(300);
    assert.equal(sent.state.get().is, 'SENT');
    const other = first.client.conversation(directConversationId(ANA, userId(9)));
    assert.equal(other.info.get().peer, userId(9));
  });

  it('sends a message on retry that failed because its peer was unknown', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.conversation(CHAT);
    const sent = chat.send(textContent('lost its way'));
    await fixture.advance(300);
    assert.deepEqual(sent.state.get(), {
      is: 'FAILED',
      reason: 'CONVERSATION_UNKNOWN',
      retryable: true,
    });
    ana.client.direct(BO);
    sent.retry();
    await fixture.advance(300);
    assert.equal(sent.state.get().is, 'SENT');
    const timeline = chat.timeline();
    await fixture.advance(100);
    assert.deepEqual(getTexts(timeline), ['lost its way']);
  });

  it('never loses its peer while it has a draft, however many others are opened', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    ana.client.direct(BO).draft.set({ text: 'half a word' });
    for (let i = 0; i < DIRECTS_MAX + 5; i++)
      ana.client.direct(`usr_${String(i).padStart(26, '0')}`);
    await fixture.advance(500);
    const kept = await ana.store.readOwn('meta', under('direct'));
    assert.equal(kept.length, DIRECTS_MAX);
    ana.crash();
    const after = await fixture.startDevice(ANA, { store: ana.store });
    assert.equal(after.client.conversation(CHAT).info.get().peer, BO);
    assert.equal(after.client.conversation(CHAT).draft.get().text, 'half a word');
  });
});
