// @requires chromium
// @group browser-2
// @covers clients/web/src/info
/** Tests contacts, blocking, reports and user profiles. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, it } from 'mocha';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { checkAccessibility } from './accessibility-check.ts';
import {
  getComposer,
  openFromList,
  openDirect,
  pageErrors,
  send,
  waitForRows,
} from './user-actions.ts';

describe('profiles, blocking and reporting', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let bo: TestUser;

  before(async () => {
    await fixture.start();
    [ana, bo] = await Promise.all([
      fixture.createUser('ana', 'Ana Ruiz'),
      fixture.createUser('bo', 'Bo Lind'),
    ]);
    // Wide enough for the details panel to appear next to the messages.
    for (const { page } of [ana, bo]) await page.setViewportSize({ width: 1400, height: 860 });
    await openDirect(ana.page, bo.username);
    await send(ana.page, 'hello');
    await openFromList(bo.page, 'Ana Ruiz');
  });

  after(() => fixture.stop());

  it('shows a user’s title in their details', async () => {
    await bo.page.getByRole('button', { name: 'Settings' }).click();
    await bo.page.getByLabel('Title').fill('Navigator');
    await bo.page.keyboard.press('Enter');
    await bo.page.getByText('Saved.').waitFor();
    await bo.page.keyboard.press('Escape');
    await ana.page.getByRole('button', { name: 'Details', exact: true }).click();
    await ana.page.getByText('Navigator').waitFor();
  });

  it('saves everything that the user can read as a zip file', async () => {
    await bo.page.getByRole('button', { name: 'Settings' }).click();
    await bo.page.getByRole('button', { name: 'Privacy' }).click();
    const saved = bo.page.waitForEvent('download');
    await bo.page.getByRole('button', { name: 'Export my data' }).click();
    const zip = readFileSync(await (await saved).path());
    assert.ok(zip.includes('conversations/cnv_') && zip.includes('account.json'));
    await bo.page.keyboard.press('Escape');
  });

  it('confirms a block, applies it both ways, and offers to unblock in the composer', async () => {
    await ana.page.getByRole('button', { name: 'Block' }).click();
    await checkAccessibility(ana.page, 'asked before a block');
    const sure = ana.page.getByRole('group', { name: 'Block Bo Lind?' });
    await sure.getByRole('button', { name: 'Block' }).click();
    await ana.page.getByText('You blocked this person.').waitFor();
    await send(bo.page, 'are you cross?');
    await bo.page.getByText('Messages between you and this person are blocked.').waitFor();
    await ana.page.locator('.composer').getByRole('button', { name: 'Unblock' }).click();
    await getComposer(ana.page).waitFor();
    await bo.page.locator('.failed').getByRole('button', { name: 'Send again' }).click();
    await waitForRows(ana.page, (rows) => rows.at(-1)?.text === 'are you cross?');
  });

  it('reports a message with a description of the problem', async () => {
    await ana.page.locator('.row.theirs').last().click({ button: 'right' });
    await ana.page.getByRole('menuitem', { name: 'Report' }).click();
    await checkAccessibility(ana.page, 'report');
    await ana.page.getByLabel('Reason for reporting').fill('He asks too much.');
    await ana.page.getByRole('dialog').getByRole('button', { name: 'Report' }).click();
    await ana.page.getByText('Report sent to your admin.').waitFor();
    assert.deepEqual(pageErrors, []);
  });
});
