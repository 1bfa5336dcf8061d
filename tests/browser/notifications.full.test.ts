// @requires chromium
// @group browser-2
// @covers clients/web/src/notifications services/team/notifications
/** Notification settings, group mentions and the Activity tab. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, logIn, signUpClient } from './api.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { getComposer, openFromList, pageErrors, send } from './user-actions.ts';

describe('notification controls in browsers', () => {
  const fixture = new BrowserFixture();
  before(() => fixture.start());
  after(() => fixture.stop());

  it('a muted group still reports mentions and keywords, also when it is encrypted', async () => {
    const ana = await fixture.createUser('ana', 'Ana Ruiz');
    const { page, username, device } = await fixture.createUser('bo', 'Bo Lind');
    const { url } = fixture.server;
    const group = {
      name: 'Crew',
      members: [(await logIn(url, username)).userId],
    };
    await call(`POST ${url}/v1/conversations`, group, (await logIn(url, ana.username)).token);
    await device.context.grantPermissions(['notifications']);
    await page.evaluate(`window.shown = []; window.notes = 0;
      OscillatorNode.prototype.stop = () => notes++;
      window.Notification = class { static permission = 'granted'; close() {}
        constructor(title, { body }) { shown.push(body); } }; 0`);
    const waitForCount = (count: number): Promise<boolean> =>
      waitFor(async () => (await page.title()).startsWith(`(${count})`), `${count} in the title`);

    await page.getByRole('button', { name: 'Settings' }).click();
    await page.getByRole('button', { name: 'Notifications' }).click();
    await page.getByRole('radio', { name: 'Ding' }).click();
    assert.equal(await page.evaluate('notes'), 1);
    await page.getByLabel('Keywords').fill('deploy, on call');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: '1 hour' }).click();
    await page.getByRole('button', { name: 'Resume' }).click();
    await page.getByRole('switch', { name: 'Quiet hours' }).click();
    await checkAccessibility(page, 'notification settings');
    await page.getByRole('switch', { name: 'Quiet hours' }).click();
    await page.keyboard.press('Escape');
    await page.locator('.list-row', { hasText: 'Crew' }).click({ button: 'right' });
    await page.getByRole('menuitem', { name: 'Mute', exact: true }).click();

    await openFromList(ana.page, 'Crew');
    await send(ana.page, 'lunch?');
    await getComposer(ana.page).pressSequentially('@');
    await checkAccessibility(ana.page, 'mention suggestions');
    await ana.page.getByRole('option', { name: /@here/ }).click();
    await getComposer(ana.page).press('Enter');
    await send(ana.page, '@channel production is down');
    await waitForCount(2);

    await ana.page.getByRole('button', { name: 'Members and details' }).click();
    await ana.page.getByLabel('Notify me about').selectOption('always');
    await checkAccessibility(ana.page, 'notification level');
    await ana.page.getByRole('button', { name: 'Turn on encryption' }).click();
    await ana.page
      .getByRole('group', { name: 'Turn on end-to-end encryption?' })
      .getByRole('button', { name: 'Turn on' })
      .click();
    await ana.page.getByText('You turned on end-to-end encryption').waitFor();
    assert.equal(await ana.page.getByLabel('Notify me about').inputValue(), 'always');
    await ana.page.keyboard.press('Escape');
    await send(ana.page, 'Deploy the fix');
    await waitForCount(3);
    assert.deepEqual(await page.evaluate('shown'), [
      'Ana Ruiz: @here',
      'Ana Ruiz: @channel production is down',
      'Ana Ruiz: Deploy the fix',
    ]);
    assert.ok((await page.evaluate<number>('notes')) > 1);

    await page.setViewportSize({ width: 390, height: 844 });
    const badge = page.locator('[data-view=activity] .badge');
    await badge.getByText('3').click();
    await badge.waitFor({ state: 'detached' });
    const item = page.getByRole('button', { name: /Used your keyword.*Deploy the fix/ });
    await item.waitFor();
    await checkAccessibility(page, 'activity');
    await item.click();
    await page.locator('.row', { hasText: 'Deploy the fix' }).waitFor();
    assert.deepEqual(pageErrors, []);
  });

  it('Activity has one row for a busy thread, which shows its new mention', async () => {
    const { page, username } = await fixture.createUser('cy', 'Cy Lind');
    const { userId } = await logIn(fixture.server.url, username);
    const { client } = await signUpClient(fixture.server.url, 'dee', 'Dee Marsh');
    const direct = client.direct(userId);
    const { sequence: threadRoot } = await direct.send({ text: { body: 'Plans?' } }).accepted;
    const entities = [{ type: 'mention', offset: 0, length: 3, userId }] as const;
    direct.send({ threadRoot, text: { body: '@Cy decides', entities } });
    direct.send({ threadRoot, text: { body: 'Sailing' }, threadBroadcast: true });
    await direct.send({ threadRoot, text: { body: 'Or hiking' } }).accepted;
    await client.stop();
    await waitFor(async () => (await page.title()).startsWith('(4)'), 'all four messages');
    await page.locator('[data-view=activity] .badge').getByText('1').click();
    await page.locator('.activity li', { hasText: /3 new.*decides/ }).waitFor();
    assert.equal(await page.locator('.activity li').count(), 1);
    await checkAccessibility(page, 'activity thread');
  });
});
