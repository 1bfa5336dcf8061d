// @requires chromium
// @group browser-2
// @covers clients/web/src/channels clients/react/src/channels services/team/channels
/** Tests creating, finding, previewing, linking and archiving channels. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { checkAccessibility } from './accessibility-check.ts';
import { logIn, sendTexts } from './api.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { getComposer, openDirect, openFromList, pageErrors } from './user-actions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

function click(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).last().click();
}

describe('channels in a browser', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let bo: TestUser;
  let hash = '';

  before(async () => {
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    bo = await fixture.createUser('bo', 'Bo Lind');
    await ana.page.setViewportSize({ width: 1280, height: 800 });
    await bo.page.setViewportSize({ width: 390, height: 800 });
  });
  after(() => fixture.stop());

  it('creates a channel and explains a duplicate name', async () => {
    for (const { page } of [ana, bo]) {
      await click(page, 'Browse channels');
      await click(page, 'New channel');
      await page.getByLabel('Channel name').fill('#design');
      await page.getByLabel('Topic').fill('Mockups and reviews');
      await click(page, 'Create channel');
      await ana.page.locator('.head', { hasText: 'Mockups and reviews' }).waitFor();
    }
    await bo.page.getByText('already exists').waitFor();
    await checkAccessibility(bo.page, 'new channel');
    await bo.page.keyboard.press('Escape');
    await bo.page.getByLabel('Search channels').fill('mockups');
    await bo.page.locator('.channel-list button', { hasText: 'design' }).click();
    await bo.page.getByText('No recent messages.').waitFor();
    await click(bo.page, 'Back to conversations');
    hash = new URL(ana.page.url()).hash;
  });

  it('offers a channel that the user has not joined in the switcher', async () => {
    await bo.page.keyboard.press('Control+k');
    await bo.page.locator('.find input').fill('#desig');
    await bo.page.locator(`.list-box [data-found="${hash.slice('#/c/'.length)}"]`).click();
    await bo.page.getByRole('button', { name: 'Join channel' }).waitFor();
    await bo.page.evaluate(() => location.replace('#/'));
  });

  it('previews a linked message, and lands on it after joining', async () => {
    const { page } = bo;
    const texts = Array.from({ length: 120 }, (_, i) => `Draft ${i + 2}.`);
    await sendTexts(
      await logIn(fixture.server.url, ana.username),
      hash.slice('#/c/'.length),
      texts,
    );
    await page.evaluate((to) => location.assign(to), `${hash}/20`);
    await page.locator('article[aria-current="true"]', { hasText: 'Draft 20.' }).waitFor();
    await checkAccessibility(page, 'channel preview');
    await click(page, 'Join channel');
    await page.locator('[data-sequence="20"]:focus').waitFor();
  });

  it('completes a #name, and keeps its link through an edit', async () => {
    const { page } = ana;
    await click(page, 'Chats');
    await openDirect(page, bo.username);
    await getComposer(page).pressSequentially('See #des');
    await page.getByRole('option', { name: 'design' }).waitFor();
    await checkAccessibility(page, 'channel suggestions');
    await page.keyboard.press('Enter');
    assert.equal(await getComposer(page).inputValue(), 'See #design ');
    await page.keyboard.press('Enter');
    await page.locator('[data-sequence="1"] button.mention').waitFor();
    await getComposer(page).press('ArrowUp');
    await getComposer(page).fill('Please see #design today');
    await click(page, 'Save');
    await page.locator('[data-key]', { hasText: 'Please see' }).locator('button.mention').click();
    await page.locator('.head h1', { hasText: 'design' }).waitFor();
  });

  it('lets a member pin and edit the topic until an owner forbids it, and a server admin manage', async () => {
    const { page } = bo;
    await page.evaluate((to) => location.assign(to), `${hash}/20`);
    await page.locator('[data-sequence="20"]').click({ button: 'right' });
    await page.getByText('Pin for everyone').click();
    await page.locator('.head-who').click();
    await click(page, 'Edit topic');
    await page.getByLabel('Topic', { exact: true }).fill('Reviews on Friday');
    await click(page, 'Save');
    await ana.page.locator('.head', { hasText: 'Reviews on Friday' }).waitFor();
    await ana.page.locator('.head-who').click();
    await ana.page.getByRole('switch', { name: 'Members can edit the topic' }).click();
    await page.getByRole('button', { name: 'Edit topic' }).waitFor({ state: 'detached' });
    await ana.page.locator('.head-who').click();
    for (const [role, state] of [
      ['admin', 'visible'],
      ['none', 'detached'],
    ] as const) {
      await page.keyboard.press('Escape');
      await promisify(execFile)(process.execPath, [
        PARLEY,
        '--data-dir',
        fixture.server.dataDir,
        'user',
        'role',
        bo.username,
        role,
      ]);
      await page.locator('.head-who').click();
      await page.getByRole('button', { name: 'Webhooks' }).waitFor({ state });
    }
    await page.keyboard.press('Escape');
  });

  it('explains why a member cannot post, and offers to rejoin after leaving', async () => {
    const { page } = ana;
    await openFromList(page, 'design');
    await click(page, 'Channels');
    await page.locator('.head-who').click();
    await page.getByRole('switch', { name: 'Announcements only' }).click();
    await bo.page.getByText('Only admins can send messages.').waitFor();
    await checkAccessibility(page, 'channel details');
    await click(page, 'Archive for everyone');
    await click(page, 'Archive');
    await bo.page.getByText('This chat is archived.').waitFor();
    await click(page, 'Unarchive for everyone');
    await page.getByRole('article', { name: 'You unarchived this channel' }).waitFor();
    await bo.page.locator('.head-who').click();
    await click(bo.page, 'Leave channel');
    await click(bo.page, 'Leave');
    await click(bo.page, 'Join channel');
    await bo.page.getByText('Only admins can send messages.').waitFor();
  });

  it('hides a channel that became private from a non-member', async () => {
    await bo.page.reload();
    await bo.page.locator('.head-who').click();
    await click(bo.page, 'Leave channel');
    await click(bo.page, 'Leave');
    await click(ana.page, 'Change to a private group');
    await click(ana.page, 'Change');
    await ana.page.getByRole('article', { name: 'You made this a private group' }).waitFor();
    await bo.page.reload();
    await bo.page.getByText('This chat is private or does not exist.').waitFor();
    await checkAccessibility(bo.page, 'private chat');
    assert.deepEqual(pageErrors, []);
  });
});
