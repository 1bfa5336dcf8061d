// @requires chromium postfix openssl root
// @covers services/import-export/jobs services/accounts/identity/invitations/claim clients/web/src/admin/import clients/web/src/admin/claim clients/web/src/sidebar
/**
 * Follows docs/administer/move-from-slack.md with only a browser and a mail server, and then a team's first day in the
 * workspace layout. Set SCREENSHOTS to a folder to save the main screens.
 */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MailServer } from '../providers/mail-server.ts';
import { createZip } from '../harness/users/import-job-client.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { openBrowser } from './browser.ts';
import { recordConnections } from './call-actions.ts';
import { RunningServer } from './running-server.ts';
import { writeSlackExport } from './slack-export.ts';
import { SLACK_TOKEN, SlackMock } from './slack-mock.ts';
import { USERNAMES } from './slack-workspace.ts';
import {
  closeDevice,
  type Device,
  LIGHT_DEVICE,
  openDevice,
  pageErrors,
  PASSWORD,
} from './user-actions.ts';
import {
  activate,
  choose,
  getChat,
  getMessage,
  getThread,
  openMenu,
  post,
  press,
} from './workspace-actions.ts';
import { PseudoLocale } from './pseudo-locale.ts';

const DESKTOP = { viewport: { width: 1280, height: 800 } };
const PHONE = { viewport: { width: 390, height: 844 }, hasTouch: true, isMobile: true };
const JOB = { timeout: 240_000 };

