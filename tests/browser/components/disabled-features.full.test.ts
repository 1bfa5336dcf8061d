// @requires chromium
// @covers clients/react/src/chat clients/react/src/composer clients/react/src/timeline clients/sdk/src/app-login/permissions
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Browser } from 'playwright-core';
import { CHAT_FEATURES } from '../../../core/rules/permissions.ts';
import { openBrowser } from '../browser.ts';
import { HostSite } from '../host-site.ts';
import { HostPage, STRICT_HOST } from './strict-host.ts';

describe("components under an application's disabled features", function () {
  this.timeout(180_000);
  const site = new HostSite();
  let browser: Browser;

  before(async () => ([browser] = await Promise.all([openBrowser(), site.start(STRICT_HOST)])));
  after(() => Promise.all([browser.close(), site.stop()]));

  it('hide the controls while the page is open', async () => {
    const disable = (conversationType: string): Promise<void> =>
      site.shop.update({
        disabledFeatures: { rules: [{ role: 'user', conversationType, features: CHAT_FEATURES }] },
      });
    await site.createGroup('order', 'order', ['ana', 'bo']);
    await site.shop.backend.call('POST conversations/order/members:upsert', {
      members: [{ user: 'ana', role: 'admin' }],
    });
    await site.shop.backend.call('POST messages', {
      conversation: 'order',
      sender: 'ana',
      text: 'Hello',
      idempotencyKey: 'hello',
    });
    await site.shop.grant('upload');
    await disable('support');
    const host = await HostPage.open(browser, site.url, {
      url: site.parley.server.url,
      user: 'ana',
    });
    const { page } = host;
    const [voice, more] = [host.button('Record a voice message'), host.button('Attach and more')];
    async function readControls(): Promise<string> {
      await more.click();
      await page.getByRole('menuitem').first().waitFor();
      let controls = await page.getByRole('menu').ariaSnapshot();
      await page.keyboard.press('Escape');
      await host.message('Hello').click({ button: 'right' });
      controls += await page.getByRole('menu').ariaSnapshot();
      await page.getByRole('menuitem', { name: 'Delete' }).click();
      controls += await page.getByRole('dialog').ariaSnapshot();
      await page.keyboard.press('Escape');
      return controls;
    }
    await voice.waitFor();
    const enabled = await readControls();
    await disable('order');
    await voice.waitFor({ state: 'hidden' });
    const disabled = await readControls();
    for (const control of [/poll/, /👍/, /thread/, /Edit/, /Pin/, /for everyone/]) {
      assert.match(enabled, control);
      assert.doesNotMatch(disabled, control);
    }
    await host.field().press('ArrowUp');
    assert.equal(await host.field().inputValue(), '');
    await site.shop.grant();
    await more.waitFor({ state: 'hidden' });
    assert.deepEqual(host.logs, []);
  });
});
