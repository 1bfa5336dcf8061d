// @requires chromium
// @group browser-1
// @covers clients/web/src/unread clients/web/src/pages clients/web/src/later clients/web/src/sidebar services/push/reminders clients/react/src/ui/attention clients/web/src/excerpts
/** Tests that DMs, mentions and reminders are visible from every screen, and can be answered from Unread and Threads. */
import assert from 'node:assert/strict';
import {
  type Conversation,
  createPoll,
  createScheduled,
  openThread,
  remindersConversationId,
} from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, logIn, signUpClient, type SignedUpClient } from './api.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { chooseWorkspaceLayout } from './layout.ts';
import { pageErrors, signIn } from './user-actions.ts';

const PHONE = { width: 390, height: 844 };
const DESKTOP = { width: 1280, height: 800 };

/** Headless Chromium has no icon or notification center to inspect. */
const RECORD_CALLS = `
  navigator.setAppBadge = async (count) => { window.iconBadge = count; };
  window.shown = [];
  window.Notification = class {
    static permission = 'granted';
    constructor(title, { body }) { shown.push(title + ': ' + body); }
    close() {}
  };`;

const HOLD_REQUESTS = `{
  const { send } = WebSocket.prototype;
  const held = [];
  WebSocket.prototype.send = function (data) { held.push([this, data.slice()]); };
  window.releaseRequests = () => {
    WebSocket.prototype.send = send;
    for (const [socket, data] of held) socket.send(data);
  };
  undefined;
}`;

