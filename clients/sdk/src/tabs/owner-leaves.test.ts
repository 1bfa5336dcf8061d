import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { TabsFixture } from '../../test/tabs-fixture.ts';
import { ANA, BO, textContent, getTexts } from '../../test/client-fixture.ts';
import { RELOAD_MS_MAX } from './lifecycle.ts';

describe('when the tab that owns the client closes', () => {
  it('the first tab takes over automatically after the second tab closes (S11)', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    const second = await tabs.open();
    assert.equal(first.connection.get().passive, true);
    await second.stop();
    tabs.fixture.server.postMessage(tabs.fixture.server.direct(ANA, BO), BO, 'anybody there?');
    await tabs.advance(RELOAD_MS_MAX + 1_000);
    const { phase, passive, readOnly } = first.connection.get();
    assert.deepEqual(
      { phase, passive, readOnly },
      { phase: 'live', passive: false, readOnly: false },
    );
    const timeline = first.direct(BO).timeline();
    first.direct(BO).send(textContent('yes'));
    await tabs.advance(500);
    assert.deepEqual(getTexts(timeline), ['anybody there?', 'yes']);
  });

  it('waiting tabs take over one at a time', async () => {
    const tabs = new TabsFixture();
    const [first, second, third] = [await tabs.open(), await tabs.open(), await tabs.open()];
    await third.stop();
    await tabs.advance(RELOAD_MS_MAX + 1_000);
    const waiting = [first, second].filter((tab) => tab.connection.get().passive);
    assert.equal(waiting.length, 1);
    await (waiting[0] === first ? second : first).stop();
    await tabs.advance(RELOAD_MS_MAX + 1_000);
    assert.equal(waiting[0]?.connection.get().phase, 'live');
  });

  it('a tab that only reloads gets its data back, and the other tab stays passive', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    const second = await tabs.open();
    await second.stop();
    const states: boolean[] = [];
    first.connection.subscribe(() => states.push(first.connection.get().passive));
    await tabs.advance(RELOAD_MS_MAX / 2);
    const again = await tabs.open();
    await tabs.advance(5_000);
    assert.deepEqual(states, []);
    assert.equal(again.connection.get().phase, 'live');
    await again.stop();
    await tabs.advance(RELOAD_MS_MAX + 1_000);
    assert.equal(first.connection.get().phase, 'live');
  });

  it('a stopped passive tab stops waiting, clears its timer and leaves the queue (S18)', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    const second = await tabs.open();
    await second.stop();
    await tabs.advance(RELOAD_MS_MAX / 2);
    await first.stop();
    assert.equal(tabs.hosts[0]?.timerCount, 0);
    await tabs.advance(5_000);
    assert.equal(first.connection.get().phase, 'stopped');
    assert.equal((await tabs.open()).connection.get().phase, 'live');
  });

  it('signing out in one tab clears the chats in all tabs, whichever tab owned the data', async () => {
    for (const who of ['owner', 'passive'] as const) {
      const tabs = new TabsFixture();
      await tabs.seedFromClosedTab();
      const all = [await tabs.open(), await tabs.open(), await tabs.open()];
      const out: string[] = [];
      for (const tab of all) tab.on('signedOut', ({ reason }) => out.push(reason));
      const lists = all.map((tab) => tab.conversations({ filter: 'all' }));
      assert.deepEqual(
        lists.map((list) => list.get().total),
        [2, 2, 2],
      );
      const leaving = who === 'owner' ? all[2] : all[0];
      await leaving?.signOut(true);
      await tabs.advance(3 * RELOAD_MS_MAX);
      assert.deepEqual(out, ['SESSION_REVOKED', 'SESSION_REVOKED'], who);
      await tabs.advance(100);
      assert.deepEqual(
        lists.map((list) => list.get().total),
        [0, 0, 0],
        who,
      );
      assert.equal(tabs.fixture.server.getConnections(ANA).length, 0);
    }
  });
});
