/** Unread thread replies in the chat list, the Threads screen, and incoming calls. */
import { randomUUID } from 'node:crypto';
import { expect } from '@jest/globals';
import type { Client, Conversation, TextMessage } from '@parley/sdk';
import type { Page } from 'playwright-core';
import { Platform } from 'react-native';
import type { TestInstance } from 'test-renderer';
import type { DayServer, Person } from '../../../../tests/browser/mobile/day-server.ts';
import * as web from '../../../../tests/browser/user-actions.ts';
import { day, step } from '../day.ts';
import { notifications } from '../mocks/expo-notifications.ts';
import { getRunningApp, type Phone } from '../phone.ts';
import { back, findAll, gone, longPress, outline, see, tap, type, until } from '../screen.ts';

const ONE_REPLY = { role: 'img', name: /1 new thread reply$/ };
const MENTION = 'You were mentioned';

let server: DayServer;
let phone: Phone;
let mia: Person;
let client: Client;
let page: Page;
let anaUsername: string;

/** Returns the message's sequence number. */
async function post(chat: Conversation, body: string, fields: TextMessage = {}): Promise<number> {
  return (await chat.send({ text: { body }, ...fields }).accepted).sequence;
}

async function startPhone(as: { url: string; username: string }): Promise<void> {
  phone = day.createPhone();
  await phone.launch({ as });
  await see({ role: 'heading', name: 'Chats' });
}

/** Only iOS lets the app set its icon's badge. */
async function waitForIconBadge(count: number): Promise<void> {
  await until(() => notifications().badge === (Platform.OS === 'ios' ? count : 0), 'the badge');
}

/** A message is read after a moment on the screen. The chat list behind the thread then loses its badge. */
async function waitUntilRead(): Promise<void> {
  const isBadge = ({ props }: TestInstance): boolean =>
    ONE_REPLY.name.test(String(props['aria-label'] ?? props['accessibilityLabel']));
  const countBadges = (): number => getRunningApp().root.queryAll(isBadge).length;
  await until(() => countBadges() === 0, 'the reply to be read');
}

const press = (name: string): Promise<void> =>
  page.getByRole('button', { name, exact: true }).click();

step('shows a reply in a DM’s thread in the row, under Unread and in the chat', async () => {
  server = await day.startServer();
  mia = await server.signUp('Mia Novak');
  client = await server.connect(await server.signUp('Ben Okafor'));
  await startPhone(mia);
  const direct = client.direct(mia.userId);
  const threadRoot = await post(direct, 'Home by ten?');
  await post(client.createGroup({ name: 'Choir', members: [mia.userId] }), 'Practice on Monday');
  for (const preview of ['Home by ten?', /Practice on Monday/]) {
    await longPress(preview);
    await tap('Mark as read');
  }
  await waitForIconBadge(0);

  await post(direct, 'Or eleven', { threadRoot });
  await see(ONE_REPLY);
  await see('Or eleven');
  expect(outline()).toMatch(/Or eleven.*Choir/);
  await waitForIconBadge(1);
  await phone.restart();
  await tap({ role: 'radio', name: 'Unread' });
  await gone('Choir');
  await tap('Or eleven');
  await tap({ role: 'button', name: '1 new thread reply' });
  await see({ role: 'heading', name: 'Thread' });
  await see('Or eleven');
  await waitUntilRead();
  await waitForIconBadge(0);
  await back();
  await gone('1 new thread reply');
  await back();
  await see('No chats');
  await tap({ role: 'radio', name: 'All' });
});

step('shows a mention in a channel’s thread, and lists the followed threads', async () => {
  const { conversationId } = await client.call<{ conversationId: string }>('Conversations.Create', {
    requestId: randomUUID(),
    name: 'harbor',
    channel: true,
    members: [mia.userId],
  });
  const channel = client.conversation(conversationId);
  await until(() => channel.info.get().canSend);
  const threadRoot = await post(channel, 'Who has the key?');
  await post(channel, 'Not me', { threadRoot });
  await longPress(/Who has the key\?/);
  await tap('Mark as read');
  await gone('1 unread');
  expect(findAll(ONE_REPLY)).toEqual([]);

  const entities = [{ type: 'mention', offset: 0, length: 4, userId: mia.userId }] as const;
  await post(channel, '', { threadRoot, text: { body: '@Mia does', entities } });
  await see(MENTION);
  await see('Ben Okafor: @Mia does');
  await tap('Threads · 1 unread');
  await see('Or eleven');
  await see('Who has the key?');
  expect(findAll(ONE_REPLY)).toHaveLength(1);
  await tap('Ben Okafor: @Mia does');
  await see('Not me');
  await waitUntilRead();
  await back();
  await gone(ONE_REPLY);
  await back();
  await see('Threads');
  await gone(MENTION);

  await mia.call(`PATCH /v1/conversations/${conversationId}/me`, { notify: 'none' });
  await see('Muted');
  await post(channel, 'Found it', { threadRoot });
  await see(ONE_REPLY);
  await waitForIconBadge(0);
  await mia.call(`PATCH /v1/conversations/${conversationId}/me`, { notify: 'all' });
  await waitForIconBadge(1);
  await longPress('Ben Okafor: Found it');
  await tap('Mark as read');
  await gone(ONE_REPLY);
});

