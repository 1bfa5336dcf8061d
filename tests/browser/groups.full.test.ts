// @requires chromium
// @group browser-1
// @covers clients/web/src/info
/** Tests group features beyond messaging: invite links, guests, member permissions and ownership. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { checkAccessibility } from './accessibility-check.ts';
import {
  areSettled,
  getComposer,
  openFromList,
  pageErrors,
  send,
  readTexts,
  waitForRows,
} from './user-actions.ts';
import { createGroup } from './walkthrough-steps.ts';

describe('groups in a browser', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let bo: TestUser;
  let link = '';

  before(async () => {
    await fixture.start();
    [ana, bo] = await Promise.all([
      fixture.createUser('ana', 'Ana Ruiz'),
      fixture.createUser('bo', 'Bo Lind'),
    ]);
    // Wide enough for the details panel to appear next to the messages.
    for (const { page } of [ana, bo]) await page.setViewportSize({ width: 1400, height: 860 });
    await createGroup(ana.page, 'Harbour crew', []);
    await send(ana.page, 'who comes?');
    await ana.page.getByRole('button', { name: 'Members and details' }).click();
  });

  after(() => fixture.stop());

  const inSheet = (page: Page, name: string): ReturnType<Page['getByRole']> =>
    page.getByRole('dialog').getByRole('button', { name });

  const flagOn = (page: Page): Promise<(string | null)[]> =>
    page.locator('.pane-who .flag').evaluate((flag) => {
      const figure = flag.querySelector('path:last-child');
      return [flag.getAttribute('style'), figure?.getAttribute('d') ?? null];
    });

  async function createLink(label: string): Promise<string> {
    await inSheet(ana.page, 'Create link').click();
    return ana.page.locator('[data-invite]', { hasText: label }).locator('.name').innerText();
  }

  it('create an invite link that requires an account by default', async () => {
    await ana.page.getByRole('button', { name: 'Invite by link' }).click();
    const path = (await createLink('Account required')).replace(/^[^/]+/, '');
    await ana.page.keyboard.press('Escape');
    const page = await (await fixture.newDevice()).context.newPage();
    await page.goto(path);
    await page.getByText('You need an account to join with this link.').waitFor();
    assert.equal(await page.getByRole('button', { name: 'Join as a guest' }).count(), 0);
  });

  it('create an invite link that admits a guest to that group only', async () => {
    await ana.page.getByRole('button', { name: 'Invite by link' }).click();
    await ana.page.getByText('read messages and files sent after they join').waitFor();
    await ana.page.getByRole('switch', { name: 'Allow guests' }).click();
    link = await createLink('Guests allowed');
    assert.match(link, /\/join\/[\w-]+$/);
    await checkAccessibility(ana.page, 'links');
    await ana.page.keyboard.press('Escape');
    const page = await (await fixture.newDevice()).context.newPage();
    await page.goto(link.replace(/^[^/]+/, ''));
    await page.getByRole('heading', { name: 'Harbour crew' }).waitFor();
    await page.getByText('You’ve been invited to join a group with 1 member.').waitFor();
    assert.deepEqual(await flagOn(page), await flagOn(ana.page), 'one flag at both places');
    await checkAccessibility(page, 'page of a link');
    await page.getByRole('button', { name: 'Join as a guest' }).click();
    await page.getByLabel('Your name').fill('Gus Guest');
    await page.keyboard.press('Enter');
    await getComposer(page).waitFor();
    await send(page, 'a guest says hello');
    await waitForRows(ana.page, (rows) => rows.at(-1)?.text === 'a guest says hello');
    await ana.page.locator('.role', { hasText: 'guest' }).waitFor();
    assert.equal(await page.getByRole('button', { name: 'New conversation' }).count(), 0);
  });

  it('let a user with an account join after previewing the group', async () => {
    await bo.page.goto(link.replace(/^[^/]+/, ''));
    await bo.page.getByRole('dialog').getByText('Harbour crew').waitFor();
    await inSheet(bo.page, 'Join').click();
    await bo.page.locator('.head h1', { hasText: 'Harbour crew' }).waitFor();
    await ana.page.locator('[data-member]', { hasText: 'Bo Lind' }).waitFor();
    await bo.page.goto(link.replace(/^[^/]+/, ''));
    await bo.page.locator('.head h1', { hasText: 'Harbour crew' }).waitFor();
    assert.equal(await bo.page.getByRole('dialog').count(), 0, 'who is in is not asked again');
  });

  it('show a mention in the list while the user is viewing another chat', async () => {
    await getComposer(bo.page).press('Escape');
    await getComposer(ana.page).click();
    await ana.page.keyboard.type('Ahoy @Bo');
    await ana.page.getByRole('option', { name: /Bo Lind/ }).waitFor();
    await ana.page.keyboard.press('Enter');
    await ana.page.keyboard.press('Enter');
    const called = bo.page.locator('.list-row .called');
    await called.waitFor();
    await openFromList(bo.page, 'Harbour crew');
    await called.waitFor({ state: 'detached' });
  });

  it('make messages disappear while a timer is set, and show that to everyone', async () => {
    const choice = ana.page.getByLabel('Disappearing messages', { exact: true });
    await choice.selectOption({ label: '1 hour' });
    await ana.page.getByPlaceholder('Disappearing message').waitFor();
    await send(ana.page, 'gone soon');
    const soon = bo.page.locator('.row', { hasText: 'gone soon' });
    await soon.locator('.vanishes').waitFor();
    await choice.selectOption({ label: 'Off' });
    await ana.page.getByPlaceholder('Disappearing message').waitFor({ state: 'detached' });
    await send(ana.page, 'here for good');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === 'here for good');
    assert.equal(await bo.page.locator('.vanishes').count(), 1);
  });

  it('set the description and posting permissions in one place, for all members', async () => {
    await ana.page.getByRole('button', { name: 'Group settings' }).click();
    await ana.page.getByLabel('Description').fill('Whoever sails on Friday');
    await inSheet(ana.page, 'Save').click();
    await ana.page.getByText('Saved.').waitFor();
    await checkAccessibility(ana.page, 'group settings');
    const writers = ana.page.getByRole('group', { name: 'Who can send messages' });
    await writers.getByRole('radio', { name: 'Admins' }).check({ force: true });
    await bo.page.getByText('Only admins can send messages.').waitFor();
    await writers.getByRole('radio', { name: 'Everyone' }).check({ force: true });
    await getComposer(bo.page).waitFor();
    await ana.page.keyboard.press('Escape');
    await bo.page.getByRole('button', { name: 'Members and details' }).click();
    await bo.page.getByText('Whoever sails on Friday').waitFor();
  });

  it('keep a message for the others when a user deletes it for themselves', async () => {
    await send(ana.page, 'only I forget this');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === 'only I forget this');
    await waitForRows(ana.page, (rows) => areSettled(rows));
    await ana.page.locator('.row.mine').last().click({ button: 'right' });
    await ana.page.getByRole('menuitem', { name: 'Delete' }).click();
    await checkAccessibility(ana.page, 'deleting');
    await inSheet(ana.page, 'Delete for me').click();
    await waitForRows(ana.page, (rows) => rows.every(({ text }) => text !== 'only I forget this'));
    assert.ok((await readTexts(bo.page)).includes('only I forget this'));
  });

  it('transfer ownership after a confirmation, after which the former owner can leave', async () => {
    await ana.page.getByRole('button', { name: /^Actions for Bo Lind/ }).click();
    await ana.page.getByRole('menuitem', { name: 'Transfer ownership' }).click();
    await inSheet(ana.page, 'Transfer ownership').click();
    await bo.page.locator('[data-member]', { hasText: 'Bo Lind' }).locator('.role').waitFor();
    await ana.page.getByRole('button', { name: 'Leave group' }).click();
    await ana.page.getByRole('button', { name: 'Leave', exact: true }).click();
    await ana.page.getByText('You are no longer in this conversation.').waitFor();
    await openFromList(bo.page, 'Harbour crew');
    assert.deepEqual(pageErrors, []);
  });
});
