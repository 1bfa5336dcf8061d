import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { collectGarbage } from '../test/collect-garbage.ts';
import { ANA, BO, messages, textContent, getTexts, ClientFixture } from '../test/client-fixture.ts';

/** Dereferencing a weak reference keeps its target alive until the current task ends. */
async function takeTheUnheld(): Promise<void> {
  await new Promise((done) => setTimeout(done, 1));
  collectGarbage();
}

describe('client', () => {
  it('keeps updating a send’s state when nothing else in the conversation is referenced (S6)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const bo = await fixture.startDevice(BO);
    const ref = ana.client.direct(BO).send(textContent('hi'));
    const seen: string[] = [];
    ref.state.subscribe(() => seen.push(ref.state.get().is));
    await takeTheUnheld();
    await fixture.advance(200);
    await takeTheUnheld();
    bo.client.direct(ANA).markRead(1);
    await fixture.advance(300);
    assert.equal(seen.at(-1), 'READ');
  });

  it('keeps updating the state of a send that was queued offline (S6)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const bo = await fixture.startDevice(BO);
    fixture.server.isUp = false;
    fixture.server.cut();
    const ref = ana.client.direct(BO).send(textContent('hi'));
    await fixture.advance(100);
    await takeTheUnheld();
    fixture.server.isUp = true;
    ana.host.emitSignal('online');
    bo.host.emitSignal('online');
    await fixture.advance(5_000);
    bo.client.direct(ANA).markRead(1);
    await fixture.advance(1_000);
    assert.equal(ref.state.get().is, 'READ');
  });

  it('keeps updating observed receipts, however many others were requested', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const bo = await fixture.startDevice(BO);
    const chat = ana.client.direct(BO);
    chat.send(textContent('hi'));
    await fixture.advance(300);
    const watched = chat.receipts(1);
    watched.subscribe(() => undefined);
    for (let sequence = 2; sequence < 100; sequence++) chat.receipts(sequence);
    bo.client.direct(ANA).markRead(1);
    await fixture.advance(300);
    assert.equal(watched.get().read, 1);
  });

  it('keeps updating a subscription when nothing else in the conversation is referenced', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    let notifications = 0;
    ana.client.direct(BO).info.subscribe(() => notifications++);
    await takeTheUnheld();
    ana.client.direct(BO).notify('none');
    assert.ok(notifications > 0);
  });

  it('keeps a referenced value attached to its conversation, even without subscribers', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const { typing } = ana.client.direct(BO);
    await takeTheUnheld();
    assert.equal(ana.client.direct(BO).typing, typing);
  });

  it('shows a sent message as a row immediately, then as SENT under the same key, then as read by the recipient', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const bo = await fixture.startDevice(BO);
    assert.equal(ana.client.connection.get().phase, 'live');
    const toBo = ana.client.direct(BO);
    const timeline = toBo.timeline();
    const ref = toBo.send(textContent('hi'));
    assert.deepEqual(getTexts(timeline), ['hi']);
    assert.equal(ref.state.get().is, 'SENDING');
    await fixture.advance(200);
    const accepted = await ref.accepted;
    assert.equal(accepted.sequence, 1);
    assert.deepEqual(getTexts(timeline), ['hi']);
    assert.equal(messages(timeline)[0]?.key, ref.key);
    assert.equal(messages(timeline)[0]?.sequence, 1);
    const list = bo.client.conversations({ filter: 'all' });
    assert.equal(list.get().rows.length, 1);
    assert.equal(list.get().rows[0]?.last?.text, 'hi');
    assert.equal(list.get().rows[0]?.unread, 1);
    assert.equal(ref.state.get().is, 'DELIVERED');
    const theirs = bo.client.direct(ANA).timeline();
    await fixture.advance(200);
    assert.deepEqual(getTexts(theirs), ['hi']);
    bo.client.direct(ANA).markRead(1);
    await fixture.advance(300);
    assert.equal(ref.state.get().is, 'READ');
    assert.equal(bo.client.unread.get().messages, 0);
    assert.equal(bo.client.conversations({ filter: 'all' }).get().rows[0]?.name, 'Ana');
    await ana.client.stop();
    await bo.client.stop();
    assert.equal(ana.host.timerCount, 0);
  });
});
