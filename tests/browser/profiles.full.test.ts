// @requires chromium
// @group browser-2
// @covers clients/web/src/people clients/web/src/notifications/quiet-hours services/accounts/identity/profile
/** Profile cards, statuses and quiet hours by weekday. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, type Caller, logIn, sendMessage } from './api.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { chooseWorkspaceLayout } from './layout.ts';
import { getComposer, openFromList, pageErrors, signUp, uniqueUsername } from './user-actions.ts';

const DESKTOP = { width: 1280, height: 800 };
const PHONE = { width: 390, height: 844 };
const MARKUP = '<img src=x> & more';

async function read({ url, token }: Caller, path: string): Promise<Record<string, unknown>> {
  return (await call(`GET ${url}${path}`, undefined, token)) as Record<string, unknown>;
}

describe('profile cards and statuses', () => {
  const fixture = new BrowserFixture();
  let ana: Page;
  let bo: Page;
  let boApi: Caller;
  const getCard = (page: Page) => page.getByRole('dialog', { name: 'Bo Lind' });
  const getMember = (page: Page) => page.locator(`[data-member="${boApi.userId}"] .who`);
  const getAuthor = (page: Page) =>
    page.locator('[data-sequence]').getByRole('button', { name: 'Bo Lind' }).last();
  const updateBo = (change: object) => call(`PATCH ${boApi.url}/v1/users/me`, change, boApi.token);

  before(async () => {
    await fixture.start();
    const { url } = fixture.server;
    const boName = uniqueUsername('bo');
    const first = await fixture.createUser('ana', 'Ana Ruiz');
    ana = first.page;
    bo = await signUp(await fixture.newDevice({ timezoneId: 'Asia/Tokyo' }), boName, 'Bo Lind');
    boApi = await logIn(url, boName);
    const { userId } = await logIn(url, first.username);
    const group = { name: 'Crew', members: [userId] };
    const created = await call(`POST ${url}/v1/conversations`, group, boApi.token);
    const { conversationId } = created as { conversationId: string };
    await sendMessage(boApi, conversationId, { text: { body: 'Anchors aweigh' } });
    for (const page of [ana, bo]) {
      await page.setViewportSize(DESKTOP);
      await openFromList(page, 'Crew');
      await page.getByRole('button', { name: 'Members and details' }).click();
    }
  });

  after(async () => {
    await fixture.stop();
    assert.deepEqual(pageErrors, []);
  });

  it('your own card edits your title and status', async () => {
    await getMember(bo).click();
    await bo.getByRole('button', { name: 'Edit profile' }).click();
    await bo.getByLabel('Title').fill('Head of navigation');
    await bo.keyboard.press('Enter');
    await bo.getByText('Saved.').waitFor();
    await checkAccessibility(bo, 'profile editor');
    await bo.keyboard.press('Escape');

    await getMember(bo).click();
    await bo.getByRole('button', { name: 'Set status' }).click();
    await bo.getByRole('button', { name: 'In a meeting' }).click();
    assert.equal(await bo.getByLabel('Clear after').inputValue(), 'hour');
    await bo.getByRole('button', { name: 'Status emoji' }).click();
    await bo.getByRole('searchbox').last().fill('palm tree');
    await bo.getByRole('gridcell').first().waitFor();
    await bo.keyboard.press('Escape');
    await bo.getByRole('button', { name: 'Status emoji' }).click();
    await bo.locator('.emoji-picker input').fill('palm');
    await bo.getByRole('gridcell').filter({ hasText: '🌴' }).click();
    await bo.getByLabel('Clear after').selectOption('custom');
    await bo.getByLabel('Date and time', { exact: true }).fill('2020-01-01T10:00');
    await bo.getByRole('button', { name: 'Save' }).click();
    await bo.getByText('Choose a time within the next year.').waitFor();
    await bo.getByLabel('Clear after').selectOption('fourHours');
    await bo.getByText('Choose a time within the next year.').waitFor({ state: 'detached' });
    await checkAccessibility(bo, 'status editor');
    await bo.getByLabel('Status text').press('Enter');
    await getMember(bo).getByRole('img', { name: 'In a meeting' }).getByText('🌴').waitFor();
  });

  it('others see the status without a reload, and open the card in place by keyboard', async () => {
    const status = { name: 'In a meeting' };
    await getMember(ana).getByRole('img', status).waitFor();
    await ana.locator('[data-sequence]').getByRole('img', status).waitFor();
    await getComposer(ana).pressSequentially('@Bo');
    await ana.getByRole('option').getByRole('img', status).waitFor();
    await getComposer(ana).fill('');

    const url = ana.url();
    await getMember(ana).focus();
    await ana.keyboard.press('Enter');
    for (const text of ['Head of navigation', 'In a meeting', /^Until /, 'online', /local time$/])
      await getCard(ana).getByText(text).waitFor();
    await getCard(ana).getByTitle('Asia/Tokyo').waitFor();
    await checkAccessibility(ana, 'profile card');
    await ana.keyboard.press('Escape');
    await getCard(ana).waitFor({ state: 'detached' });
    assert.ok(await getMember(ana).evaluate((node) => node === document.activeElement));
    assert.equal(ana.url(), url);
    await ana.getByRole('button', { name: 'Close details' }).click();
  });

  it('the card opens a DM, whose header and list row show the status', async () => {
    await getAuthor(ana).click();
    await getCard(ana).getByRole('button', { name: 'Message' }).click();
    await ana.locator('main header').getByRole('img', { name: 'In a meeting' }).waitFor();
    await getComposer(ana).fill('Ahoy');
    await getComposer(ana).press('Enter');
    const inList = ana.locator('[data-conversation]').getByRole('img', { name: 'In a meeting' });
    await inList.waitFor();
    await chooseWorkspaceLayout(ana);
    await inList.waitFor();
    await ana.locator('[data-conversation]', { hasText: 'Crew' }).click();
  });

  it('a hidden time zone leaves the card, and a status stays text', async () => {
    await getAuthor(ana).click();
    await checkAccessibility(ana, 'profile card in the workspace');
    await ana.setViewportSize(PHONE);
    await checkAccessibility(ana, 'profile card in the workspace');
    await ana.setViewportSize(DESKTOP);
    await bo.getByRole('button', { name: 'Settings', exact: true }).click();
    await bo.getByRole('button', { name: 'Privacy' }).click();
    await bo.getByRole('switch', { name: 'Show my local time' }).click();
    await updateBo({ statusText: MARKUP, statusEmoji: ':tada:' });
    await getCard(ana).getByText('local time').waitFor({ state: 'detached' });
    await getCard(ana).getByText(MARKUP).waitFor();
    await getCard(ana).getByText('🎉').waitFor();
    assert.equal(await getCard(ana).locator('img').count(), 0);
    await ana.keyboard.press('Escape');
    await bo.keyboard.press('Escape');
  });

  it('quiet hours can differ by weekday', async () => {
    // At phone size, the details would cover the settings.
    await bo.getByRole('button', { name: 'Close details' }).click();
    await bo.getByRole('button', { name: 'Settings', exact: true }).click();
    await bo.getByRole('button', { name: 'Notifications' }).click();
    await bo.getByRole('switch', { name: 'Quiet hours' }).click();
    await bo.getByRole('switch', { name: 'Different hours for each day' }).click();
    await bo.getByLabel('Monday', { exact: true }).selectOption('off');
    await bo.getByLabel('Friday: Start').fill('07:00');
    await bo.getByText('Enter two different times.').waitFor();
    await bo.getByLabel('Friday: Start').fill('17:00');
    for (const day of ['Saturday', 'Sunday'])
      await bo.getByLabel(day, { exact: true }).selectOption('allDay');
    const expected = JSON.stringify([
      ...[2, 3, 4].map((weekday) => ({ weekday, from: '22:00', to: '07:00' })),
      { weekday: 5, from: '17:00', to: '07:00' },
      ...[6, 7].map((weekday) => ({ weekday, from: '00:00', to: '24:00' })),
    ]);
    await waitFor(async () => {
      const { quietDays } = await read(boApi, '/v1/notification-settings');
      return JSON.stringify(quietDays) === expected;
    }, 'the saved weekdays');
    for (const size of [DESKTOP, PHONE]) {
      await bo.setViewportSize(size);
      await bo.getByLabel('Sunday', { exact: true }).scrollIntoViewIfNeeded();
      await checkAccessibility(bo, 'quiet hours by weekday');
    }
  });

  it('a status disappears from an open page when it expires, even offline', async () => {
    const expiryMs = Date.now() + 3_600_000;
    await updateBo({ statusText: 'Lunch', statusEmoji: '🍜', statusExpireTimeMs: expiryMs });
    const emoji = ana.getByRole('img', { name: 'Lunch' }).first();
    await emoji.waitFor();
    await ana.context().setOffline(true);
    await ana.clock.setFixedTime(expiryMs);
    await emoji.waitFor({ state: 'detached' });
  });
});
