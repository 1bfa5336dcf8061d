import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import { ANA, BO, ClientFixture, messages, textContent } from '../../test/client-fixture.ts';
import type { LinkCard } from '../protocol/contract.ts';
import { attachLinkCard } from './attach-link-card.ts';

const CARD = { url: 'https://a.example/', title: 'A' };

describe('a late link preview', () => {
  for (const edit of ['none', 'before sending', 'accepted', 'pending'])
    it(`keeps the draft and the user’s edit: ${edit}`, async () => {
      const fixture = new ClientFixture();
      const { client } = await fixture.startDevice(ANA);
      const chat = client.direct(BO);
      const timeline = chat.timeline();
      const sent = chat.send(textContent(CARD.url));
      let respond: ((card: LinkCard) => void) | undefined;
      void attachLinkCard(
        client,
        sent,
        () =>
          new Promise((resolve) => {
            respond = resolve;
          }),
      );
      if (edit !== 'before sending') await fixture.advance(300);
      if (edit !== 'none') chat.edit(sent.key, textContent('changed'));
      if (edit !== 'pending') await fixture.advance(300);
      chat.draft.set({ text: 'next' });
      (respond ?? assert.fail())(CARD);
      await fixture.advance(1_000);
      const { content, edited, editTimeMs } = messages(timeline)[0] ?? assert.fail();
      assert.equal(chat.draft.get().text, 'next');
      if (edit === 'none')
        assert.deepEqual([content?.card, edited, editTimeMs], [CARD, false, undefined]);
      else assert.deepEqual(content, textContent('changed'));
    });
});
