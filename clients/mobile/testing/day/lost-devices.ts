/** A user without a recovery key loses a phone and then signs out of another, while a relative keeps writing. */
import { expect } from '@jest/globals';
import type { Page } from 'playwright-core';
import * as web from '../../../../tests/browser/user-actions.ts';
import { day, step } from '../day.ts';
import { back, findAll, gone, see, tap, type } from '../screen.ts';

const CHATS = { role: 'heading', name: 'Chats' };
const RESET = /^Messages from before you reset encryption/;

let dad: { readonly url: string; readonly username: string };
let mum: typeof dad;
let mumPage: Page;
let openWeb: (account: typeof dad) => Promise<Page>;

async function send(text: string): Promise<void> {
  await type('Message', text);
  await tap('Send');
}

async function search(text: string, status: RegExp): Promise<void> {
  await tap('Search this chat');
  await type('Search this chat', text);
  await see(status);
  await back();
}

step('names the lost phone, and shows the loss as permanent after a reset', async () => {
  const server = await day.startServer({ PARLEY_ENCRYPT_BY_DEFAULT: 'on' });
  openWeb = (account) => server.openWeb(account);
  [mum, dad] = await Promise.all([server.register('Mum Ruiz'), server.register('Dad Ruiz')]);
  await day.createPhone().launch({ as: dad });
  await tap('Settings');
  await tap('Encryption');
  await see('This device is linked');
  mumPage = await openWeb(mum);
  await web.openEncryptionSettings(mumPage);
  await mumPage.getByRole('button', { name: 'Link a device' }).waitFor();
  await mumPage.keyboard.press('Escape');
  await web.openDirect(mumPage, dad.username);
  for (const text of ['Dinner at six', 'Bring bread']) await web.send(mumPage, text);
  await web.waitForRows(mumPage, (rows) => rows.at(-1)?.state === 'DELIVERED');

  await day.createPhone().launch({ as: dad });
  await see(/Encrypted message/);
  await tap('Mum Ruiz');
  await see(/This device isn’t linked, so it can’t show/);
  await send('Call me');
  await see('Your messages wait until you link this device.');
  await search('dinner', /weren’t searched, because this device isn’t linked/);
  await tap('Link this device');
  await see(/^Last used: /);
  await tap('I no longer have this device');
  await see(/Earlier encrypted messages can’t be recovered/);
  await tap('Reset encryption');
  await tap('Reset and lose earlier messages');
  await see(/^Encryption was reset/);
  await see(RESET);
  await web.waitForRows(mumPage, (rows) => rows.at(-1)?.text === 'Call me');
  await web.send(mumPage, 'Welcome back');
  await see('Welcome back');
  expect([findAll(RESET).length, findAll(/Waiting for th/).length]).toEqual([1, 0]);
  await search('dinner', /weren’t searched, because they aren’t available/);
});

step('warns the sender while the recipient is on an unlinked device', async () => {
  await mumPage.close();
  await (await openWeb(mum)).close();
  await send('Are you there?');
  await see(/Mum Ruiz last used a device that isn’t linked/);
  await back();
  await see(CHATS);
});

step('offers a recovery key before a sign-out or removal, despite a closed browser', async () => {
  const page = await openWeb(dad);
  const link = await page.locator('.link-qr[data-link]').getAttribute('data-link');
  await tap('Settings');
  await tap('Encryption');
  await tap('Link a device');
  await type('Or enter the code from the new device', String(link).slice(-19));
  await tap('Link device');
  await page.getByText('You can now read your encrypted messages on this device.').waitFor();
  await page.close();
  await back();
  await tap('Encryption');
  await see(/^Linked · Last used: /);
  await tap('Remove A browser');
  await see(/this may become the only device with your keys/);
  await see('Create a recovery key');
  await tap('Cancel');
  await back();

  await tap('Sign out');
  await see(/unless a device below still has the keys/);
  await see('A browser');
  await tap('I no longer have this device');
  await see(/can never read your encrypted messages again/);
  await tap('Create a recovery key');
  await see({ role: 'heading', name: 'Recovery key' });
  await tap('Create a recovery key');
  const key = (await see(/^(\w{4} ){5}\w{4}$/)).children.filter((part) => typeof part === 'string');
  await tap('Done');
  await tap('I saved it');
  await tap('Sign out');
  await see(/you’ll need another linked device or your recovery key/);
  await tap('Sign out and erase');
  await gone('Sign out and erase');

  await day.createPhone().launch({ as: dad });
  await tap('Link this device');
  await tap('I no longer have this device');
  await tap('Use recovery key');
  await type('Recovery key', key.join(''));
  await tap({ role: 'button', name: 'Link this device' });
  await tap('Mum Ruiz');
  await see('Welcome back');
  await see(RESET);
  await back();
});
