// @requires chromium
// @covers services/import-export clients/web/src/channels clients/react/src/channels clients/web/src/threads clients/react/src/threads
/** A team of 30 moves from Slack to a new server and works there for a day, on a desktop and on touch phones. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { importSlackExport } from './slack-export.ts';
import { find, getComposer, pageErrors, PASSWORD, signIn, waitForReady } from './user-actions.ts';
import {
  activate,
  choose,
  getChat,
  getListRow,
  getMessage,
  getThread,
  openChat,
  openMenu,
  openTab,
  post,
  press,
} from './workspace-actions.ts';
import { PseudoLocale } from './pseudo-locale.ts';

const DESKTOP = { viewport: { width: 1280, height: 820 } };
const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };

describe('a working day in a workspace imported from Slack', function () {
  // Stop at the first failure, because each test depends on the previous one.
  this.bail(true);
  // This file is in no group, so the fixture's server starts empty.
  const fixture = new BrowserFixture();
  const { server } = fixture;
  const pseudoLocale = new PseudoLocale();
  /** The admin, at her desktop. */
  let ana: Page;
  /** A member, on his phone. */
  let ben: Page;
  let links: ReadonlyMap<string, string>;

  before(async () => {
    await fixture.start();
    const openPage = async (screen: typeof DESKTOP): Promise<Page> => {
      const { context } = await fixture.newDevice(screen);
      await pseudoLocale.install(context);
      return context.newPage();
    };
    ana = await openPage(DESKTOP);
    ben = await openPage(PHONE);
  });
  afterEach(() => assert.deepEqual(pageErrors, []));
  after(() => fixture.stop());

  it('sets up the server for an import', async () => {
    await ana.goto(await waitFor(() => /\/setup#\S+/.exec(server.log)?.[0], 'the setup link'));
    await ana.getByLabel('Workspace name').fill('Northwind');
    await ana.getByLabel('Who it’s for').selectOption('Friends and family');
    await ana.getByRole('switch', { name: 'Import history' }).click();
    await ana.getByLabel('Your name').fill('Ana Ruiz');
    await ana.getByLabel('Username').fill('ana');
    await ana.getByLabel('Password', { exact: true }).fill(PASSWORD);
    await checkAccessibility(ana, 'setup');
    await press(ana, 'Create workspace');
    await ana.waitForURL('**/#/admin/import');
    await ana.getByRole('link', { name: 'Back to chats' }).click();
  });

  it('imports the export while the admin is signed in', async () => {
    const result = await importSlackExport(server);
    assert.match(result.output, /Imported 144 messages in 9 conversations/);
    assert.doesNotMatch(result.output, /WARNING/);
    links = result.links;
    assert.equal(links.size, 29);
    await getListRow(ana, 'The candidate accepted').waitFor();
    await press(ana, 'Not now');
    await openChat(ana, 'general');
    await press(ana, 'Members and details');
    await ana.getByRole('switch', { name: 'Default channel', checked: true }).waitFor();
    await checkAccessibility(ana, 'default channel');
    await press(ana, 'Show all members');
    await ana.locator('.member-list > li').nth(29).waitFor();
    await press(ana, 'Members and details');
  });

  it('lets a member claim his account and find his history already read', async () => {
    await ben.goto(`/${links.get('ben')}`);
    await ben.getByLabel('Password', { exact: true }).fill(PASSWORD);
    await checkAccessibility(ben, 'claim');
    await ben.locator('[type=submit]').tap();
    await waitForReady(ben);
    await getListRow(ben, 'Sure, see you then.').waitFor();
    await checkAccessibility(ben, 'chats');
    assert.equal(await ben.locator('.list-row .badge').count(), 0);
  });

  it('browses, previews and joins channels', async () => {
    await openTab(ben, 'channels');
    await ben.getByLabel('Show archived').tap();
    await getListRow(ben, 'office-move').waitFor();
    assert.deepEqual(await ben.locator('.channel-list .name').allInnerTexts(), [
      'design',
      'engineering',
      'general',
      'office-move',
      'random',
      'summer-party',
    ]);
    await checkAccessibility(ben, 'directory');
    await getListRow(ben, 'design').tap();
    await ben.getByText('tabs or a list?').waitFor();
    await ben.getByText('2 replies').waitFor();
    await checkAccessibility(ben, 'preview');
    await press(ben, 'Join channel');
    const chart = ben.locator('.picture > img:not(.tiny)');
    await chart.evaluate((image: HTMLImageElement) => image.decode());
    await checkAccessibility(ben, 'joined channel');
  });

  it('hides a private channel from an outsider’s search and from a link', async () => {
    await find(ana, 'budget');
    await ana.locator('[data-found]', { hasText: 'salary' }).click();
    await getMessage(getChat(ana), 'salary').waitFor();
    await openTab(ben, 'chats');
    await find(ben, 'budget');
    await getListRow(ben, 'training budget').waitFor();
    await checkAccessibility(ben, 'search');
    assert.equal(await ben.getByText(/salary|leadership/).count(), 0);
    await ben.getByRole('search').getByRole('button').tap();
    await ben.goto(`/${new URL(ana.url()).hash}`);
    await getChat(ben).getByText('This chat is private').waitFor();
    await checkAccessibility(ben, 'private link');
    assert.equal(await ben.getByText(/salary|leadership/).count(), 0);
  });

  it('searches into an old thread', async () => {
    await ana.getByRole('searchbox').fill('certificate in:engineering from:elif');
    await ana.locator('[data-found]', { hasText: 'storage proxy' }).click();
    await getThread(ana).locator('.row:focus', { hasText: 'storage proxy' }).waitFor();
    await getMessage(getThread(ana), 'nightly export').waitFor();
    await checkAccessibility(ana, 'search into a thread');
    await ana.getByRole('searchbox').press('Escape');
    await openChat(ana, 'Priya Nair');
  });

  it('answers an imported thread, which notifies a participant in Threads', async () => {
    await openChat(ben, 'engineering');
    await getMessage(getChat(ben), 'Thursday at 10:00').waitFor();
    assert.equal(await getMessage(getChat(ben), 'The API is ready').count(), 0);
    await checkAccessibility(ben, 'channel');
    await getChat(ben).getByText('4 replies').tap();
    await getThread(ben).getByText('46 B').waitFor();
    await post(getThread(ben), 'I can write the release notes.');
    await getThread(ben).getByText('5 replies').waitFor();
    await checkAccessibility(ben, 'thread');
    await ana.locator('[data-view=threads] .badge').getByText('1').click();
    const unread = ana.locator('[data-thread]', { hasText: 'Version 2.4' }).getByText('1 new');
    await unread.waitFor();
    await checkAccessibility(ana, 'threads');
    await unread.click();
    await getMessage(getThread(ana), 'release notes').waitFor();
    await getThread(ana).getByText('1 new message').waitFor();
    assert.match(await getThread(ana).innerText(), /Thursday at 10:00.*1 new message/s);
    await ana.locator('[data-view=threads] .badge').waitFor({ state: 'detached' });
    await openTab(ana, 'chats');
    await checkAccessibility(ana, 'thread');
    await openTab(ben, 'threads');
    await post(getThread(ana), 'Yes please, thank you!');
    await ben.locator('[data-thread]').getByText('1 new').tap();
    await getMessage(getThread(ben), 'Yes please').waitFor();
    await ben.locator('[data-view=threads] .badge').waitFor({ state: 'detached' });
  });

  it('counts only mentions in a mentions-only channel, and lists them in Activity', async () => {
    await openChat(ben, 'random');
    await ben.locator('.head-who').tap();
    await ben.getByLabel('Notify me about').selectOption({ label: 'Mentions only' });
    await checkAccessibility(ben, 'details');
    await ben.goBack();
    await openTab(ben, 'chats');
    await waitFor(async () => (await ben.title()) === 'Northwind', 'no count in the title');
    await openChat(ana, 'random');
    await post(getChat(ana), 'Who left a blue umbrella in the lobby?');
    await getListRow(ben, 'umbrella').waitFor();
    assert.equal(await ben.title(), 'Northwind');
    await post(getChat(ana), '@ben are you joining us for lunch?');
    await waitFor(async () => (await ben.title()).startsWith('(1)'), 'one mention in the title');
    await checkAccessibility(ben, 'mention');
    await openTab(ben, 'activity');
    const mention = ben.getByRole('button', { name: /Mentioned you.*lunch/ });
    await mention.waitFor();
    await checkAccessibility(ben, 'activity');
    await mention.tap();
    await getMessage(getChat(ben), 'lunch').waitFor();
  });

  it('holds a poll', async () => {
    await press(ana, 'Attach and more');
    await choose(ana, 'Create a poll');
    await ana.getByLabel('Question').fill('Where should we eat?');
    for (const [i, option] of ['Ramen', 'Tacos', 'Salad bar'].entries())
      await ana.getByLabel(`Option ${i + 1}`).fill(option);
    await checkAccessibility(ana, 'new poll');
    await press(ana, 'Send poll');
    for (const page of [ben, ana])
      await activate(page.locator('.poll-option', { hasText: 'Tacos' }));
    for (const page of [ben, ana]) await page.getByText('2 voted').waitFor();
    await getListRow(ana, 'random')
      .getByText(/eat\?$/)
      .waitFor();
    await checkAccessibility(ben, 'poll');
  });

  it('saves a message and sets a reminder', async () => {
    await openMenu(getMessage(getChat(ben), 'umbrella'));
    await checkAccessibility(ben, 'message menu');
    await choose(ben, 'Save for later');
    await openMenu(getMessage(getChat(ben), 'lunch'));
    await choose(ben, 'Remind me');
    await ben.getByText('In 1 hour').tap();
    await checkAccessibility(ben, 'new reminder');
    await press(ben, 'Set reminder');
    await openTab(ben, 'later');
    await getListRow(ben, 'umbrella').waitFor();
    await checkAccessibility(ben, 'saved');
    await press(ben, 'Reminders');
    await ben.locator('.scheduled-list').getByText('lunch').waitFor();
    await checkAccessibility(ben, 'reminders');
  });

  it('schedules a message, and then sends it early', async () => {
    await getComposer(ana).fill('The table is booked for 12:30.');
    await press(ana, 'Attach and more');
    await choose(ana, 'Schedule message');
    await ana.getByText('Next week').click();
    await checkAccessibility(ana, 'schedule');
    await press(ana, 'Schedule');
    await openTab(ana, 'later');
    await press(ana, 'Scheduled');
    await ana.locator('.scheduled-list').getByText('table is booked').waitFor();
    await checkAccessibility(ana, 'scheduled');
    await openChat(ben, 'random');
    assert.equal(await getMessage(getChat(ben), 'table is booked').count(), 0);
    await press(ana, 'Send now');
    await getMessage(getChat(ben), 'table is booked').waitFor();
  });

  it('continues a draft on a second device', async () => {
    await openChat(ana, 'Ben Okafor');
    await getComposer(ana).fill('Running five minutes late');
    const phone = await signIn(await fixture.newDevice(PHONE), 'ana');
    await phone.getByText('Draft: Running five minutes late').tap();
    await press(phone, 'Send');
    await waitFor(async () => (await getComposer(ana).inputValue()) === '', 'an empty draft');
    await openChat(ben, 'Ana Ruiz');
    await getMessage(getChat(ben), 'five minutes late').waitFor();
    await checkAccessibility(ben, 'direct message');
    await phone.close();
  });

  it('archives a finished channel and files another in a folder', async () => {
    await openChat(ben, 'summer-party');
    await openChat(ana, 'summer-party');
    await press(ana, 'Members and details');
    await press(ana, 'Archive for everyone');
    await press(ana, 'Archive');
    await ben.getByText('This chat is archived.').waitFor();
    await checkAccessibility(ben, 'archived channel');
    await press(ana, 'Members and details');
    await openMenu(getListRow(ana, 'design'));
    await checkAccessibility(ana, 'chat menu');
    await choose(ana, 'Move to folder');
    await ana.getByLabel('New folder').fill('Product');
    await ana.keyboard.press('Enter');
    await ana.locator('.folder-bar').getByText('Product').click();
    await getListRow(ana, 'random').waitFor({ state: 'detached' });
    await getListRow(ana, 'design').click();
    await openMenu(getMessage(getChat(ana), 'deck picker'));
    await checkAccessibility(ana, 'folder and message menu');
  });

  it('warns when another import brings channel names that are taken', async () => {
    const { output } = await importSlackExport(server, '--source', 'subsidiary');
    assert.match(output, /WARNING.*same name as an existing channel/s);
  });

  it('shows no untranslated or clipped text in a pseudo-locale', () =>
    assert.deepEqual(pseudoLocale.listProblems(), []));
});
