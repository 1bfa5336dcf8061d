import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { Client } from '../client-interface.ts';
import { ClientError } from '../protocol/errors.ts';
import { type StorePort, under } from '../storage/store-port.ts';
import { TabsFixture } from '../../test/tabs-fixture.ts';
import { ANA, BO, textContent, getTexts, ClientFixture } from '../../test/client-fixture.ts';

/** Wraps the store that the tabs share, so that selected calls from one tab block until the test releases them. */
function createBlockingStore(
  store: StorePort,
  waits: (method: string, ...args: unknown[]) => boolean,
): { readonly store: StorePort; goOn(): void } {
  let goOn = (): void => undefined;
  const gate = new Promise<void>((resolve) => {
    goOn = resolve;
  });
  const whenOpen = async <T>(call: readonly unknown[], act: () => Promise<T>): Promise<T> => {
    if (waits(...(call as [string, ...unknown[]]))) await gate;
    return act();
  };
  return {
    goOn,
    store: {
      open: () => store.open(),
      close: () => store.close(),
      claim: () => whenOpen(['claim'], () => store.claim()),
      wipe: (database) => store.wipe(database),
      readOwn: (table, range) => store.readOwn(table, range),
      readCache: (table, range) =>
        whenOpen(['readCache', table, range.from], () => store.readCache(table, range)),
      writeOwn: (puts, fence) =>
        whenOpen(['writeOwn', puts[0]?.key[0]], () => store.writeOwn(puts, fence)),
      writeCache: (puts, fence) => store.writeCache(puts, fence),
    },
  };
}

/** Asserts that one tab owns the data and keeps working while the other stays passive, regardless of what either tab tries to write. */
async function assertOneOwner(
  tabs: TabsFixture,
  { owner, passive }: { owner: Client; passive: Client },
): Promise<void> {
  assert.throws(
    () => passive.direct(BO).send(textContent('of the passive tab')),
    (error) => error instanceof ClientError && error.reason === 'REPLACED',
  );
  owner.direct(BO).send(textContent('of the owner'));
  await tabs.advance(5_000);
  assert.equal(owner.connection.get().phase, 'live');
  assert.equal(owner.connection.get().passive, false);
  const { phase, reason, ...state } = passive.connection.get();
  assert.deepEqual({ phase, reason }, { phase: 'stopped', reason: 'REPLACED' });
  assert.equal(state.passive, true);
  assert.equal(tabs.fixture.server.getConnections(ANA).length, 1);
  assert.equal(tabs.getSentTexts().at(-1), 'of the owner');
}

/** Returns a tab whose storage is blocked during startup, and a second tab that starts in the meantime. */
async function startRacingTabs(
  tabs: TabsFixture,
  held: ReturnType<typeof createBlockingStore>,
): Promise<readonly [ReturnType<TabsFixture['createTab']>, ReturnType<TabsFixture['createTab']>]> {
  const first = tabs.createTab({ store: held.store });
  const started = first.start();
  await tabs.advance(100);
  const second = await tabs.open();
  held.goOn();
  await started;
  await tabs.advance(2_000);
  return [first, second];
}

