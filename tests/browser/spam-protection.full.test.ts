// @requires chromium
// @covers clients/react/src/text/limit-text clients/sdk/src/internal/permissions/use-restrictions
/** Tests how the web client explains the spam limits and hides restricted controls. */
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { SpamFixture, SpamUser } from '../system/admin/spam-fixture.ts';
import { logIn } from './api.ts';
import { openBrowser } from './browser.ts';
import {
  getComposer,
  LIGHT_DEVICE,
  openDevice,
  openDirect,
  openFromList,
  send,
  signUp,
} from './user-actions.ts';

const CONTACTS = /mention 25 new people per day. Try again after/;

describe('spam protection in a browser', () => {
  const fixture = new SpamFixture();
  let browser: Browser;
  let page: Page;
  const click = (name: string | RegExp): Promise<void> =>
    page.getByRole('button', { name }).last().click();
  const getName = (i: number): string => fixture.people[i]?.name ?? '';

  before(async () => {
    await fixture.start(26);
    await fixture.parley('settings', 'set', 'channelCreators=established');
    const { url } = fixture.server;
    browser = await openBrowser();
    page = await signUp(await openDevice(browser, () => url, LIGHT_DEVICE), 'ana');
    await page.setViewportSize({ width: 1280, height: 800 });
    const ana = new SpamUser(url, 'ana');
    ana.token = (await logIn(url, 'ana')).token;
    await ana.create(fixture.listIds(0, 25), { name: 'Crew' });
    await ana.call('Channels.Join', { conversationId: fixture.general });
  });
  after(async () => {
    await fixture.server.remove();
    await browser.close();
  });

  it('explains a rejected DM', async () => {
    await openDirect(page, getName(25));
    await send(page, 'Hello');
    await page.getByText(CONTACTS).first().waitFor();
  });

  it('suggests @channel only where it is allowed, and explains a typed one', async () => {
    const option = page.getByText('Notify all members');
    await openFromList(page, 'Crew');
    await getComposer(page).pressSequentially('@');
    await option.waitFor();
    await openFromList(page, 'general');
    await page.locator('.head', { hasText: 'general' }).waitFor();
    await getComposer(page).pressSequentially('@');
    await page
      .locator('.mentions .person', { hasText: /u[0-9a-f]{8}/ })
      .first()
      .waitFor();
    await option.waitFor({ state: 'hidden' });
    await send(page, '@channel Hello');
    await page.getByText('can’t notify everyone here').first().waitFor();
  });

  it('explains a rejected group, which the user can discard', async () => {
    await click(/^New conversation/);
    const dialog = page.getByRole('dialog');
    await dialog.locator('input').first().fill(getName(25));
    await dialog.getByText(getName(25)).first().click();
    await dialog.getByLabel('Group name').fill('Offers');
    await page.keyboard.press('Enter');
    await page.getByText(CONTACTS).first().waitFor();
    await click(/details/i);
    await click('Leave group');
    await click(/^Leave$/);
    await page.locator('.list-box').getByText('Offers').waitFor({ state: 'hidden' });
  });

  it('does not offer to create a channel', async () => {
    await page.locator('[data-view=more]').click();
    await page.getByText('Channels', { exact: true }).first().click();
    await page.locator('.channel-list button', { hasText: 'general' }).waitFor();
    await page.getByRole('button', { name: 'New channel' }).waitFor({ state: 'hidden' });
  });
});