step('finds an unread thread behind a page of newer threads', async () => {
  const direct = client.direct(mia.userId);
  await post(direct, 'Buried reply', { threadRoot: await post(direct, 'An old question') });
  const group = client.createGroup({ name: 'Busy', members: [mia.userId] });
  await post(group, 'Thirty questions follow');
  await phone.kill();
  const own = (await server.connect(mia)).conversation(group.id);
  await until(() => own.info.get().canSend);
  const roots = await Promise.all(Array.from({ length: 30 }, () => post(own, 'A question')));
  await Promise.all(roots.map((threadRoot) => post(own, 'An answer', { threadRoot })));
  await phone.launch();
  await see('Buried reply');
  await see(ONE_REPLY);
});

step('shows a mention in an encrypted group’s thread', async () => {
  server = await day.startServer({ PARLEY_ENCRYPT_BY_DEFAULT: 'on' });
  const [ana, noor] = await Promise.all([
    server.register('Ana Ruiz'),
    server.register('Noor Aziz'),
  ]);
  anaUsername = ana.username;
  page = await server.openWeb(ana);
  await web.openEncryptionSettings(page);
  await page.getByRole('button', { name: 'Link a device' }).waitFor();
  await page.keyboard.press('Escape');
  await startPhone(noor);
  await tap('Settings');
  await tap('Encryption');
  await see('This device is linked');
  await back();
  await back();
  await tap('New message');
  await tap('New group');
  await type('Group name', 'Family');
  await type('Name or username', ana.username);
  await tap('Ana Ruiz');
  await tap('Create group');
  await see('End-to-end encrypted');
  await type('Message', 'Hello');
  await tap('Send');
  await web.openFromList(page, 'Family');
  await web.send(page, 'Who cooks?');
  await see('Who cooks?');
  await back();

  await page.locator('.row', { hasText: 'Who cooks?' }).press('Enter');
  await page.getByRole('menuitem', { name: 'Reply in thread' }).click();
  const field = page.locator('.region-thread textarea');
  await field.fill(`@${noor.username} does`);
  await field.press('Enter');
  await see(ONE_REPLY);
  await see(MENTION);
  await tap('Threads · 1 unread');
  await see('Who cooks?');
  await tap(/^Ana Ruiz: @.* does$/);
  await see(/^@.* does$/);
  await waitUntilRead();
  await back();
  await back();
  await gone(ONE_REPLY);
  await press('Close thread');
});

step('shows an incoming call, and the caller learns that the app cannot answer', async () => {
  await page.context().grantPermissions(['microphone']);
  await press('Voice call');
  await see('Voice call from Ana Ruiz');
  await see(/To answer, open Parley in a linked browser/);
  await page.getByText('use only the mobile app').waitFor();
  await tap('Open in browser');
  await until(() => phone.openedUrls.at(-1)?.startsWith(`${server.url}/#/c/cnv_`));
  await press('Hang up');
  await gone('Voice call from Ana Ruiz');
  await see('Ana Ruiz: Missed voice call');
  await page.locator('.list-row', { hasText: 'Unanswered voice call' }).waitFor();
});

step('declines a call, and does not call its user’s own call missed', async () => {
  await tap('New message');
  await type('Name or username', anaUsername);
  await tap('Ana Ruiz');
  await type('Message', 'Call me');
  await tap('Send');
  await page.locator('.list-row', { hasText: 'Call me' }).click();
  await press('Voice call');
  await page.getByText('This person uses only the mobile app').waitFor();
  await tap('Decline');
  await page.getByRole('dialog').getByText('Call declined').waitFor();
  await gone('Decline');

  await day.resume();
  const callee = await day.server.signUp('Omar Haddad');
  const custom = { schema: 'parley.call/1', data: btoa('missed voice 0') };
  const own = await day.server.connect(day.user);
  await post(own.direct(callee.userId), 'Missed voice call', { custom });
  await tap('Unanswered voice call');
  await see('Add files');
  await see('Unanswered voice call');
  await back();
});

step('does not call its user’s own call missed in search results', async () => {
  await day.resume();
  const peer = await day.server.signUp('Lena Vogel');
  const [own, other] = await Promise.all([day.server.connect(day.user), day.server.connect(peer)]);
  const custom = { schema: 'parley.call/1', data: btoa('missed video 0') };
  await post(own.direct(peer.userId), 'Missed video call', { custom });
  await post(other.direct(day.user.userId), 'Sorry');
  await see('Sorry');
  await type('Search', 'video');
  await see(/Unanswered video call/);
  await gone(/Missed video call/);
  await tap('Clear search');
});
