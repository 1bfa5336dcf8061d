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
});

async function enterAddress(text = server.url): Promise<void> {
  phone = day.createPhone();
  await phone.launch();
  await type('Server address or invite link', text);
  await tap('Continue');
}

async function signUp(name: string): Promise<void> {
  await type('Your name', name);
  await type('Password', web.PASSWORD);
  await tap('Create account');
}

const getCode = (): string => new URL(link).searchParams.get('invite') ?? '';

step('joins the group from a link that is pasted at sign-up', async () => {
  await enterAddress();
  await tap('Create an account');
  await type('Invitation code', `Join us: <${link}>.`);
  await see(/^You’ve been invited to join a group/);
  await signUp('Cy Ruiz');
  await see('Message');
});

step('joins the group from a code that is entered last at sign-up', async () => {
  await enterAddress();
  await tap('Create an account');
  await type('Your name', 'Di Ruiz');
  await type('Password', web.PASSWORD);
  await type('Invitation code', 'aaaaaaaaaaaaaaaa');
  await tap('Create account');
  await see(/^This invitation is no longer valid/);
  await type('Invitation code', getCode());
  await tap('Create account');
  await see('Message');
});

step('joins the group from a code on the first screen, also after a restart', async () => {
  await enterAddress(getCode());
  await see(/^Now enter the address/);
  await type('Server address or invite link', server.url);
  await tap('Continue');
  await see(/^You’ve been invited to join a group/);
  await server.run('settings', 'set', 'PARLEY_SIGNUP=open');
  const ed = await server.signUp('Ed Ruiz');
  // The first attempt does not sign in, as when a sign-up waits for approval.
  await tap('I already have an account');
  await type('Username or email address', ed.username);
  await type('Password', 'not the password');
  await tap({ role: 'button', name: 'Sign in' });
  await see('Incorrect username or password.');
  await phone.restart();
  await tap('Continue');
  await type('Username or email address', ed.username);
  await type('Password', web.PASSWORD);
  await tap({ role: 'button', name: 'Sign in' });
  await see('Message');
});

step('does not submit another server’s invitation', async () => {
  await enterAddress();
  const other = link.replace(server.url, 'https://other.invalid');
  await type('Password', web.PASSWORD);
  await type('Username or email address', other);
  await tap({ role: 'button', name: 'Sign in' });
  await see('This invitation is for another server, other.invalid.');
  expect(await readField('Server address or invite link')).toBe(other);
});

step('accepts an invitation in Join with a link, search and New message', async () => {
  phone = day.createPhone();
  await phone.launch({ as: await server.signUp('Flo Ruiz') });
  await type('Search', `Ana invited you to ${FAMILY}: ${link}`);
  await see({ role: 'button', name: 'Join' });
  await back();
  await tap('New message');
  await type('Name or username', link.replace(server.url, 'other.invalid'));
  await see('Invitation to other.invalid');
  await back();
  await tap('Join with a link');
  await type('Link or code', getCode());
  await tap('Continue');
  await tap('Join');
  await see('Message');
  await day.resume();
});
