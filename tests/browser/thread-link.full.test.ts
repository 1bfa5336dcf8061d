// @requires chromium
// @group browser-2
// @covers clients/react/src/timeline/edges clients/sdk/src/internal/timeline/use-awaits-connection
/** Starts the web client from the link to a thread. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { BrowserFixture } from './browser-fixture.ts';
import { openDirect, send } from './user-actions.ts';

describe('the link to a thread', () => {
  const fixture = new BrowserFixture();
  before(() => fixture.start());
  after(() => fixture.stop());

  it('shows no error while the client connects', async () => {
    const { page } = await fixture.createUser('ana', 'Ana Ruiz');
    await openDirect(page, (await fixture.createUser('bo', 'Bo Lind')).username);
    await send(page, 'Lunch?');
    await page.locator('.row.mine:not([data-unsent])').click({ button: 'right' });
    await page.getByRole('menuitem', { name: 'Reply in thread' }).click();
    await page.waitForURL(/\/t\/\d+/);
    await page.addInitScript(() => {
      new MutationObserver(() => {
        // A client that needs five seconds to connect shows the error on purpose.
        if (document.querySelector('.edge .error') && performance.now() < 5_000)
          sessionStorage.setItem('showedError', 'true');
      }).observe(document, { childList: true, subtree: true });
    });
    await page.reload();
    await page.locator('.row', { hasText: 'Lunch?' }).nth(1).waitFor();
    await page.locator('.composer textarea').last().fill('Noon');
    await page.keyboard.press('Enter');
    await page.locator('.row:not([data-unsent])', { hasText: 'Noon' }).waitFor();
    assert.equal(await page.evaluate(() => sessionStorage.getItem('showedError')), null);
  });
});
