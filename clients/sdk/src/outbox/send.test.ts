import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ClientError } from '../protocol/errors.ts';
import { memoryStore } from '../storage/memory.ts';
import { under, VALUE_BYTES_MAX } from '../storage/store-port.ts';
import {
  ANA,
  BO,
  CY,
  messages,
  textContent,
  getTexts,
  ClientFixture,
} from '../../test/client-fixture.ts';

describe('sending', () => {
  it('stores a message and its number in one transaction, and transmits only after it', async () => {
    const fixture = new ClientFixture();
    const { client, store } = await fixture.startDevice(ANA);
    const chat = client.direct(BO);
    await fixture.advance(100);
    const events: string[] = [];
    fixture.server.onRequest = ({ send }) => {
      if (send) events.push('transmitted');
    };
    const writeOwn = store.writeOwn.bind(store);
    let finishWrite = (): void => undefined;
    store.writeOwn = async (puts, fence) => {
      await new Promise<void>((resolve) => (finishWrite = resolve));
      await writeOwn(puts, fence);
      events.push(puts.map(({ table }) => table).join());
    };
    chat.draft.set({ text: 'one' });
    const ref = chat.send(textContent('one'));
    await fixture.advance(100);
    assert.deepEqual([events, ref.state.get()], [[], { is: 'SENDING', step: 'saving' }]);
    finishWrite();
    await fixture.advance(100);
    assert.deepEqual(events, ['outbox,lanes,drafts', 'transmitted']);
  });

  it('sends a message after one whose remaining draft is too large to store', async () => {
    const fixture = new ClientFixture();
    const chat = (await fixture.startDevice(ANA)).client.direct(BO);
    chat.draft.set({ text: 'one', aside: 'x'.repeat(VALUE_BYTES_MAX) });
    chat.send(textContent('one'));
    const ref = chat.send(textContent('two'));
    await fixture.advance(300);
    assert.equal(ref.state.get().is, 'SENT');
  });

  it('gives a row the same key in the echo, commit, push and page, and after a reload (S1)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const timeline = ana.client.direct(BO).timeline();
    const ref = ana.client.direct(BO).send(textContent('one'));
    const seen = new Set<string>();
    timeline.subscribe(() => {
      const rows = messages(timeline);
      assert.equal(rows.length, 1);
      seen.add(rows[0]?.key ?? '');
    });
    await fixture.advance(300);
    assert.deepEqual([...seen], [ref.key]);
    await ana.client.stop();
    const again = await fixture.startDevice(ANA, { store: ana.store });
    const reloaded = again.client.direct(BO).timeline();
    await fixture.advance(100);
    assert.deepEqual(
      messages(reloaded).map((row) => row.key),
      [ref.key],
    );
    // Ana's other device fetches the message as part of a page.
    const tablet = await fixture.startDevice(ANA);
    const paged = tablet.client.direct(BO).timeline();
    await fixture.advance(300);
    assert.deepEqual(
      messages(paged).map((row) => row.key),
      [ref.key],
    );
  });

  it('keeps pending rows last in the order they were written, and inserts other rows above them (S2)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const timeline = ana.client.direct(BO).timeline();
    fixture.server.onRequest = (frame) =>
      frame.send === undefined
        ? undefined
        : { error: { reason: 'OVERLOADED', retryAfterMs: 5_000 } };
    ana.client.direct(BO).send(textContent('mine 1'));
    ana.client.direct(BO).send(textContent('mine 2'));
    await fixture.advance(100);
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'theirs');
    await fixture.advance(200);
    assert.deepEqual(getTexts(timeline), ['theirs', 'mine 1', 'mine 2']);
    fixture.server.onRequest = () => undefined;
    await fixture.advance(7_000);
    assert.deepEqual(getTexts(timeline), ['theirs', 'mine 1', 'mine 2']);
    assert.deepEqual(
      messages(timeline).map((row) => row.sequence),
      [1, 2, 3],
    );
  });

  it('keeps a row’s key, position and state store when it is committed (S3)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const timeline = ana.client.direct(BO).timeline();
    const ref = ana.client.direct(BO).send(textContent('one'));
    const before = messages(timeline)[0];
    await fixture.advance(300);
    const after = messages(timeline)[0];
    assert.equal(before?.key, after?.key);
    assert.equal(after?.state, ref.state);
    assert.equal(before?.state, after?.state);
  });

  it('shows rows immediately while offline, and marks them SENT in order after reconnecting, with none FAILED (web case 6)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(200);
    const refs = ['a', 'b', 'c'].map((text) => ana.client.direct(BO).send(textContent(text)));
    await fixture.advance(10_000);
    assert.equal(ana.client.connection.get().phase, 'offline');
    for (const ref of refs) assert.equal(ref.state.get().is, 'SENDING');
    await ana.client.stop();
    const again = await fixture.startDevice(ANA, { store: ana.store });
    const timeline = again.client.direct(BO).timeline();
    await fixture.advance(100);
    assert.deepEqual(getTexts(timeline), ['a', 'b', 'c']);
    fixture.server.isUp = true;
    again.host.emitSignal('online');
    await fixture.advance(2_000);
    assert.deepEqual(
      messages(timeline).map((row) => [row.sequence, row.state?.get().is]),
      [
        [1, 'SENT'],
        [2, 'SENT'],
        [3, 'SENT'],
      ],
    );
  });

  it('updates the draft and outbox in one transaction, so that a crash leaves the text in exactly one (S4)', async () => {
    for (let allowed = 0; allowed < 6; allowed++) {
      const fixture = new ClientFixture();
      const inner = memoryStore();
      let left = Number.POSITIVE_INFINITY;
      const store = {
        open: () => inner.open(),
        close: () => inner.close(),
        claim: () => inner.claim(),
        wipe: (database: 'own' | 'cache') => inner.wipe(database),
        readOwn: inner.readOwn.bind(inner),
        readCache: inner.readCache.bind(inner),
        writeCache: inner.writeCache.bind(inner),
        // Simulates a crash at a given write. That write and all later ones never complete.
        writeOwn: (...args: Parameters<typeof inner.writeOwn>) => {
          left -= 1;
          return left < 0 ? new Promise<never>(() => undefined) : inner.writeOwn(...args);
        },
      };
      const ana = await fixture.startDevice(ANA, { store });
      ana.client.direct(BO).draft.set({ text: 'precious' });
      await fixture.advance(400);
      left = allowed;
      ana.client.direct(BO).send(textContent('precious'));
      await fixture.advance(400);
      ana.crash();
      const drafts = await inner.readOwn('drafts', under());
      const outbox = await inner.readOwn('outbox', under());
      const onServer = fixture.server.direct(ANA, BO).head;
      const places = drafts.length + Math.max(outbox.length, onServer);
      assert.equal(
        places,
        1,
        `after ${allowed} writes: ${drafts.length} ${outbox.length} ${onServer}`,
      );
    }
  });

  it('keeps at most 16 sends in flight per conversation (S5)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    let inFlight = 0;
    // Incoming rows can also confirm a send, so drop every frame rather than just the commits.
    fixture.server.onFrame = () => [];
    fixture.server.onRequest = (frame) => {
      if (frame.send !== undefined) inFlight += 1;
      return undefined;
    };
    for (let i = 0; i < 50; i++) ana.client.direct(CY).send(textContent(`m${i}`));
    await fixture.advance(5);
    assert.equal(inFlight, 16);
  });

  it('sends a reply and a reaction to a pending message after it, using its sequence', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    const question = chat.send(textContent('question'));
    chat.send(textContent('answer'), { replyTo: question.key });
    chat.react(question.key, '👍', true);
    await fixture.advance(100);
    assert.deepEqual(messages(timeline)[0]?.reactions, [{ emoji: '👍', count: 1, me: true }]);
    fixture.server.isUp = true;
    ana.host.emitSignal('online');
    await fixture.advance(2_000);
    const rows = messages(timeline);
    assert.equal(rows[1]?.content?.replyTo, 1);
    assert.equal(rows[1]?.quote?.text, 'question');
    assert.deepEqual(rows[0]?.reactions, [{ emoji: '👍', count: 1, me: true }]);
    assert.equal(rows[0]?.change, undefined);
    assert.equal(fixture.server.direct(ANA, BO).head, 3);
  });

  it('shows an edit immediately and keeps it, or reverts it with the reason if it is rejected', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    const ref = chat.send(textContent('tpyo'));
    await fixture.advance(300);
    chat.edit(ref.key, textContent('typo'));
    assert.deepEqual(getTexts(timeline), ['typo']);
    await fixture.advance(300);
    assert.deepEqual(getTexts(timeline), ['typo']);
    assert.equal(messages(timeline)[0]?.edited, true);
    assert.equal(messages(timeline)[0]?.change, undefined);
    fixture.server.onRequest = (frame) =>
      frame.send?.body.edit === undefined ? undefined : { error: { reason: 'EDIT_WINDOW_PASSED' } };
    const late = chat.edit(ref.key, textContent('too late'));
    assert.deepEqual(getTexts(timeline), ['too late']);
    await fixture.advance(300);
    assert.deepEqual(getTexts(timeline), ['typo']);
    assert.equal(messages(timeline)[0]?.change, late);
    const reason = 'EDIT_WINDOW_PASSED';
    assert.deepEqual(late.state.get(), { is: 'FAILED', reason, retryable: false });
  });

  it('counts automatically retried sends as waiting in the list, but not failed sends', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    const list = ana.client.conversations({ filter: 'all' });
    fixture.server.onRequest = (frame) =>
      frame.send === undefined ? undefined : { error: { reason: 'PAYLOAD_TOO_LARGE' } };
    const refused = chat.send(textContent('refused'));
    await fixture.advance(300);
    assert.equal(refused.state.get().is, 'FAILED');
    assert.equal(list.get().rows[0]?.waiting, 0);
    fixture.server.isUp = false;
    fixture.server.cut();
    chat.send(textContent('waits'));
    await fixture.advance(300);
    assert.equal(list.get().rows[0]?.waiting, 1);
  });

  it('lets a delete win over an offline edit (web case 41)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    const ref = chat.send(textContent('text'));
    await fixture.advance(300);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    const edit = chat.edit(ref.key, textContent('edited offline'));
    fixture.server.append(fixture.server.direct(ANA, BO), ANA, {
      delete: { target: { sequence: 1 } },
    });
    fixture.server.isUp = true;
    ana.host.emitSignal('online');
    await fixture.advance(2_000);
    assert.deepEqual(getTexts(timeline), ['(deleted)']);
    assert.deepEqual(edit.state.get(), {
      is: 'FAILED',
      reason: 'TARGET_DELETED',
      retryable: false,
    });
  });

  it('sends content of the maximum size and the messages after it (S5)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    const large = chat.send(textContent('"'.repeat(32_000)));
    const behind = chat.send(textContent('behind'));
    await fixture.advance(2_000);
    assert.deepEqual([large.state.get().is, behind.state.get().is], ['SENT', 'SENT']);
  });

  it('rejects oversized content locally and stores none of it', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    assert.throws(
      () => ana.client.direct(BO).send(textContent('x'.repeat(70_000))),
      (e) => e instanceof ClientError && e.reason === 'PAYLOAD_TOO_LARGE',
    );
    assert.deepEqual(await ana.store.readOwn('outbox', under()), []);
  });
});