describe('unread DMs, mentions and reminders', () => {
  const fixture = new BrowserFixture();
  const pushService = new FakeWebPush();
  let ana: SignedUpClient;
  let ben: SignedUpClient;
  let team: Conversation;
  let dm: Conversation;
  let page: Page;
  const projects: Conversation[] = [];

  const post = async (to: Conversation, body: string): Promise<number> =>
    (await to.send({ text: { body } }).accepted).sequence;
  const click = (name: string): Promise<void> =>
    page.getByRole('button', { name, exact: true }).click();
  const waitForBadge = (view: string, count: number): Promise<void> =>
    page.locator(`[data-view=${view}]:visible`).getByText(String(count), { exact: true }).waitFor();
  const waitForTitleAndIcon = (count: number): Promise<unknown> =>
    waitFor(
      async () =>
        Number(/^\((\d+)/.exec(await page.title())?.[1] ?? 0) === count &&
        (await page.evaluate('iconBadge')) === count,
      `${count} in the title and on the icon`,
    );
  const waitForPush = (body: string): Promise<Record<string, unknown>> =>
    waitFor(
      () => pushService.taken.find(({ payload }) => payload['body'] === body)?.payload,
      () => JSON.stringify(pushService.taken),
    );

  before(async () => {
    await Promise.all([fixture.start(), pushService.start()]);
    ana = await signUpClient(fixture.server.url, 'ana', 'Ana Ruiz');
    ben = await signUpClient(fixture.server.url, 'ben', 'Ben Quist');
    const members = [ana.userId];
    team = ben.client.createGroup({ name: 'design', members });
    dm = ben.client.direct(ana.userId);
    for (let i = 1; i <= 28; i++)
      projects.push(ben.client.createGroup({ name: `project-${i}`, members }));
    await waitFor(() => projects.every(({ info }) => info.get().onServer), 'the groups');
    await team.send(createPoll({ question: 'Lunch?', options: ['Ramen', 'Tacos'] })).accepted;
    const entities = [{ type: 'mention', offset: 0, length: 4, userId: ana.userId } as const];
    await team.send({ text: { body: '@Ana please vote', entities } }).accepted;
    for (const body of ['Production is down', 'Can you call me?']) await post(dm, body);
    const device = await fixture.newDevice({ viewport: PHONE });
    await device.context.addInitScript(RECORD_CALLS);
    page = await signIn(device, ana.username);
  });
  after(async () => {
    await Promise.all([ana, ben].map((user) => user?.client.stop()));
    await Promise.all([fixture.stop(), pushService.stop()]);
  });

  it('counts every message for a family, and keeps the other tabs behind More', async () => {
    await waitForBadge('chats', 4);
    await waitForBadge('activity', 1);
    await waitForTitleAndIcon(4);
    const tabs = page.locator('.sidebar-tabs button');
    assert.deepEqual(await tabs.allTextContents(), ['Chats4', 'Activity1', 'More']);
    await checkAccessibility(page, 'family tabs');
    await click('More');
    await page.locator('[data-view=channels]:focus').waitFor();
    assert.equal(await tabs.count(), 5);
  });

  it('points to unread chats beyond the edges of the messenger layout’s list', async () => {
    await page.locator(`[data-conversation="${dm.id}"]`).press('End');
    await page.getByRole('button', { name: '4 unread above' }).waitFor();
    await checkAccessibility(page, 'scrolled list');
    await click('4 unread above');
    await page.locator(`[data-conversation="${team.id}"]:focus`).waitFor();
    for (const { id } of projects.slice(0, 14)) await post(ana.client.conversation(id), 'Started');
    await page.getByText('4 unread below').waitFor();
    await checkAccessibility(page, 'buried chats');
    await click('4 unread below');
    await page.locator(`[data-conversation="${dm.id}"]:focus`).waitFor();
    await page.locator('.side-edge').waitFor({ state: 'detached' });
  });

  it('points to DMs and mentions beyond the edges of the sidebar', async () => {
    await chooseWorkspaceLayout(page);
    for (const [view, count] of Object.entries({ unread: 3, chats: 3, dms: 2 }))
      await waitForBadge(view, count);
    await waitForTitleAndIcon(3);
    await click('2 unread below');
    await page.locator(`[data-conversation="${dm.id}"]:focus`).waitFor();
    await page.locator('[data-pinned]', { hasText: 'Channels' }).waitFor();
    await checkAccessibility(page, 'scrolled sidebar');
    await click('1 unread above');
    await click('project-1');
    await page.locator('.back-count', { hasText: '3' }).waitFor();
    await checkAccessibility(page, 'back count');
    await click('Back to conversations');
    await click('DMs');
    await page.locator('.main-page .list-row', { hasText: 'Can you call me?' }).waitFor();
    assert.equal(await page.locator('.main-page .list-row').count(), 1);
    await checkAccessibility(page, 'dms');
  });

  it('votes, reacts and replies in Unread', async () => {
    await page.setViewportSize(DESKTOP);
    await page.evaluate(HOLD_REQUESTS);
    await click('Unread');
    const loading = page.locator('[data-unread-in]').getByRole('status', { name: 'Loading' });
    await loading.first().waitFor();
    await checkAccessibility(page, 'unread loading');
    await page.evaluate('releaseRequests()');
    await loading.first().waitFor({ state: 'detached' });
    await click('Ramen 0');
    await page.getByRole('button', { name: 'Ramen 1' }).waitFor();
    const card = page.locator(`[data-unread-in="${dm.id}"]`);
    await card.getByText('Production is down').hover();
    await card.locator('.hover-bar [data-emoji]').first().click();
    await card.locator('[data-reaction]').waitFor();
    await waitForTitleAndIcon(3);
    await card.locator('.excerpt-reply').click();
    await page.keyboard.type('Calling');
    await checkAccessibility(page, 'unread reply');
    await page.keyboard.press('Enter');
    await card.locator('.row[data-sequence]', { hasText: 'Calling' }).waitFor();
    await waitForTitleAndIcon(1);
    await click('Mark all as read');
    await waitForTitleAndIcon(0);
  });

  it('replies in Threads', async () => {
    await page.setViewportSize(PHONE);
    const root = await post(ana.client.conversation(team.id), 'The mockups are ready');
    await post(openThread(team, root), 'Which page?');
    await waitForBadge('threads', 1);
    await waitForTitleAndIcon(1);
    await click('Threads');
    await page.locator('[data-thread] .row', { hasText: 'Which page?' }).waitFor();
    await page.locator('.excerpt-reply').click();
    await page.keyboard.type('Two');
    await checkAccessibility(page, 'threads reply');
    await click('Send');
    await page.locator('[data-thread]', { hasText: '2 replies' }).waitFor();
    await waitForTitleAndIcon(0);
  });

  it('notifies with a reminder’s text and the title’s count, and keeps the reminder in Later', async () => {
    const { url, token, deviceId } = await logIn(fixture.server.url, ana.username);
    const push = {
      provider: 'webpush',
      token: JSON.stringify(pushService.subscribe()),
      preview: 'full',
    };
    await call(`PATCH ${url}/v1/devices/${deviceId}`, { push }, token);
    await post(team, 'An ordinary message');
    const notes = ana.client.direct(ana.userId);
    const sequence = await post(notes, 'call the customer');
    await createScheduled(ana.client, {
      conversationId: notes.id,
      sequence,
      dueTimeMs: Date.now(),
    });
    const { badge, titleCount = badge } = await waitForPush('call the customer');
    assert.equal(titleCount, 1);
    await waitForTitleAndIcon(1);
    await waitForBadge('later', 1);
    await waitFor(
      () => page.evaluate<boolean>('shown.includes("Reminder: call the customer")'),
      'the notification',
    );
    await page.evaluate(`location.hash = '#/c/${remindersConversationId(ana.userId)}'`);
    const due = page.locator('.due-reminders li', { hasText: 'call the customer' });
    await due.waitFor();
    await waitForTitleAndIcon(0);
    await checkAccessibility(page, 'due reminders');
    await click('Done');
    await due.waitFor({ state: 'detached' });
    await click('Chats');
    await page.locator('[data-section=channels]').press('End');
    assert.equal(await page.locator('.side-row', { hasText: 'Reminders' }).count(), 0);
  });

  it('marks nothing as read in a window that nobody has touched for three minutes', async () => {
    const skip = (ms: number): Promise<unknown> =>
      page.evaluate(`{ const now = Date.now; Date.now = () => now() + ${ms}; undefined; }`);
    await page.evaluate(`location.hash = '#/c/${dm.id}'`);
    await page.mouse.move(100, 300);
    await skip(150_000);
    const seen = await post(dm, 'Still there?');
    const { info } = ana.client.conversation(dm.id);
    await waitFor(() => info.get().readThrough === seen, 'the read marker');
    await skip(30_000);
    const entities = [{ type: 'mention', offset: 0, length: 4, userId: ana.userId } as const];
    const { sequence } = await dm.send({ text: { body: '@Ana hello?', entities } }).accepted;
    await waitFor(
      () => page.evaluate<boolean>('shown.some((one) => one.includes("hello?"))'),
      'the notification',
    );
    await waitForPush('@Ana hello?');
    // A timer in the page fires after the one that would mark the row as read.
    await page.evaluate('new Promise((done) => setTimeout(done, 1500))');
    await waitForTitleAndIcon(1);
    assert.equal(info.get().readThrough, seen);
    await page.mouse.move(120, 320);
    await waitFor(() => info.get().readThrough === sequence, 'the read marker after input');
    await skip(-180_000);
  });

  it('calls groups channels in the console', async () => {
    await page.evaluate(`location.hash = '#/admin'`);
    await page.getByRole('link', { name: 'Channels', exact: true }).waitFor();
  });

  it('does not reveal a message that the user can no longer read', async () => {
    const sequence = await post(team, 'The secret plan');
    const { itemId, version } = await createScheduled(ana.client, {
      conversationId: team.id,
      sequence,
      dueTimeMs: Date.now() + 3_600_000,
    });
    await ana.client.conversation(team.id).members.leave();
    await ana.client.call('Schedule.Update', { itemId, version, dueTimeMs: 1 });
    await waitForPush('You asked to be reminded about a message.');
    assert.deepEqual(pageErrors, []);
  });
});
