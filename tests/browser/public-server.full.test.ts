// @requires chromium
// @covers clients/web/src/admin/signups clients/web/src/admin/remove-spammer clients/web/src/account/sign-in
/** An admin turns on approval, admits an applicant, and then removes that user as a spammer. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, logIn } from './api.ts';
import { openBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';
import { LIGHT_DEVICE, openDevice, pageErrors, PASSWORD, signIn } from './user-actions.ts';

describe('running a public server from the console', function () {
  // Stop at the first failure, because each test depends on the previous one.
  this.bail(true);
  const server = new RunningServer({ PARLEY_SPAM_PROTECTION: 'off' });
  let browser: Browser;
  let admin: Page;

  before(async () => {
    await server.start();
    await waitFor(() => server.log.includes('/setup#'), 'a setup link');
    const code = /\/setup#([\w-]+)/.exec(server.log)?.[1];
    await call(`POST ${server.url}/v1/setup`, {
      code,
      username: 'ana',
      password: PASSWORD,
      name: 'Acme',
      signup: 'open',
    });
    browser = await openBrowser();
    admin = await signIn(await openDevice(browser, () => server.url, LIGHT_DEVICE), 'ana');
  });
  afterEach(() => assert.deepEqual(pageErrors, []));
  after(() => Promise.all([browser.close(), server.stop()]));

  const click = (page: Page, name: string): Promise<void> =>
    page.getByRole('button', { name, exact: true }).click();

  async function checkScreen(page: Page, screen: string): Promise<void> {
    for (const width of [390, 1280]) {
      await page.setViewportSize({ width, height: 844 });
      await checkAccessibility(page, screen);
    }
  }

  it('recommends spam protection, and offers the sign-up check', async () => {
    await admin.goto('/#/admin');
    await admin.getByRole('link', { name: 'Spam protection is off' }).click();
    await admin.getByRole('switch', { name: 'Spam protection' }).click();
    await admin.getByRole('switch', { name: 'Spam protection', checked: true }).waitFor();
    await admin.goto('/#/admin/settings?search=sign');
    const row = admin.getByRole('listitem').filter({ hasText: 'PARLEY_SIGNUP_CHECK' });
    await row.getByRole('combobox').selectOption({ label: 'Admin approval' });
    await Promise.all([
      admin.waitForResponse(/SetSettings/),
      row.getByRole('button', { name: 'Save' }).click(),
    ]);
  });

  it('shows an applicant the state of the request until an admin decides', async () => {
    const device = await openDevice(browser, () => server.url, LIGHT_DEVICE);
    const page = await device.context.newPage();
    await page.goto('/?signup');
    await page.getByText('An admin approves each new account.').waitFor();
    await page.getByLabel('Your name').fill('Max Power');
    await page.getByLabel('Username').fill('max');
    await page.getByLabel('Password').fill(PASSWORD);
    await checkScreen(page, 'sign-up with approval');
    await page.keyboard.press('Enter');
    await page.getByRole('heading', { name: 'Waiting for approval' }).waitFor();
    await checkScreen(page, 'waiting for approval');
    for (const username of ['bot1', 'bot2'])
      await assert.rejects(
        call(`POST ${server.url}/v1/auth/signup`, { username, password: PASSWORD }),
        /waiting for approval/,
      );

    await admin.goto('/#/admin');
    await admin.getByRole('link', { name: 'Waiting for approval' }).click();
    await admin.getByText('Max Power').waitFor();
    await checkScreen(admin, 'approval queue');
    await click(admin, 'Approve: max');
    await click(admin, 'Reject these 2');
    await click(admin, 'Reject these 2');
    await admin.getByText('No one is waiting.').waitFor();

    await page.getByRole('button').click();
    await page.getByLabel('Username').fill('bot1');
    await page.getByLabel('Password').fill(PASSWORD);
    await click(page, 'Sign in');
    await page.getByText('An admin declined your sign-up.').waitFor();
    await signIn(device, 'max', page);
    await page.close();
  });

  it('removes a reported spammer after a preview, and the spam leaves the chat list', async () => {
    const [ana, max] = [await logIn(server.url, 'ana'), await logIn(server.url, 'max')];
    for (const name of ['free-coins', 'cheap-pills'])
      await call(
        `POST ${server.url}/v1/conversations`,
        { name, channel: true, members: [ana.userId] },
        max.token,
      );
    await call(
      `POST ${server.url}/v1/reports`,
      { userId: max.userId, text: 'Adds everyone to ads' },
      ana.token,
    );
    await admin.goto('/#/');
    const listed = admin.getByText(/free-coins|cheap-pills/).first();
    await listed.waitFor();
    await admin.goto('/#/admin/reports');
    await admin.getByText('Adds everyone to ads').click();
    await click(admin, 'Remove as spammer');
    await admin.getByRole('link', { name: '#free-coins' }).waitFor();
    await checkScreen(admin, 'spammer preview');
    await click(admin, 'Remove as spammer');
    await admin.getByText('The account was removed').waitFor();
    await admin.goto('/#/');
    await listed.waitFor({ state: 'detached' });
    await checkScreen(admin, 'after spammer removal');
  });
});
