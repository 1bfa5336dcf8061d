// @gate
/** Tests the cache size limit (S12). The oldest data that is not on screen is evicted, and shows up as a gap in the timeline. */
// This import defines globals that change how devices store keys, so the file cannot share a process with the `sdk` group.
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { useIndexedDb } from '../../test/fake-indexeddb.ts';
import type { Timeline } from '../conversation-interface.ts';
import { indexedDbStore } from './indexeddb.ts';
import { memoryStore } from './memory.ts';
import type { StorePort } from './store-port.ts';
import {
  ANA,
  BO,
  CY,
  messages,
  type TestDevice,
  textContent,
  getTexts,
  ClientFixture,
} from '../../test/client-fixture.ts';

const ALL = { from: [], through: ['\uffff'] };
const BYTES_MAX = 200_000;

async function measureBytes(store: StorePort): Promise<number> {
  let bytes = 0;
  for (const table of ['messages', 'pages', 'conversations', 'users', 'meta'] as const)
    for (const { value } of await store.readCache(table, ALL))
      bytes += JSON.stringify(value).length;
  return bytes;
}

async function loadOlderPages(phone: TestDevice, timeline: Timeline, pages: number): Promise<void> {
  for (let i = 0; i < pages; i++)
    await Promise.all([timeline.more('older'), phone.host.advance(20)]);
}

async function setUpHistory(
  count: number,
  store: StorePort = memoryStore(),
): Promise<{ fixture: ClientFixture; ana: TestDevice }> {
  const fixture = new ClientFixture();
  const conversation = fixture.server.direct(ANA, BO);
  for (let i = 1; i <= count; i++) fixture.server.postMessage(conversation, BO, `m${i}`);
  return {
    fixture,
    ana: await fixture.startDevice(ANA, { store, cacheBytesMax: BYTES_MAX }),
  };
}

describe('the cache size limit', () => {
  useIndexedDb();

  for (const [name, make] of [
    ['memory', memoryStore],
    ['IndexedDB', () => indexedDbStore(`bound-${Math.random()}`)],
  ] as const) {
    it(`holds while 3,000 messages are read in ${name} (S12)`, async () => {
      const store = make();
      const { ana } = await setUpHistory(3_000, store);
      const timeline = ana.client.direct(BO).timeline();
      await settle(ana);
      for (let i = 0; i < 59; i++) {
        await loadOlderPages(ana, timeline, 1);
        await settle(ana);
        const bytes = await measureBytes(store);
        assert.ok(bytes <= BYTES_MAX, `${bytes} after page ${i}`);
      }
      assert.equal(messages(timeline)[0]?.sequence, 1);
      await ana.client.stop();
    });
  }

  it('turns evicted rows into a gap that refills with the same content (S12)', async () => {
    const { fixture, ana } = await setUpHistory(3_000);
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(200);
    await loadOlderPages(ana, timeline, 59);
    const before = fixture.server.calls.length;
    await Promise.all([timeline.moveTo({ sequence: 1_500 }), fixture.advance(500)]);
    assert.ok(fixture.server.calls.slice(before).includes('Messages.List'), 'asked again');
    const shown = messages(timeline);
    assert.ok(shown.length >= 50);
    for (const row of shown) assert.equal(row.content?.text?.body, `m${row.sequence}`);
    assert.ok(timeline.get().rows.every((row, i) => row.is === 'message' || i === 0));
  });

  it('shows evicted rows offline as a gap with a count instead of dropping them silently (S12)', async () => {
    const { fixture, ana } = await setUpHistory(3_000);
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(200);
    await loadOlderPages(ana, timeline, 59);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    await Promise.all([timeline.moveTo('latest'), fixture.advance(100)]);
    // Every position is either a row or covered by a hole.
    for (let i = 0; i < 12; i++) await loadOlderPages(ana, timeline, 1);
    let next: number | undefined;
    for (const row of timeline.get().rows) {
      if (row.is === 'hole') next = row.before;
      else {
        if (next !== undefined) assert.equal(row.sequence, next);
        next = (row.sequence ?? 0) + 1;
      }
    }
  });

  it('never evicts the rows that a window shows, regardless of traffic elsewhere (S12)', async () => {
    const { fixture, ana } = await setUpHistory(400);
    const open = ana.client.direct(BO).timeline({ sequence: 100 });
    await fixture.advance(300);
    const shown = messages(open).map((row) => row.sequence ?? 0);
    assert.ok(shown.includes(100));
    const other = fixture.server.direct(ANA, CY);
    for (let i = 0; i < 2_000; i++) {
      fixture.server.postMessage(other, CY, `elsewhere ${i}`);
      if (i % 50 === 0) await fixture.advance(50);
    }
    await fixture.advance(500);
    assert.ok((await measureBytes(ana.store)) <= BYTES_MAX);
    const held = await ana.store.readCache('messages', {
      from: [open.get().rows.length === 0 ? '' : ana.client.direct(BO).id, 0],
      through: [ana.client.direct(BO).id, '\uffff'],
    });
    const sequences = new Set(held.map((pair) => pair.key[1]));
    for (const sequence of shown) assert.ok(sequences.has(sequence), `${sequence} went`);
  });

  it('never evicts the outbox, drafts or markers (S12)', async () => {
    const { fixture, ana } = await setUpHistory(500);
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    await fixture.advance(300);
    fixture.server.isUp = false;
    fixture.server.cut();
    await fixture.advance(100);
    chat.markRead(500);
    for (let i = 0; i < 30; i++) chat.send(textContent(`waiting ${i} ${'x'.repeat(2_000)}`));
    chat.draft.set({ text: 'half a thought' });
    await fixture.advance(1_000);
    const own = await Promise.all(
      (['outbox', 'drafts', 'marks'] as const).map((table) => ana.store.readOwn(table, ALL)),
    );
    assert.deepEqual(
      own.map((pairs) => pairs.length),
      [30, 1, 1],
    );
    timeline.close();
    ana.crash();
    const again = await fixture.startDevice(ANA, { store: ana.store, cacheBytesMax: 2_000 });
    fixture.server.isUp = true;
    again.host.emitSignal('online');
    await fixture.advance(5_000);
    const back = again.client.direct(BO);
    assert.equal(back.draft.get().text, 'half a thought');
    const conversation = fixture.server.direct(ANA, BO);
    assert.equal(conversation.rows.filter((row) => row.senderUserId === ANA).length, 30);
    assert.equal(conversation.members.get(ANA)?.read, 500);
  });

  it('accounts for existing data after a restart and keeps evicting (S12)', async () => {
    const { fixture, ana } = await setUpHistory(700);
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(200);
    await loadOlderPages(ana, timeline, 13);
    ana.crash();
    const before = await measureBytes(ana.store);
    const again = await fixture.startDevice(ANA, { store: ana.store, cacheBytesMax: 60_000 });
    fixture.server.postMessage(fixture.server.direct(ANA, BO), BO, 'one more');
    await fixture.advance(500);
    const after = await measureBytes(ana.store);
    assert.ok(before > 100_000 && after <= 60_000 + 20_000, `${before} then ${after}`);
    const latest = again.client.direct(BO).timeline();
    await fixture.advance(200);
    assert.equal(getTexts(latest).at(-1), 'one more');
  });
});

/** Real IndexedDB needs real event loop iterations, not virtual time. */
async function settle(phone: TestDevice): Promise<void> {
  for (let i = 0; i < 20; i++) {
    await new Promise((done) => setImmediate(done));
    await phone.host.advance(5);
  }
}
