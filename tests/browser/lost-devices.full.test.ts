// @requires chromium
// @group browser-1
// @covers clients/web/src/encryption clients/web/src/settings clients/react/src/timeline/waiting-row clients/react/src/timeline/locked-recipients clients/sdk/src/internal/encryption
/**
 * The screens of a user who loses browsers. `system/encryption/lost-devices.full.test.ts` covers every order. Set
 * SCREENSHOTS to a folder to save each screen at two sizes.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { checkAccessibility } from './accessibility-check.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { RunningServer } from './running-server.ts';
import {
  find,
  openDirect,
  openEncryptionSettings,
  openFromList,
  pageErrors,
  PASSWORD,
  readTexts,
  send,
  signIn,
  signUp,
  uniqueUsername,
  waitForRows,
} from './user-actions.ts';

const RESET = 'Messages from before you reset encryption';

const press = (page: Page, name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).last().click();

async function readKey(page: Page): Promise<string> {
  return (await page.locator('.grouped', { hasText: /\w{4}/ }).innerText()).replaceAll(/\s+/g, ' ');
}

async function check(page: Page, screen: string, text: string): Promise<void> {
  await page.getByText(text).first().waitFor();
  await checkAccessibility(page, screen);
  const folder = process.env['SCREENSHOTS'];
  if (folder === undefined) return;
  for (const width of [390, 1200]) {
    await page.setViewportSize({ width, height: 800 });
    await page.screenshot({
      path: join(folder, `web-${screen}-${width}.png`),
      animations: 'disabled',
    });
  }
}

describe('a user who loses browsers', () => {
  const fixture = new BrowserFixture();
  const server = new RunningServer({ PARLEY_ENCRYPTION: 'on' });
  const dadName = uniqueUsername('dad');
  let mum: Page;
  let dad: Page;
  let key = '';
  const openBrowser = async (): Promise<Page> =>
    signIn(await fixture.newDevice({}, server), dadName);

  async function arrive(username: string, name: string): Promise<Page> {
    const page = await signUp(await fixture.newDevice({}, server), username, name);
    await openEncryptionSettings(page);
    await page.getByRole('button', { name: 'Link a device' }).waitFor();
    await page.keyboard.press('Escape');
    return page;
  }

  async function linkBrowser(): Promise<Page> {
    const page = await openBrowser();
    const link = await page.locator('.link-qr[data-link]').getAttribute('data-link');
    await openEncryptionSettings(dad);
    await press(dad, 'Link a device');
    await dad.getByLabel('Or enter the code from the new device').fill(String(link).slice(-19));
    await press(dad, 'Link device');
    await page.getByText('You can now read your encrypted messages').waitFor();
    return page;
  }

  async function moveToLinkedBrowser(): Promise<void> {
    await dad.reload();
    const next = await linkBrowser();
    await dad.context().close();
    dad = next;
    await press(dad, 'Settings');
  }

  async function changePassword(): Promise<void> {
    await dad.getByLabel('Current password').fill(PASSWORD);
    await dad.getByLabel('New password').fill(PASSWORD);
    await press(dad, 'Change password');
  }

  async function tryToLeave(): Promise<void> {
    for (let i = 0; i < 3; i++) {
      await dad.keyboard.press('Escape');
      await dad.goBack();
    }
  }

  async function clearAndRecover(): Promise<void> {
    await dad.context().close();
    dad = await openBrowser();
    await press(dad, 'Use recovery key');
    await dad.getByRole('textbox', { name: 'Recovery key' }).fill(key);
    await press(dad, 'Link this device');
    await openFromList(dad, 'Maria Okafor');
    await waitForRows(dad, (rows) => rows.at(-1)?.text === 'Welcome back');
  }

  before(async () => {
    await Promise.all([fixture.start(), server.start()]);
    mum = await arrive(uniqueUsername('mum'), 'Maria Okafor');
    dad = await arrive(dadName, 'Daniel Okafor');
    await openDirect(mum, dadName);
    for (const text of ['Dinner at six', 'Bring bread']) await send(mum, text);
    await openFromList(dad, 'Maria Okafor');
    await send(dad, 'On my way');
    await waitForRows(mum, (rows) => rows.length === 3);
  });
  after(async () => {
    await fixture.stop();
    await server.stop();
    assert.deepEqual(pageErrors.splice(0), []);
  });

  it('sees the cleared browser named, and both sides learn why messages wait', async () => {
    await check(dad, 'reminder', 'If you lose this device or clear its data');
    await dad.context().close();
    dad = await openBrowser();
    await check(dad, 'unlock', 'Last used:');
    await press(dad, 'Later');
    await dad.getByText('Encrypted message', { exact: true }).waitFor();
    await check(dad, 'locked-list', 'This device can’t read your encrypted chats.');
    await send(mum, 'Are you there?');
    await check(mum, 'sender', 'Daniel Okafor last used a device that isn’t linked');
    await openFromList(dad, 'Maria Okafor');
    await send(dad, 'Call me');
    await check(dad, 'locked-chat', 'Your messages wait until you link this device.');
    assert.equal(await dad.locator('.unreadable').count(), 1);
  });

  it('is warned before signing out the linked browser from the unlinked one', async () => {
    await press(dad, 'Settings');
    await press(dad, 'Signed-in devices');
    await press(dad, 'Sign out all other devices');
    await check(dad, 'locked-removal', 'Link it first.');
    await dad.keyboard.press('Escape');
    await dad.getByRole('dialog').waitFor({ state: 'detached' });
  });

  it('sees one line for the lost history after a reset, and an incomplete search', async () => {
    await press(dad, 'Link this device');
    await press(dad, 'I no longer have this device');
    await check(dad, 'device-lost', 'Earlier encrypted messages can’t be recovered.');
    await press(dad, 'Reset encryption');
    await dad.getByText('Reset encryption?').waitFor();
    await press(dad, 'Reset encryption');
    await dad.getByText('You can read new messages, but not earlier ones.').waitFor();
    await waitForRows(mum, (rows) => rows.at(-1)?.text === 'Call me');
    await send(mum, 'Welcome back');
    await waitForRows(dad, (rows) => rows.length === 2);
    await mum.getByText('last used a device').waitFor({ state: 'detached' });
    await check(dad, 'after-reset', RESET);
    assert.equal(await dad.locator('.unreadable').count(), 1);
    await dad.reload();
    await dad.getByText(RESET).waitFor();
    await find(dad, 'dinner');
    await check(dad, 'search', 'weren’t searched, because they aren’t available');
    await dad.reload();
  });

  it('is offered a recovery key despite a closed private window, and gets the messages back', async () => {
    await (await linkBrowser()).context().close();
    await press(dad, 'Back');
    await press(dad, 'Change password');
    await check(dad, 'password', 'this may become the only device with your keys');
    await press(dad, 'Back');
    await press(dad, 'Signed-in devices');
    await press(dad, 'Sign out all other devices');
    await check(dad, 'removal', 'this may become the only device with your keys');
    await press(dad, 'Back');

    await press(dad, 'Sign out of this device');
    await check(dad, 'sign-out', 'Last used:');
    await press(dad, 'I no longer have this device');
    await dad.getByText('Sign out and lose your encrypted messages?').waitFor();
    await press(dad, 'Create a recovery key');
    key = await readKey(dad);
    await press(dad, 'I saved it');
    await dad.getByText('you’ll need another linked device or your recovery key').waitFor();
    await press(dad, 'Sign out');
    await dad.getByLabel('Username').waitFor();

    dad = await openBrowser();
    await press(dad, 'I no longer have this device');
    await check(dad, 'device-lost-with-key', 'Your recovery key restores your messages.');
    await press(dad, 'Use recovery key');
    await dad.getByRole('textbox', { name: 'Recovery key' }).fill(key);
    await press(dad, 'Link this device');
    await openFromList(dad, 'Maria Okafor');
    await waitForRows(dad, (rows) => rows.length === 2);
    assert.deepEqual(await readTexts(dad), ['Call me', 'Welcome back']);
    await dad.getByText(RESET).waitFor();
  });

  it('is warned before a password change on a browser that has not seen the key, and keeps the key by entering it', async () => {
    await moveToLinkedBrowser();
    await press(dad, 'Change password');
    await check(dad, 'key-at-risk', 'This can make your recovery key stop working');
    await dad.getByRole('textbox', { name: 'Recovery key' }).fill(key);
    await press(dad, 'Keep this key');
    await dad.getByText('Your recovery key keeps working').waitFor();
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    await dad.exposeFunction('waitForRelease', () => released);
    // Holds the rotation at its first encryption.
    await dad.evaluate(`{
      const encrypt = crypto.subtle.encrypt.bind(crypto.subtle);
      crypto.subtle.encrypt = (...args) => waitForRelease().then(() => encrypt(...args));
    }`);
    await changePassword();
    await check(dad, 'changing-keys', 'Changing your encryption keys…');
    await tryToLeave();
    assert.equal(await dad.getByRole('button', { name: 'Done' }).count(), 0);
    release();
    await check(dad, 'key-kept', 'Your encryption keys have changed');
    await press(dad, 'Create a new recovery key');
    await check(dad, 'replace-key', 'the old one will stop working');
    await press(dad, 'Cancel');
    await press(dad, 'Done');
    await clearAndRecover();
  });

  it('must save a new key after signing out every browser that has seen the old one', async () => {
    await moveToLinkedBrowser();
    await press(dad, 'Signed-in devices');
    await dad.getByText('This device', { exact: true }).waitFor();
    await press(dad, 'Sign out all other devices');
    await check(dad, 'removal-ends-key', 'This can make your recovery key stop working');
    await press(dad, 'Sign out anyway');
    const sheet = dad.getByRole('dialog', { name: 'Recovery key' });
    await sheet.getByText('Your recovery key no longer works').waitFor();
    await tryToLeave();
    await check(dad, 'key-ended', 'Your encryption keys have changed');
    await sheet.getByRole('button', { name: 'Create a new recovery key' }).click();
    key = await readKey(dad);
    await tryToLeave();
    await check(dad, 'new-key', 'This key is shown only once');
    await dad.reload();
    await check(dad, 'key-unsaved', 'You didn’t confirm that you saved your new recovery key');
    await press(dad, 'I saved it');
    await clearAndRecover();
  });
});
