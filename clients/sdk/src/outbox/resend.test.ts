import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ServerFrame } from '../protocol/contract.ts';
import { ClientError } from '../protocol/errors.ts';
import { under } from '../storage/store-port.ts';
import { ANA, BO, textContent, getTexts, ClientFixture } from '../../test/client-fixture.ts';

describe('resending', () => {
  it('transmits nothing before its number is stored (S4, S5)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const stored: number[] = [];
    fixture.server.onRequest = (frame) => {
      if (frame.send !== undefined) stored.push(frame.send.clientSeq);
      return undefined;
    };
    const checked: Promise<void>[] = [];
    const server = fixture.server;
    server.onRequest = (frame) => {
      if (frame.send === undefined) return undefined;
      const { clientSeq, clientMessageId } = frame.send;
      checked.push(
        ana.store.readOwn('outbox', under()).then((pairs) => {
          const held = pairs
            .map((pair) => pair.value as { key: string; number?: { clientSeq: number } })
            .find((entry) => entry.key === clientMessageId);
          // The entry is either already settled or stored with this exact sequence number.
          if (held !== undefined) assert.equal(held.number?.clientSeq, clientSeq);
        }),
      );
      return undefined;
    };
    for (let i = 0; i < 10; i++) ana.client.direct(BO).send(textContent(`m${i}`));
    await fixture.advance(500);
    await Promise.all(checked);
    assert.equal(checked.length, 10);
  });

  it('resends the same number after lost commits, producing one row each, in order (S5, case 6, web case 4)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.onFrame = (frame) => (frame.commit === undefined ? [frame] : []);
    const timeline = ana.client.direct(BO).timeline();
    const refs = Array.from({ length: 20 }, (_, i) =>
      ana.client.direct(BO).send(textContent(`m${i}`)),
    );
    await fixture.advance(20);
    fixture.server.onFrame = (frame: ServerFrame) => [frame];
    fixture.server.cut();
    await fixture.advance(3_000);
    assert.equal(fixture.server.direct(ANA, BO).head, 20);
    assert.deepEqual(
      getTexts(timeline),
      Array.from({ length: 20 }, (_, i) => `m${i}`),
    );
    for (const ref of refs) assert.equal(ref.state.get().is, 'SENT');
  });

  it('resends the rest of a pipeline in order when its first send is rejected (case 10)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const timeline = ana.client.direct(BO).timeline();
    let rejections = 1;
    fixture.server.onRequest = (frame) =>
      frame.send?.body.message?.text?.body === 'bad' && rejections-- > 0
        ? { error: { reason: 'BLOCKED' } }
        : undefined;
    const bad = ana.client.direct(BO).send(textContent('bad'));
    for (const text of ['x', 'y', 'z']) ana.client.direct(BO).send(textContent(text));
    await fixture.advance(500);
    assert.deepEqual(fixture.server.direct(ANA, BO).texts, ['x', 'y', 'z']);
    const state = bad.state.get();
    assert.deepEqual(state, { is: 'FAILED', reason: 'BLOCKED', retryable: true });
    await assert.rejects(bad.accepted, (e) => e instanceof ClientError && e.reason === 'BLOCKED');
    bad.retry();
    await fixture.advance(500);
    assert.equal(bad.state.get().is, 'SENT');
    assert.deepEqual(getTexts(timeline), ['x', 'y', 'z', 'bad']);
    assert.equal((await bad.accepted).sequence, 4);
    // S6: a retry reuses the same key.
    assert.equal(fixture.server.direct(ANA, BO).rows[3]?.clientMessageId, bad.key);
  });

  it('settles a long-accepted edit by its row, because message pages do not contain it (S5)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const direct = ana.client.direct(BO);
    const first = direct.send(textContent('one'));
    await fixture.advance(300);
    // The server accepts the edit, but the client does not receive the response or the row.
    fixture.server.onFrame = (frame) =>
      frame.commit === undefined && frame.rows === undefined ? [frame] : [];
    const edit = direct.edit(first.key, textContent('one, changed'));
    await fixture.advance(300);
    const rows = (): number => fixture.server.direct(ANA, BO).rows.length;
    assert.equal(rows(), 2);
    // So many sends have been accepted since then that the edit has dropped out of the window.
    fixture.server.onRequest = (frame) =>
      frame.send?.clientMessageId === edit.key ? { error: { reason: 'TOO_OLD' } } : undefined;
    fixture.server.cut();
    await fixture.advance(10_000);
    assert.equal(rows(), 2);
    assert.equal((await edit.accepted).sequence, 2);
  });

  it('marks a message FAILED after 24 h in the queue, and a retry sends one copy (S6, web case 7)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    await ana.host.advance(100);
    const ref = ana.client.direct(BO).send(textContent('late'));
    await ana.host.advance(23 * 3600_000);
    assert.equal(ref.state.get().is, 'SENDING');
    await ana.host.advance(2 * 3600_000);
    assert.deepEqual(ref.state.get(), { is: 'FAILED', reason: 'DEADLINE', retryable: true });
    fixture.server.isUp = true;
    ana.host.emitSignal('online');
    await ana.host.advance(2_000);
    assert.equal(fixture.server.direct(ANA, BO).head, 0);
    ref.retry();
    await ana.host.advance(500);
    assert.equal(ref.state.get().is, 'SENT');
    assert.equal(fixture.server.direct(ANA, BO).head, 1);
  });

  it('marks a FAILED message as SENT if its row appears after all (S6)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.onFrame = (frame) =>
      frame.commit === undefined && frame.rows === undefined && frame.token === undefined
        ? [frame]
        : [];
    const ref = ana.client.direct(BO).send(textContent('ghost'));
    await ana.host.advance(50);
    fixture.server.isUp = false;
    fixture.server.cut();
    await ana.host.advance(25 * 3600_000);
    assert.equal(ref.state.get().is, 'FAILED');
    // A timeline that was open earlier would have fetched the row.
    const timeline = ana.client.direct(BO).timeline();
    fixture.server.onFrame = (frame) => [frame];
    fixture.server.isUp = true;
    ana.host.emitSignal('online');
    await ana.host.advance(3_000);
    assert.equal(ref.state.get().is, 'SENT');
    assert.equal((await ref.accepted).sequence, 1);
    assert.deepEqual(getTexts(timeline), ['ghost']);
  });

  it('allows cancelling until the first transmission, and fails the sends that refer to the message (S6)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    const timeline = ana.client.direct(BO).timeline();
    const first = ana.client.direct(BO).send(textContent('first'));
    const second = ana.client.direct(BO).send(textContent('second'), { after: first.key });
    await fixture.advance(100);
    assert.equal(first.cancel(), true);
    assert.equal(first.cancel(), false);
    await fixture.advance(100);
    assert.deepEqual(second.state.get(), { is: 'FAILED', reason: 'CANCELED', retryable: false });
    assert.deepEqual(getTexts(timeline), ['second']);
    fixture.server.isUp = true;
    ana.host.emitSignal('online');
    await fixture.advance(2_000);
    const third = ana.client.direct(BO).send(textContent('third'));
    await fixture.advance(300);
    assert.equal(third.cancel(), false);
  });

  it('sends a message that was pending at a stop after the next start, and notifies its sender (S6)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    const kept = ana.client.direct(BO).send(textContent('kept'));
    const dropped = ana.client.direct(BO).send(textContent('dropped'));
    await fixture.advance(100);
    await ana.client.stop();
    assert.equal(dropped.cancel(), false);
    await ana.client.start();
    assert.equal(dropped.cancel(), true);
    fixture.server.isUp = true;
    await fixture.advance(5_000);
    assert.equal((await kept.accepted).sequence, 1);
    assert.equal(kept.state.get().is, 'SENT');
    await assert.rejects(
      dropped.accepted,
      (e) => e instanceof ClientError && e.reason === 'CANCELED',
    );
  });

  it('throws from `send` after a stop, because the message could overwrite a pending one', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    fixture.server.isUp = false;
    fixture.server.cut();
    const waiting = chat.send(textContent('waits'));
    await fixture.advance(300);
    chat.draft.set({ text: 'too late' });
    await ana.client.stop();
    assert.throws(() => chat.send(textContent('too late')), { reason: 'TOKEN_INVALID' });
    assert.equal(chat.draft.get().text, 'too late');
    const starting = ana.client.start();
    assert.throws(() => chat.send(textContent('too early')), { reason: 'TOKEN_INVALID' });
    await starting;
    chat.send(textContent('in time'));
    fixture.server.isUp = true;
    await fixture.advance(5_000);
    await waiting.accepted;
    assert.deepEqual(fixture.server.direct(ANA, BO).texts, ['waits', 'in time']);
  });

  it('lets the sender retry a message after a restart if it failed before the stop (S6)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.onRequest = (frame) =>
      frame.send === undefined ? undefined : { error: { reason: 'BLOCKED' } };
    const ref = ana.client.direct(BO).send(textContent('again'));
    await fixture.advance(300);
    await ana.client.stop();
    await ana.client.start();
    await fixture.advance(500);
    await assert.rejects(ref.accepted, (e) => e instanceof ClientError && e.reason === 'BLOCKED');
    fixture.server.onRequest = () => undefined;
    ref.retry();
    await fixture.advance(500);
    assert.equal((await ref.accepted).sequence, 1);
  });
});
