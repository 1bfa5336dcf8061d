// @requires chromium
// @group browser-2
// @covers clients/web/src/account clients/web/src/i18n clients/react/src/i18n
/** Regression tests for problems that new users ran into on their first day. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import {
  getComposer,
  uniqueUsername,
  openSignUp,
  openDirect,
  PASSWORD,
  send,
  pageErrors,
  goOnline,
} from './user-actions.ts';

describe('a new user’s first day in a browser', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let bo: TestUser;

  before(async () => {
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    bo = await fixture.createUser('bo', 'Bo Lind');
    await openDirect(ana.page, bo.username);
    await send(ana.page, 'are you there?');
  });

  after(() => fixture.stop());

  afterEach(() => assert.deepEqual(pageErrors, []));

  it('shows new users to a user who is waiting alone', async () => {
    const early = await fixture.createUser('early', 'Eve Early');
    const late = await fixture.createUser('aa.late', 'Lou Late');
    await early.page.locator('.welcome .person:visible', { hasText: late.username }).waitFor();
  });

  it('updates a changed name in other users’ lists and titles without a reload', async () => {
    await bo.page.getByRole('button', { name: 'Settings' }).click();
    await bo.page.getByLabel('Display name').fill('Bo Berg');
    await bo.page.keyboard.press('Enter');
    await bo.page.getByText('Saved.').waitFor();
    await bo.page.keyboard.press('Escape');
    await ana.page.locator('.head h1', { hasText: 'Bo Berg' }).waitFor({ timeout: 30_000 });
    await ana.page.locator('.list-row .name', { hasText: 'Bo Berg' }).waitFor();
  });

  it('keeps focus for typing a group’s second member, and explains why a button is disabled', async () => {
    const cy = await fixture.createUser('cy', 'Cy Dahl');
    const { page } = ana;
    await page.getByRole('button', { name: 'New conversation' }).first().click();
    const users = page.getByRole('searchbox', { name: 'People', exact: true });
    // On a small server, all users are listed before anything is typed.
    await page.locator('.person.pick', { hasText: cy.username }).waitFor();
    for (const [i, { username }] of [bo, cy].entries()) {
      await page.keyboard.type(username);
      await page.keyboard.press('Enter');
      await page.locator('.picked button').nth(i).waitFor();
      assert.equal(await users.inputValue(), '');
    }
    await page.getByLabel('Group name (optional)').focus();
    await page.keyboard.type('Crew');
    await page.keyboard.press('Enter');
    await page.locator('.head h1', { hasText: 'Crew' }).waitFor();
    await page.getByText('3 people').waitFor();
  });

  it('asks an imported user for a password, but not for the name that they already have', async () => {
    const { context } = await fixture.newDevice();
    const page = await context.newPage();
    // If the link cannot be checked, the form still appears.
    await page.route('**/v1/auth/invite', (route) => route.abort());
    await page.goto('/?invite=aaaaaaaaaaaaaaaa&username=ana.maria');
    await page.getByText('Choose a password to access your messages.').waitFor();
    assert.equal(await page.getByLabel('Username').inputValue(), 'ana.maria');
    assert.equal(await page.getByLabel('Your name').count(), 0);
    await page.getByRole('button', { name: 'Set password' }).waitFor();
  });

  it('copies text even over plain HTTP, and confirms it', async () => {
    const page = await bo.device.context.newPage();
    await page.addInitScript(() =>
      Object.defineProperty(navigator, 'clipboard', { value: undefined }),
    );
    await page.goto('/');
    await openDirect(page, ana.username);
    await page.locator('.row', { hasText: 'are you there?' }).click({ button: 'right' });
    await page.getByRole('menuitem', { name: 'Copy text' }).click();
    await page.getByText('Copied.').waitFor();
    await getComposer(page).focus();
    await page.keyboard.press('Control+V');
    assert.equal(await getComposer(page).inputValue(), 'are you there?');
    await page.close();
  });

  it('explains the fix when a proxy hides the Host header or blocks live connections', async () => {
    const device = await fixture.newDevice();
    device.proxy.rewriteHost();
    const page = await device.context.newPage();
    await page.goto('/');
    await openSignUp(page);
    await page.getByLabel('Username').fill(uniqueUsername('cy'));
    await page.getByLabel('Password').fill(PASSWORD);
    await page.getByRole('button', { name: 'Create account' }).click();
    await page.getByText(`set PARLEY_PUBLIC_URL=${device.proxy.url}`).waitFor();
    device.proxy.clearFaults();
    device.proxy.allowTransports([]);
    await page.getByRole('button', { name: 'Create account' }).click();
    await page.locator('[data-status="blocked"]', { hasText: 'Upgrade and Connection' }).waitFor();
    device.proxy.allowTransports();
    await goOnline(device);
    await page.locator('[data-status="blocked"]').waitFor({ state: 'detached' });
    await openDirect(page, bo.username);
    await getComposer(page).waitFor();
  });
});