describe('owner', () => {
  it('an open timeline shows the messages that another tab stored before the takeover (S11)', async () => {
    const tabs = new TabsFixture();
    await tabs.seedFromClosedTab();
    const first = await tabs.open();
    const timeline = first.direct(BO).timeline('latest');
    await tabs.advance(500);
    const second = await tabs.open();
    second.direct(BO).send(textContent('meanwhile'));
    await tabs.advance(2_000);
    await first.takeOver();
    await tabs.advance(2_000);
    assert.deepEqual(getTexts(timeline), ['before', 'meanwhile']);
  });

  it('a second tab takes over, the first tab reports it, and only one connection remains (S11, web case 16)', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    const replaced: unknown[] = [];
    first.on('replaced', (x) => replaced.push(x));
    first.direct(BO).send(textContent('from the first'));
    await tabs.advance(300);
    const second = await tabs.open();
    assert.equal(second.connection.get().phase, 'live');
    const state = first.connection.get();
    assert.equal(state.passive, true);
    assert.equal(state.readOnly, true);
    assert.equal(state.phase, 'stopped');
    assert.equal(state.reason, 'REPLACED');
    assert.equal(replaced.length, 1);
    assert.equal(tabs.fixture.server.getConnections(ANA).length, 1);
    assert.throws(
      () => first.direct(BO).send(textContent('too late')),
      (error) => error instanceof ClientError && error.reason === 'REPLACED',
    );
    const timeline = second.direct(BO).timeline();
    await tabs.advance(100);
    assert.deepEqual(getTexts(timeline), ['from the first']);
  });

  it('loading ends when a page arrives after another tab has taken over', async () => {
    const fixture = new ClientFixture();
    const direct = fixture.server.direct(ANA, BO);
    for (let i = 1; i <= 200; i++) fixture.server.postMessage(direct, BO, `m${i}`);
    const ana = await fixture.startDevice(ANA);
    const timeline = ana.client.direct(BO).timeline();
    await fixture.advance(500);
    fixture.server.onRequest = (frame) => {
      if (frame.call?.method === 'Messages.List') ana.store.claim().catch(() => undefined);
      return undefined;
    };
    const more = timeline.more('older');
    await fixture.advance(1_000);
    await more;
    assert.equal(timeline.get().loading, undefined);
  });

  it('the passive tab takes over again and sees everything that happened in between', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    const timeline = first.direct(BO).timeline();
    const second = await tabs.open();
    second.direct(BO).send(textContent('from the second'));
    await tabs.advance(300);
    await first.takeOver();
    await tabs.advance(1_000);
    assert.equal(first.connection.get().phase, 'live');
    assert.equal(first.connection.get().passive, false);
    assert.equal(second.connection.get().passive, true);
    await timeline.moveTo('latest');
    assert.deepEqual(getTexts(timeline), ['from the second']);
    first.direct(BO).send(textContent('from the first'));
    await tabs.advance(300);
    assert.deepEqual(getTexts(timeline), ['from the second', 'from the first']);
    assert.equal(tabs.fixture.server.direct(ANA, BO).head, 2);
  });

  it('20 alternating sends from two tabs arrive in order, once each (web case 16)', async () => {
    const tabs = new TabsFixture();
    const both = [await tabs.open(), await tabs.open()];
    const expected: string[] = [];
    for (let i = 0; i < 20; i++) {
      const tab = both[i % 2];
      if (tab === undefined) return;
      await tab.takeOver();
      await tabs.advance(100);
      expected.push(`m${i}`);
      tab.direct(BO).send(textContent(`m${i}`));
      await tabs.advance(150);
    }
    await tabs.advance(2_000);
    assert.deepEqual(tabs.getSentTexts(), expected);
  });

  it('an in-flight write from the former owner has no effect (S11)', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    const chat = first.direct(BO);
    chat.draft.set({ text: 'typed in the first' });
    const second = await tabs.open();
    second.direct(BO).draft.set({ text: 'typed in the second' });
    await tabs.advance(1_000);
    const [draft] = await tabs.store.readOwn('drafts', under());
    assert.deepEqual(draft?.value, { text: 'typed in the second' });
  });

  it('without locks and with a different device, the fence alone makes a tab passive (S11)', async () => {
    const fixture = new ClientFixture();
    const first = await fixture.startDevice(ANA, { deviceId: 'dev_1' });
    const second = await fixture.startDevice(ANA, { deviceId: 'dev_2', store: first.store });
    first.client.direct(BO).draft.set({ text: 'from the first' });
    await fixture.advance(1_000);
    assert.equal(first.client.connection.get().passive, true);
    assert.equal(second.client.connection.get().phase, 'live');
    assert.deepEqual(await first.store.readOwn('drafts', under()), []);
  });

  it('without locks, REPLACED from the server makes a tab passive (case 23)', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open({ withLocks: false });
    await tabs.open({ withLocks: false });
    await tabs.advance(500);
    assert.equal(first.connection.get().passive, true);
    assert.equal(tabs.fixture.server.getConnections(ANA).length, 1);
    const { attempts } = tabs.fixture.server;
    await tabs.advance(60_000);
    assert.equal(tabs.fixture.server.attempts, attempts);
  });

  it('a tab that loses ownership before its first screen becomes passive and never connects (S11)', async () => {
    const tabs = new TabsFixture();
    await tabs.seedFromClosedTab();
    const held = createBlockingStore(
      tabs.store,
      (method, table) => method === 'readCache' && table === 'meta',
    );
    const first = tabs.createTab({ store: held.store });
    const started = first.start();
    await tabs.advance(100);
    const second = await tabs.open();
    const { attempts } = tabs.fixture.server;
    held.goOn();
    await started;
    await tabs.advance(2_000);
    assert.equal(tabs.fixture.server.attempts, attempts);
    await assertOneOwner(tabs, { owner: second, passive: first });
  });

  it('a tab that loses ownership while the remaining data loads shows all of it and never connects (S11)', async () => {
    const tabs = new TabsFixture();
    await tabs.seedFromClosedTab();
    const isRest = (method: string, table: unknown, from: unknown): boolean =>
      method === 'readCache' && table === 'conversations' && (from as unknown[]).length === 0;
    const held = createBlockingStore(tabs.store, isRest);
    const first = tabs.createTab({ store: held.store });
    await first.start();
    const second = await tabs.open();
    const { attempts } = tabs.fixture.server;
    held.goOn();
    await tabs.advance(2_000);
    assert.equal(tabs.fixture.server.attempts, attempts);
    assert.equal(first.conversations({ filter: 'all' }).get().total, 2);
    await assertOneOwner(tabs, { owner: second, passive: first });
  });

  it('one tab ends up with both the lock and the fence if the lock is lost before the fence arrives (S11)', async () => {
    const tabs = new TabsFixture();
    await tabs.seedFromClosedTab();
    const held = createBlockingStore(tabs.store, (method) => method === 'claim');
    const [first, second] = await startRacingTabs(tabs, held);
    await assertOneOwner(tabs, { owner: first, passive: second });
  });

  it('on a new device with two tabs, the tab that cannot write its outbox id still starts', async () => {
    const tabs = new TabsFixture();
    const held = createBlockingStore(
      tabs.store,
      (method, key) => method === 'writeOwn' && key === 'outbox',
    );
    const [first, second] = await startRacingTabs(tabs, held);
    await assertOneOwner(tabs, { owner: second, passive: first });
  });

  it('two concurrent takeOver calls are coalesced', async () => {
    const tabs = new TabsFixture();
    let claims = 0;
    const counted = createBlockingStore(tabs.store, (method) => {
      if (method === 'claim') claims += 1;
      return false;
    });
    const first = await tabs.open({ store: counted.store });
    const second = await tabs.open();
    await Promise.all([first.takeOver(), first.takeOver()]);
    assert.equal(claims, 2);
    await tabs.advance(1_000);
    await assertOneOwner(tabs, { owner: first, passive: second });
  });

  it('a client stopped during a takeover holds nothing and does not connect (S18)', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    const second = await tabs.open();
    const taking = first.takeOver();
    await first.stop();
    await taking;
    await tabs.advance(2_000);
    assert.equal(first.connection.get().phase, 'stopped');
    assert.equal(second.connection.get().phase, 'live');
    assert.equal(tabs.fixture.server.getConnections(ANA).length, 1);
  });

  it("a passive tab neither cancels nor retries the owner's sends (S6, S11)", async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    tabs.fixture.server.isUp = false;
    tabs.fixture.server.cut();
    await tabs.advance(300);
    const ref = first.direct(BO).send(textContent('regretted too late'));
    await tabs.advance(300);
    await tabs.open();
    assert.equal(ref.cancel(), false);
    ref.retry();
    const timeline = first.direct(BO).timeline();
    await tabs.advance(100);
    assert.deepEqual(getTexts(timeline), ['regretted too late']);
    tabs.fixture.server.isUp = true;
    await tabs.advance(60_000);
    assert.deepEqual(tabs.getSentTexts(), ['regretted too late']);
  });

  it('a queued send resolves for its sender after ownership moves to another tab and back (S6)', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    tabs.fixture.server.isUp = false;
    tabs.fixture.server.cut();
    await tabs.advance(300);
    const ref = first.direct(BO).send(textContent('waits'));
    await tabs.advance(300);
    await tabs.open();
    await first.takeOver();
    tabs.fixture.server.isUp = true;
    await tabs.advance(60_000);
    assert.equal((await ref.accepted).sequence, 1);
    assert.equal(ref.state.get().is, 'SENT');
  });

  it('a send that another tab completed in the meantime is reported to its sender as unknown (S6)', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    tabs.fixture.server.isUp = false;
    tabs.fixture.server.cut();
    await tabs.advance(300);
    const ref = first.direct(BO).send(textContent('sent by the second'));
    await tabs.advance(300);
    await tabs.open();
    tabs.fixture.server.isUp = true;
    await tabs.advance(60_000);
    await first.takeOver();
    await assert.rejects(
      ref.accepted,
      (error) => error instanceof ClientError && error.reason === 'COMMIT_UNKNOWN',
    );
    assert.deepEqual(ref.state.get(), { is: 'FAILED', reason: 'COMMIT_UNKNOWN', retryable: false });
    ref.retry();
    assert.equal(ref.cancel(), false);
    await tabs.advance(2_000);
    assert.deepEqual(tabs.getSentTexts(), ['sent by the second']);
  });
});
