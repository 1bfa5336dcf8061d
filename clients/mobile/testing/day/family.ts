/** One link from an admin creates a relative's account and joins the family's encrypted group. */
import assert from 'node:assert/strict';
import { expect } from '@jest/globals';
import type { DayServer } from '../../../../tests/browser/mobile/day-server.ts';
import * as web from '../../../../tests/browser/user-actions.ts';
import { day, step } from '../day.ts';
import type { Phone } from '../phone.ts';
import { back, readField, see, tap, type, until } from '../screen.ts';

const FAMILY = 'The Ruiz family';
let server: DayServer;
let phone: Phone;
let link: string;

async function shareLink(): Promise<string> {
  await tap('Create an invitation');
  await tap('Share');
  return ((await until(() => phone.shared.pop())) as { message: string }).message;
}

step('creates a link into the family’s group, and mentions HTTPS', async () => {
  server = await day.startServer({ PARLEY_ENCRYPT_BY_DEFAULT: 'on' });
  await server.admin('ListUsers');
  const ana = await server.signUp('Ana Ruiz');
  await server.run('user', 'role', ana.username, 'admin');
  await server.run('settings', 'set', 'PARLEY_SIGNUP=invite');
  await server.admin('UpdateWorkspace', { name: FAMILY });
  const page = await server.openWeb(ana);
  await page.getByRole('button', { name: 'Create an invitation' }).click();
  await page.getByRole('button', { name: 'Create an encrypted group' }).click();
  await page.getByRole('switch', { name: `Add new people to ${FAMILY}` }).waitFor();
  await page.close();

  phone = day.createPhone();
  await phone.launch({ as: ana });
  await tap('New message');
  await tap('Invite people');
  await see(`Add new people to ${FAMILY}`);
  link = await shareLink();
  assert.match(link, /\/join\/(\w{39})\?invite=[\w-]+\.\1$/);
  await tap('Set up HTTPS');
  expect(phone.openedUrls.pop()).toBe(`${server.url}/https.html`);
  await back();
});

step('signs up with that link, and writes while the admin is offline', async () => {
  phone = day.createPhone();
  await phone.launch({ url: `parley://invitation?url=${encodeURIComponent(link)}` });
  await until(async () => (await readField('Server address or invite link')) === link);
  await tap('Continue');
  await type('Your name', 'Ben Ruiz');
  await type('Password', web.PASSWORD);
  await tap('Create account');
  await type('Message', 'Hello from Ben');
  await see(FAMILY);
  await tap('Send');
  const ben = await server.logIn('ben.ruiz');
  await until(async () => {
    const { conversations } = await ben.call<{ conversations: object[] }>('GET /v1/conversations');
    return JSON.stringify(conversations).includes('"kind":"app"');
  });
  expect(await ben.call('GET /v1/conversations')).toMatchObject({
    conversations: [{ encryption: 'mls', memberCount: 2 }],
  });
  await day.resume();
});
