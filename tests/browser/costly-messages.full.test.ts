// @requires chromium
// @group browser-1
// @covers clients/sdk/src/markup clients/react/src/markup/formatted-text
/** Counts the elements that the web client creates for the most expensive valid messages. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { logIn, sendMessage, signUpClient } from './api.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { createCostlyMessages } from './costly-messages.ts';
import { openFromList } from './user-actions.ts';

describe('expensive messages', () => {
  const fixture = new BrowserFixture();
  before(() => fixture.start());
  after(() => fixture.stop());

  it('create a bounded number of elements, and show all of their letters', async () => {
    const { url } = fixture.server;
    const { page, username } = await fixture.createUser('ana', 'Ana Ruiz');
    const bo = await signUpClient(url, 'bo', 'Bo Lind');
    await bo.client.stop();
    const sender = await logIn(url, bo.username);
    const to = `direct:${(await logIn(url, username)).userId}`;
    await sendMessage(sender, to, { text: { body: 'Hello' } });
    await openFromList(page, 'Bo Lind');
    const first = page.locator('.row', { hasText: 'Hello' });
    let sequence = Number(await first.getAttribute('data-sequence'));
    const letters = (text: string): string => text.replaceAll(/Copy|[^a-z\d]/g, '');
    for (const [shape, text] of Object.entries(createCostlyMessages())) {
      await sendMessage(sender, to, { text });
      const shown = page.locator(`.row[data-sequence="${++sequence}"] .text`);
      assert.ok(letters((await shown.textContent()) ?? '') === letters(text.body), shape);
      const count = await shown.evaluate((element) => element.querySelectorAll('*').length);
      assert.ok(count <= 2_500, `${shape}: ${count} elements`);
      const preview = (await page.locator('.list-row .preview').first().textContent()) ?? '';
      const { length } = Array.from(preview);
      assert.ok(length <= 700, `${shape}: a preview of ${length} characters`);
    }
  });
});
