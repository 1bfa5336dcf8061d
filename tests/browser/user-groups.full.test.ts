// @requires chromium
// @group browser-1
// @covers clients/web/src/admin/user-groups clients/sdk/src/internal/people/user-groups clients/react/src/markup/user-group-
/** Tests user groups in the web client, from the admin console to a highlighted mention. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import type { Locator } from 'playwright-core';
import { checkAccessibility } from './accessibility-check.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { getComposer, openFromList, send } from './user-actions.ts';
import { createGroup } from './walkthrough-steps.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

describe('user groups in the web client', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let bo: TestUser;
  let cy: TestUser;

  before(async () => {
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    bo = await fixture.createUser('bo', 'Bo Lind');
    cy = await fixture.createUser('cy', 'Cy Marsh');
  });
  after(() => fixture.stop());

  const parley = (...args: string[]): Promise<unknown> =>
    promisify(execFile)(process.execPath, [PARLEY, '--data-dir', fixture.server.dataDir, ...args]);
  const press = (name: string): Promise<void> =>
    ana.page.getByRole('button', { name, exact: true }).click();
  const findMention = ({ page }: TestUser, hasText: string): Locator =>
    page.locator('.bubble', { hasText }).getByRole('button', { name: '@oncall' });

  it('are created and filled in the console', async () => {
    const { page } = ana;
    await parley('user', 'role', ana.username, 'admin');
    await page.goto('/#/admin/user-groups');
    await page.getByLabel('Handle').fill(bo.username);
    await press('Create user group');
    await page.getByText('already has this name').waitFor();
    await page.getByLabel('Handle').fill('@OnCall');
    await press('Create user group');
    for (const { username, name } of [bo, cy]) {
      await page.getByLabel('Add a member').fill(username);
      await press(`Add ${name}`);
      await page.getByRole('button', { name: `Remove ${name}` }).waitFor();
    }
    await press('Remove Cy Marsh');
    await page.getByLabel('Name (optional)').fill('On-call engineers');
    await press('Save changes');
    await page.getByText('On-call engineers · 1 member').waitFor();
    await checkAccessibility(page, 'a user group');
  });

  it('are suggested, highlighted only for their members, and list their members', async () => {
    const { page } = ana;
    await page.goto('/');
    await createGroup(page, 'Crew', [bo.username, cy.username]);
    await getComposer(page).pressSequentially('@onc');
    await page.getByRole('option', { name: /@oncall.*On-call engineers/ }).waitFor();
    await page.keyboard.press('Enter');
    await page.keyboard.type('disk full');
    await page.keyboard.press('Enter');
    const highlights = [];
    for (const reader of [bo, cy]) {
      await openFromList(reader.page, 'Crew');
      highlights.push(await findMention(reader, 'disk full').getAttribute('data-me'));
    }
    assert.deepEqual(highlights, ['true', 'false']);
    await findMention(ana, 'disk full').click();
    await page.getByRole('dialog', { name: '@oncall' }).getByText('Bo Lind').waitFor();
    await page.keyboard.press('Escape');
  });

  it('warn the sender about members who are not in the conversation', async () => {
    const { page } = ana;
    await parley('user-group', 'create', 'vacant');
    await parley('user-group', 'create', 'security', bo.username, cy.username);
    await page.reload();
    await createGroup(page, 'Pair', [bo.username]);
    await getComposer(page).pressSequentially('@vacant @secu');
    await page.getByRole('option', { name: /@security/ }).click();
    await page.keyboard.press('Enter');
    await page.getByText('No one in @vacant is in this conversation').waitFor();
    await page.getByText('Cy Marsh is not in this conversation').waitFor();
    assert.equal(await page.getByText('Bo Lind is not').count(), 0);
    await press('Add Cy Marsh');
    await page.getByText('Cy Marsh was added').waitFor();
    await openFromList(page, 'Crew');
  });

  it('keep their mention in an edit after the group was deleted', async () => {
    await send(ana.page, '@oncall once more');
    await findMention(bo, 'once more').waitFor();
    await parley('user-group', 'delete', 'oncall');
    await ana.page.reload();
    await findMention(ana, 'once more').waitFor();
    await getComposer(ana.page).press('ArrowUp');
    await getComposer(ana.page).fill('@oncall edited');
    await getComposer(ana.page).press('Enter');
    assert.equal(await findMention(bo, 'edited').getAttribute('data-me'), 'true');
  });
});
