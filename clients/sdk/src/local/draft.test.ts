import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { isDraftKept } from './draft.ts';
import { hasUnsentContent } from './unsent-content.ts';
import { under } from '../storage/store-port.ts';
import { ANA, BO, CY, messages, textContent, ClientFixture } from '../../test/client-fixture.ts';
import { TabsFixture } from '../../test/tabs-fixture.ts';

describe('drafts', () => {
  it('show another tab’s changes after a takeover, with or without a subscriber', async () => {
    const tabs = new TabsFixture();
    const first = await tabs.open();
    const drafts = [first.direct(BO).draft, first.direct(CY).draft];
    drafts[0]?.subscribe(() => undefined);
    for (const draft of drafts) draft.set({ text: 'old' });
    await tabs.advance(500);
    const second = await tabs.open();
    second.direct(BO).send(textContent('old'));
    second.direct(CY).draft.set({ text: 'new' });
    await tabs.advance(500);
    await first.takeOver();
    await tabs.advance(500);
    assert.deepEqual(
      drafts.map((draft) => draft.get().text),
      ['', 'new'],
    );
  });

  it('count as unsent content until the server has the message', async () => {
    const fixture = new ClientFixture();
    const { client } = await fixture.startDevice(ANA);
    client.direct(BO).draft.set({ text: 'half' });
    assert.equal(hasUnsentContent(client), true);
    client.direct(BO).send(textContent('half'));
    assert.equal(hasUnsentContent(client), true);
    await fixture.advance(500);
    assert.equal(hasUnsentContent(client), false);
  });

  it('lose an oversized text on reload, which an application can detect in advance', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const [kept, lost] = ['x'.repeat(500_000), 'x'.repeat(600_000)];
    ana.client.direct(BO).draft.set({ text: kept });
    await fixture.advance(400);
    ana.client.direct(CY).draft.set({ text: lost });
    await fixture.advance(400);
    ana.crash();
    const again = await fixture.startDevice(ANA, { store: ana.store });
    for (const [peer, text] of [
      [BO, kept],
      [CY, lost],
    ] as const) {
      const isThere = again.client.direct(peer).draft.get().text === text;
      assert.equal(isThere, isDraftKept({ text }));
    }
    assert.deepEqual([isDraftKept({ text: kept }), isDraftKept({ text: lost })], [true, false]);
  });

  it('save the text that an edit set aside, and restore it once the edit is sent (S4)', async () => {
    const fixture = new ClientFixture();
    const ana = await fixture.startDevice(ANA);
    const chat = ana.client.direct(BO);
    const timeline = chat.timeline();
    chat.send(textContent('first'));
    await fixture.advance(300);
    const editOf = messages(timeline)[0]?.key ?? '';
    chat.draft.set({ text: 'first, corrected', editOf, aside: 'half a thought' });
    await fixture.advance(400);
    ana.crash();
    const again = await fixture.startDevice(ANA, { store: ana.store });
    const same = again.client.direct(BO);
    assert.equal(same.draft.get().aside, 'half a thought');
    same.timeline();
    await fixture.advance(300);
    same.edit(editOf, textContent('first, corrected'));
    assert.deepEqual(same.draft.get(), { text: 'half a thought' });
    // The draft is saved along with the edit, rather than 300 ms later.
    await fixture.advance(50);
    const [saved] = await again.store.readOwn('drafts', under());
    assert.deepEqual(saved?.value, { text: 'half a thought' });
  });
});
