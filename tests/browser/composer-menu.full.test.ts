// @requires chromium
// @group browser-1
// @covers clients/react/src/polls clients/react/src/schedule
/** Tests scheduled messages, reminders, polls and the message timer. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { checkAccessibility } from './accessibility-check.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { createPhoto } from './test-files.ts';
import { getComposer, openFromList, pageErrors, send } from './user-actions.ts';
import { createGroup } from './walkthrough-steps.ts';

function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).last().click();
}

async function chooseFromMenu(page: Page, name: string): Promise<void> {
  await press(page, 'Attach and more');
  await page.getByRole('menuitem', { name }).click();
}

async function chooseFromRow(page: Page, hasText: string, name: string): Promise<void> {
  await page
    .locator('.row[data-sequence] .bubble', { hasText })
    .locator('.at')
    .click({ button: 'right' });
  await page.getByRole('menuitem', { name }).click();
}

describe('scheduling, polls and the message timer', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let bo: TestUser;

  before(async () => {
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    bo = await fixture.createUser('bo', 'Bo Lind');
    await createGroup(ana.page, 'Planning', [bo.username]);
    await openFromList(bo.page, 'Planning');
  });
  after(() => fixture.stop());

  it('schedules a draft with a photo, edits it and sends it now', async () => {
    const { page } = ana;
    await page
      .locator('.composer input[type=file]')
      .setInputFiles(await createPhoto(page, 'agenda', 300, 100));
    await getComposer(page).fill('Stand-up at nine');
    await chooseFromMenu(page, 'Schedule message');
    await checkAccessibility(page, 'schedule');
    await press(page, 'Schedule');
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
    assert.equal(await getComposer(page).inputValue(), '');
    await page.locator('[data-view=more]').click();
    await press(page, 'Later');
    await press(page, 'Scheduled');
    await press(page, 'Edit');
    await page.getByRole('dialog').getByLabel('Message').fill('Stand-up at ten');
    await press(page, 'Save');
    await page.locator('.scheduled-text', { hasText: 'at ten' }).waitFor();
    await checkAccessibility(page, 'scheduled list');
    await press(page, 'Send now');
    await bo.page.locator('.row', { hasText: 'at ten' }).locator('img[src^="blob:"]').waitFor();
    await page.getByText('No scheduled messages').waitFor();
  });

  it('schedules a reply and holds a multiple-choice poll in a thread', async () => {
    const { page } = bo;
    await chooseFromRow(page, 'at ten', 'Reply in thread');
    await page.locator('.region-thread textarea').fill('Running late');
    await chooseFromMenu(page, 'Schedule message');
    await press(page, 'Schedule');
    await press(page, 'View');
    await press(page, 'Send now');
    await page.locator('.region-thread .row', { hasText: 'Running late' }).waitFor();
    await page.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
    await chooseFromMenu(page, 'Create a poll');
    await page.getByLabel('Question').fill('When?');
    await page.getByLabel('Option 1').fill('Ten');
    await page.getByLabel('Option 2').fill('Noon');
    await page.getByRole('switch', { name: 'Allow multiple answers' }).click();
    await press(page, 'Send poll');
    await chooseFromRow(ana.page, 'at ten', 'Reply in thread');
    for (const name of ['Ten 0', 'Noon 0']) await press(ana.page, name);
    for (const name of ['Noon 1', 'Ten 1', '1 voted'])
      await page.locator('.region-thread').getByRole('button', { name }).waitFor();
  });

  it('counts and changes votes in an encrypted group, and explains why it cannot schedule', async () => {
    const { page } = ana;
    await press(page, 'Chats');
    await page.getByRole('button', { name: 'New conversation' }).first().click();
    await page.getByRole('searchbox', { name: 'People', exact: true }).fill(bo.username);
    await page.locator('.person.pick', { hasText: bo.username }).click();
    await page.getByLabel(/^Group name/).fill('Private');
    await page.getByRole('switch', { name: 'End-to-end encrypted' }).click();
    await page.getByRole('button', { name: /^Create group \(/ }).click();
    await openFromList(bo.page, 'Private');
    await page.setViewportSize({ width: 390, height: 780 });
    await chooseFromMenu(page, 'Create a poll');
    await page.getByLabel('Question').fill('Lunch?');
    for (const [i, option] of ['Soup', 'Salad', 'Pizza'].entries())
      await page.getByLabel(`Option ${i + 1}`).fill(option);
    await checkAccessibility(page, 'new poll');
    await press(page, 'Send poll');
    await press(bo.page, 'Soup 0');
    await press(page, 'Soup 1');
    await press(bo.page, 'Salad 0');
    for (const user of [ana, bo])
      for (const name of ['Salad 1', 'Soup 1'])
        await user.page.getByRole('button', { name, exact: true }).waitFor();
    await press(page, '2 voted');
    assert.deepEqual(await page.locator('.poll-voters').allTextContents(), [
      'Ana Ruiz',
      'Bo Lind',
      '',
    ]);
    assert.equal(await page.locator('.reactions').count(), 0);
    await press(page, 'Attach and more');
    await checkAccessibility(page, 'poll');
    await page.getByRole('menuitem', { name: 'Schedule message' }).click();
    await page.getByText('only your devices can encrypt').waitFor();
  });

  it('replaces an old device timer with a timer for everyone', async () => {
    const { page } = ana;
    await page.evaluate(() =>
      localStorage.setItem('parley.vanishing', `{"${location.hash.slice(4)}":3600000}`),
    );
    await page.reload();
    await press(page, 'Turn on for everyone');
    await bo.page.getByRole('feed').getByText('set disappearing messages to 1 hour').waitFor();
    await bo.page.getByPlaceholder('Disappearing message').waitFor();
    await send(bo.page, 'Book a table');
    await page.locator('.row', { hasText: 'Book a table' }).locator('.vanishes').waitFor();
    await press(page, 'Record a voice message');
    await page.locator('.recording-meter i').nth(5).waitFor();
    await checkAccessibility(page, 'timer and recorder');
    await press(page, 'Cancel');
  });

  it('delivers an unread reminder that opens the encrypted message', async () => {
    const { page } = bo;
    // With the page's clock set back, the preset is already due on the server.
    await page.clock.setSystemTime(Date.now() - 20 * 60_000);
    await chooseFromRow(page, 'Book a table', 'Remind me');
    await page.getByRole('button', { name: 'In 20 minutes' }).click();
    await press(page, 'Set reminder');
    await page.locator('[data-view=later] .badge').click();
    const pointer = page.locator('.message-pointer', { hasText: 'Book a table' });
    await pointer.waitFor();
    await checkAccessibility(page, 'reminder');
    await pointer.click();
    await page.locator('.row.mine', { hasText: 'Book a table' }).waitFor();
    await press(page, 'Chats');
    assert.deepEqual(pageErrors, []);
  });

  it('shows that a scheduled message waits for slow mode', async () => {
    const { page } = bo;
    await ana.page.setViewportSize({ width: 1280, height: 800 });
    await openFromList(ana.page, 'Planning');
    await press(ana.page, 'Members and details');
    await ana.page.getByRole('button', { name: 'Group settings' }).click();
    await ana.page.getByLabel('Slow mode').selectOption('10 minutes');
    await openFromList(page, 'Planning');
    await page
      .getByRole('feed')
      .getByText(/slow mode|settings/i)
      .waitFor();
    await getComposer(page).fill('One more thing');
    await chooseFromMenu(page, 'Schedule message');
    await press(page, 'Schedule');
    await press(page, 'View');
    await press(page, 'Send now');
    await page.getByText('Waiting for slow mode.').waitFor();
    await checkAccessibility(page, 'delayed');
    await page.setViewportSize({ width: 390, height: 780 });
    await checkAccessibility(page, 'delayed');
  });
});