describe('moving day', function () {
  // Stop at the first failure, because each test depends on the previous one.
  this.bail(true);
  const slack = new SlackMock();
  const mail = new MailServer(USERNAMES);
  const server = new RunningServer((url) => ({
    ...mail.settings,
    PARLEY_PUBLIC_URL: url,
    PARLEY_SLACK_URL: slack.url,
  }));
  const pseudoLocale = new PseudoLocale();
  const devices: Device[] = [];
  let browser: Browser;
  /** The admin. */
  let ana: Page;
  /** Ben uses a phone. */
  let ben: Page;
  let chloe: Page;
  let dev: Page;
  let grace: Page;
  let lena: Page;

  before(async () => {
    await Promise.all([slack.start(), mail.start()]);
    [browser] = await Promise.all([openBrowser(), server.start()]);
    ana = await openPage();
  });
  afterEach(() => assert.deepEqual(pageErrors, []));
  after(async () => {
    slack.stop();
    await Promise.all(devices.map(closeDevice));
    await Promise.all([browser.close(), server.stop(), mail.stop()]);
  });

  async function openPage(screen: BrowserContextOptions = DESKTOP): Promise<Page> {
    const permissions = ['microphone', 'clipboard-read', 'clipboard-write'];
    const options = { ...LIGHT_DEVICE, ...screen, permissions };
    const device = await openDevice(browser, () => server.url, options);
    devices.push(device);
    await device.context.addInitScript(recordConnections);
    await pseudoLocale.install(device.context);
    return device.context.newPage();
  }

  async function claimAccount(username: string, screen?: BrowserContextOptions): Promise<Page> {
    const link = await mail.waitForLink(`${username}@example.org`);
    const page = await openPage(screen);
    await page.goto(link.pathname + link.search);
    await page.getByLabel('Password', { exact: true }).fill(PASSWORD);
    await activate(page.locator('[type=submit]'));
    await getRow(page, 'engineering').waitFor();
    return page;
  }

  it('sets up a server for a team', async () => {
    await ana.goto(await waitFor(() => /\/setup#\S+/.exec(server.log)?.[0], 'the setup link'));
    await ana.getByLabel('Workspace name').fill('Northwind');
    await ana.getByLabel('Who it’s for').selectOption('A team');
    await ana.getByRole('switch', { name: 'Import history' }).click();
    await ana.getByLabel('Your name').fill('Ana Ruiz');
    await ana.getByLabel('Username').fill('ana');
    await ana.getByLabel('Password', { exact: true }).fill(PASSWORD);
    await press(ana, 'Create workspace');
    await ana.getByRole('heading', { name: 'Upload your export' }).waitFor();
  });

  it('imports the export with its linked files', async () => {
    const buffer = await zipExport(join(server.dataDir, '../slack'), slack.url);
    const file = { name: 'Northwind Slack export.zip', buffer, mimeType: 'application/zip' };
    await ana.getByLabel('Choose file').setInputFiles(file);
    await ana.getByRole('heading', { name: 'Ready to import' }).waitFor(JOB);
    assert.deepEqual(slack.requests, []);
    await ana.getByLabel('Slack token').fill(SLACK_TOKEN);
    await press(ana, 'Start import');
    await ana.getByText('Import complete').waitFor(JOB);
  });

  it('emails the invitations', async () => {
    await ana.getByRole('link', { name: 'Invite people' }).click();
    await ana.getByText('1 of 30 arrived').waitFor();
    await press(ana, 'Email 29 people');
    await ana.getByRole('group').getByRole('button', { name: 'Email 29 people' }).click();
    await ana.getByText('Emailed 29 people.').waitFor(JOB);
    assert.match(mail.read('ben@example.org')[0]?.text ?? '', /^Northwind has moved its chat/);
  });

  it('shows five arrivals, whose history starts as read', async () => {
    ben = await claimAccount('ben', PHONE);
    chloe = await claimAccount('chloe');
    dev = await claimAccount('dev');
    grace = await claimAccount('grace');
    lena = await claimAccount('lena');
    await ana.getByText('6 of 30 arrived').waitFor();
    for (const page of [ben, chloe, dev, grace, lena])
      assert.equal(await page.locator('.side-row[data-unread=true], .badge').count(), 0);
  });

  it('lets the admin add a user group of imported users', async () => {
    await ana.getByRole('link', { name: 'User groups' }).click();
    await ana.getByLabel('Handle').fill('oncall');
    await press(ana, 'Create user group');
    await ana.getByLabel('Add a member').fill('ana');
    await press(ana, 'Add Ana Ruiz');
    await ana.getByRole('button', { name: 'Remove Ana Ruiz' }).waitFor();
    await ana.getByRole('link', { name: 'Back to chats' }).click();
    await openMenu(getRow(ana, 'engineering'));
    await choose(ana, 'Star');
  });

  it('shows a channel with a poll in bold, and counts a mention', async () => {
    await openRow(lena, 'random');
    await press(lena, 'Attach and more');
    await choose(lena, 'Create a poll');
    await lena.getByLabel('Question').fill('Where should we eat?');
    await lena.getByLabel('Option 1').fill('Ramen');
    await lena.getByLabel('Option 2').fill('Tacos');
    await press(lena, 'Send poll');
    await openRow(lena, 'general');
    await post(getChat(lena), 'Welcome to Parley, @ben');
    await getRow(ben, 'general').locator('.badge', { hasText: /^1 / }).waitFor();
    await getRow(ben, 'random').and(ben.locator('[data-unread=true]')).waitFor();
    assert.equal(await getRow(ben, 'random').locator('.badge').count(), 0);
    await checkAccessibility(ben, 'day sidebar');
    await openRow(ben, 'random');
    await ben.locator('.poll-option', { hasText: 'Tacos' }).tap();
    await press(ben, 'Back to conversations');
    await openRow(lena, 'random');
    await lena.getByText('1 voted').waitFor();
    await lena.close();
  });

  it('notifies the followers of an imported thread, which has its fetched file', async () => {
    await openRow(dev, 'engineering');
    await getChat(dev).locator('.thread-link').last().click();
    await getThread(dev).getByText('rollout.csv').waitFor();
    await post(getThread(dev), 'The migration ran on staging.');
    await chloe.locator('[data-view=threads]:visible').click();
    await chloe.locator('[data-thread]').getByText('The migration ran on staging.').waitFor();
    assert.equal(await getRow(chloe, 'engineering').locator('.badge').count(), 0);
  });

  it('shows a status beside the name', async () => {
    await dev.locator('.side-me').click();
    await dev.getByRole('button', { name: 'In a meeting' }).click();
    await dev.getByLabel('Status text').press('Enter');
    await openRow(chloe, 'engineering');
    await getChat(chloe).getByRole('img', { name: 'In a meeting' }).last().waitFor();
  });

  it('encrypts an imported DM, and sends from two tabs', async () => {
    await openRow(ana, 'Ben Okafor');
    await press(ana, 'Details');
    await press(ana, 'Turn on encryption');
    await ana.getByRole('group').getByRole('button', { name: 'Turn on', exact: true }).click();
    await getChat(ana).getByText('turned on end-to-end encryption').waitFor();
    await press(ana, 'Close details');
    const tab = await ana.context().newPage();
    await tab.goto(ana.url());
    await post(getChat(tab), 'The door code is 4711.');
    await getMessage(getChat(ana), 'door code').waitFor();
    await post(getChat(ana), 'Please keep it private.');
    await getRow(ben, 'Ana Ruiz').locator('.badge', { hasText: '2' }).waitFor();
    await openRow(ben, 'Ana Ruiz');
    for (const text of ['Sure, see you then.', 'door code', 'keep it private'])
      await getMessage(getChat(ben), text).waitFor();
    await post(getChat(ben), 'Got it.');
    await getMessage(getChat(tab), 'Got it.').waitFor();
    await tab.close();
    await press(ben, 'Back to conversations');
  });

  it('posts a webhook’s card to an imported channel, and counts a user group mention', async () => {
    await openRow(ana, 'engineering');
    await getChat(ana).getByRole('button', { name: '14 members' }).click();
    await press(ana, 'Webhooks');
    await ana.getByLabel('Webhook name').fill('Release Bot');
    await press(ana, 'Create webhook');
    const url = await waitFor(() => ana.evaluate(() => navigator.clipboard.readText()), 'the URL');
    await ana.keyboard.press('Escape');
    await press(ana, 'Close details');
    await openRow(ana, 'Priya Nair');
    const card = {
      color: 'danger',
      title: 'Deployment 412 failed',
      text: 'A migration timed out.',
    };
    const body = JSON.stringify({ attachments: [card] });
    assert.equal(await (await fetch(url, { method: 'POST', body })).text(), 'ok');
    await openRow(grace, 'engineering');
    await getChat(grace).getByText(card.title).waitFor();
    await post(getChat(grace), '@oncall can you take a look? Details are in #deploys.');
    await getRow(ana, 'engineering').locator('.badge', { hasText: /^1 / }).waitFor();
  });

  it('shows a Join banner for a channel call, and rings nobody', async () => {
    await press(grace, 'Voice call');
    for (const page of [ana, ben]) {
      await getRow(page, 'engineering').locator('[data-mark=phone]').waitFor();
      await openRow(page, 'engineering');
      await page.getByText('Grace is in a call').waitFor();
      assert.equal(await page.getByRole('region', { name: 'Incoming call' }).count(), 0);
    }
    await getChat(ben).locator('.thread-link img').first().waitFor();
    await checkAccessibility(ben, 'day channel');
    await getChat(ana).getByRole('button', { name: '5 replies' }).click();
    await getThread(ana).locator('.mark-new + .row', { hasText: 'ran on staging' }).waitFor();
    await checkAccessibility(ana, 'day channel');
    await press(grace, 'Hang up');
    await ana.locator('.call-banner').waitFor({ state: 'detached' });
  });

  it('fits the toolbar into the thread panel, where the arrow keys skip hidden buttons', async () => {
    const toolbar = getThread(ana).getByRole('toolbar', { name: 'Formatting' });
    assert.equal(await toolbar.evaluate((bar) => bar.scrollWidth - bar.clientWidth), 0);
    await toolbar.getByRole('button', { name: 'Italic' }).press('ArrowRight');
    await toolbar.getByRole('button', { name: 'Code' }).and(ana.locator(':focus')).waitFor();
  });

  it('finds a reply in an old imported thread', async () => {
    await chloe.keyboard.press('Control+k');
    await chloe.keyboard.type('certificate');
    await chloe.locator('[data-found]', { hasText: 'storage proxy' }).click();
    await getMessage(getThread(chloe), 'storage proxy').waitFor();
  });

  it('shows no untranslated or clipped text in a pseudo-locale', () =>
    assert.deepEqual(pseudoLocale.listProblems(), []));
});

function getRow(page: Page, name: string): Locator {
  return page.locator('.side-row', { has: page.getByText(name, { exact: true }) });
}

async function openRow(page: Page, name: string): Promise<void> {
  await activate(getRow(page, name));
  await getChat(page).locator('.head h1', { hasText: name }).waitFor();
}

async function zipExport(folder: string, slackUrl: string): Promise<Buffer> {
  await writeSlackExport(folder, slackUrl);
  const paths = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const files = paths
    .filter((path) => path.endsWith('.json'))
    .map((path) => [path, readFileSync(join(folder, path))] as const);
  return createZip(Object.fromEntries(files));
}
