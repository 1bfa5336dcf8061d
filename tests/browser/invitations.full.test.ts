// @requires chromium postfix openssl root
// @covers services/import-export services/accounts/identity/invitations/claim services/accounts/identity/invitations/pg-claims clients/web/src/admin/claim
/** Imports a Slack export whose files are on a mock of Slack, and invites its users through a real mail server. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Browser, Locator, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { CLEAN_ENV } from '../harness/clean-env.ts';
import { MailServer } from '../providers/mail-server.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, logIn } from './api.ts';
import { openBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';
import { writeSlackExport } from './slack-export.ts';
import { ROLLOUT_CSV, SLACK_TOKEN, SlackMock } from './slack-mock.ts';
import { NAMES, USERNAMES } from './slack-workspace.ts';
import { LIGHT_DEVICE, openDevice, pageErrors, PASSWORD, signUp } from './user-actions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

interface Message {
  readonly content?: {
    readonly message?: {
      readonly text?: { readonly body: string; readonly entities?: Record<string, string>[] };
      readonly attachments?: readonly { readonly mediaId: string; readonly name: string }[];
    };
  };
}

describe('moving a team from Slack', function () {
  // Stop at the first failure, because each test depends on the previous one.
  this.bail(true);
  const slack = new SlackMock();
  // Zoe's address in the export is out of date.
  const mail = new MailServer([...USERNAMES.filter((name) => name !== 'zoe'), 'zoe.clarke']);
  let hasMail = false;
  const server = new RunningServer((url) =>
    hasMail ? { ...mail.settings, PARLEY_PUBLIC_URL: url } : {},
  );
  const folder = join(server.dataDir, '../slack');
  let browser: Browser;
  /** The admin's page and token. */
  let page: Page;
  let token = '';
  const userIds = new Map<string, string>();

  before(async () => {
    await Promise.all([slack.start(), mail.start(), server.start()]);
    browser = await openBrowser();
    const options = { ...LIGHT_DEVICE, viewport: { width: 1280, height: 800 } };
    page = await signUp(await openDevice(browser, () => server.url, options), 'ana', 'Ana Ruiz');
    await parley(['user', 'role', 'ana', 'admin']);
    ({ token } = await logIn(server.url, 'ana'));
    await writeSlackExport(folder, slack.url);
  });
  afterEach(() => assert.deepEqual(pageErrors, []));
  after(async () => {
    slack.stop();
    await Promise.all([browser.close(), server.stop(), mail.stop()]);
  });

  function parley(args: string[], env = {}): Promise<{ code: unknown; output: string }> {
    const all = { ...CLEAN_ENV, PARLEY_DATA_DIR: server.dataDir, PARLEY_SLACK_URL: slack.url };
    return new Promise((done) => {
      execFile(
        process.execPath,
        [PARLEY, ...args],
        { env: { ...all, ...env } },
        (error, out, log) => done({ code: error?.code ?? 0, output: out + log }),
      );
    });
  }
  const importExport = (slackToken: string): ReturnType<typeof parley> =>
    parley(['import', folder, '--existing', 'same', '--fetch-files'], { SLACK_TOKEN: slackToken });
  const admin = async <T = Record<string, unknown>>(method: string, request = {}): Promise<T> =>
    (await call(`POST ${server.url}/parley.admin.v1.AdminService/${method}`, request, token)) as T;
  async function get<T = Record<string, unknown>>(path: string, as = token): Promise<T> {
    const headers = { authorization: `Bearer ${as}` };
    const response = await fetch(`${server.url}/v1/${path}`, { headers });
    assert.equal(response.status, 200, path);
    return (await response.json()) as T;
  }
  async function readChannel(name: string) {
    type Channels = { channels: { conversationId: string }[] };
    const id = (await get<Channels>(`channels?query=${name}`)).channels[0]?.conversationId ?? '';
    const { messages } = await get<{ messages: Message[] }>(`conversations/${id}/messages`);
    return { id, contents: messages.flatMap(({ content }) => content?.message ?? []) };
  }
  /** Returns true if the link set the account's password. */
  async function claim(link: URL | string): Promise<boolean> {
    const { invite: inviteCode, username } = Object.fromEntries(new URL(link).searchParams);
    const response = await fetch(`${server.url}/v1/auth/signup`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ username, inviteCode, password: PASSWORD }),
    });
    return response.ok;
  }
  async function mailTo(username: string, resend = false): Promise<string | undefined> {
    const request = { userIds: [userIds.get(username)], resend };
    return (await admin<{ results: { outcome: string }[] }>('MailClaims', request)).results[0]
      ?.outcome;
  }
  const getVerifiedEmail = async (user: string): Promise<unknown> =>
    (await admin('GetSignIn', { user }))['email'];
  const press = (name: string): Promise<void> =>
    page.getByRole('button', { name, exact: true }).click();
  const row = (hasText: string): Locator => page.locator('.claim-row', { hasText });
  async function openConsole(path: string): Promise<void> {
    await page.goto(`/#/admin/${path}`);
    await page.reload();
  }

  it('imports nothing if Slack answers with its sign-in page', async () => {
    const { code, output } = await importExport('');
    assert.notEqual(code, 0);
    assert.match(output, /cannot be fetched.*Slack token.*Nothing was imported/s);
    assert.equal((await admin('ListClaims'))['total'], undefined);
  });

  it('fetches files, photos and custom emoji', async () => {
    const { code, output } = await importExport(SLACK_TOKEN);
    assert.equal(code, 0, output);
    assert.match(output, /Fetched linked files: 2 of 2, photos: 24 of 24, emoji: 2 of 2/);
    assert.doesNotMatch(output + server.log, /xox[pe]-|WARNING/);
    type Users = { users: { userId: string; username: string }[] };
    for (const { username, userId } of (await admin<Users>('ListUsers')).users)
      userIds.set(username, userId);
    const ben = await get(`users/${userIds.get('ben')}`);
    assert.deepEqual(
      [ben['displayName'], ben['title'], ben['timeZone']],
      ['Ben Okafor', 'Software Engineer', 'Europe/London'],
    );
    const photo = await fetch(`${server.url}/v1/pictures/${String(ben['pictureMediaId'])}`);
    assert.match(photo.headers.get('content-type') ?? '', /^image\//);
    const { emoji } = await get<{ emoji: { name: string }[] }>('emoji');
    assert.deepEqual(emoji.map(({ name }) => name).sort(), ['ship_it', 'shipit']);
    const { id, contents } = await readChannel('engineering');
    const { messages } = await get<{ messages: (Message & { sequence: number })[] }>(
      `conversations/${id}/messages`,
    );
    const root = messages.find(({ content }) => content?.message?.text?.body.includes('2.4'));
    const thread = await get(`conversations/${id}/threads/${root?.sequence}`);
    const mediaId = /med_\w+/.exec(JSON.stringify(thread))?.[0];
    const { url } = await get<{ url: string }>(`media/${mediaId}`);
    assert.equal(await (await fetch(new URL(url, server.url))).text(), ROLLOUT_CSV);
    assert.doesNotMatch(JSON.stringify([contents, thread]), /xoxe/);
  });

  it('keeps the colors of bot posts, links public channels, and does not name private ones', async () => {
    const { contents } = await readChannel('deploys');
    assert.match(JSON.stringify(contents), /card_red/);
    assert.match(JSON.stringify(contents), /card_green/);
    const { text } = contents.find((each) => each.text?.body.startsWith('Rolled back')) ?? {};
    assert.match(text?.body ?? '', /in #engineering, and #private-channel knows/);
    assert.deepEqual(
      text?.entities?.map(({ type, conversationId }) => [type, conversationId]),
      [['channel', (await readChannel('engineering')).id]],
    );
  });

  it('does not store or download files twice when the import is repeated', async () => {
    const before = await readChannel('design');
    slack.requests.length = 0;
    assert.equal((await importExport(SLACK_TOKEN)).code, 0);
    assert.deepEqual(await readChannel('design'), before);
    // The one request checks the access.
    assert.equal(slack.requests.filter((path) => /files-pri|avatars/.test(path)).length, 1);
  });

  it('starts with nothing unread, including mentions, threads and reactions', async () => {
    assert.deepEqual((await get('activity'))['items'] ?? [], []);
    const state = JSON.stringify([await get('conversations'), await get('threads')]);
    assert.match(state, /"following":true/);
    assert.doesNotMatch(state, /"(unread|mention)Count":[1-9]/);
  });

  it('counts a channel’s imported messages in the console', async () => {
    await openConsole(`groups/${(await readChannel('engineering')).id}`);
    await page.locator('.admin-facts > div', { hasText: 'Messages' }).getByText('131').waitFor();
  });

  let csv: string[][] = [];

  it('offers a download with addresses while email is not configured', async () => {
    await openConsole('invitations');
    await page.getByText('1 of 30 arrived').waitFor();
    await page.getByText('set PARLEY_SMTP_URL').waitFor();
    await assert.rejects(mailTo('ben'), /set PARLEY_SMTP_URL/);
    const download = page.waitForEvent('download');
    await press('Download 29 links (CSV)');
    const lines = readFileSync(await (await download).path(), 'utf8')
      .trim()
      .split('\r\n');
    csv = lines.slice(1).map((line) => line.slice(1, -1).split('","'));
    assert.equal(csv.length, 29);
    const [username, name, , email] = csv[0] ?? [];
    assert.deepEqual([username, name, email], ['aiden', 'Aiden Ross', 'aiden@example.org']);
    await row('Aiden Ross').getByText('Link created').waitFor();
    await checkAccessibility(page, 'invitations without email');
  });

  it('does not verify an imported address, even if a downloaded link claims the account', async () => {
    assert.equal(await getVerifiedEmail('aiden'), undefined);
    assert.ok(await claim(csv[0]?.[2] ?? ''));
    assert.equal(await getVerifiedEmail('aiden'), undefined);
    await page.getByText('2 of 30 arrived').waitFor();
    await row('Aiden Ross').getByText('Arrived').waitFor();
  });

  it('emails selected people, and then the rest except disabled accounts and bots', async () => {
    hasMail = true;
    await server.kill();
    await server.start();
    await admin('DisableUser', { user: 'dana' });
    await openConsole('invitations');
    await page.getByRole('checkbox', { name: 'Select Ben Okafor' }).press('Space');
    await press('Email 1 person');
    await page.getByRole('group').getByRole('button', { name: 'Email 1 person' }).click();
    await page.getByText('Emailed 1 person.').waitFor();
    assert.deepEqual(
      mail.read().map(({ to }) => to),
      ['ben@example.org'],
    );
    await press('Email 26 people');
    await checkAccessibility(page, 'invitations question');
    await press('Email 26 people');
    await page.getByText('Emailed 25 people. 1 person could not be emailed.').waitFor();
    await row('Zoe Clarke').getByText('the mail server rejected this address').waitFor();
    const received = mail.read().map(({ to }) => to);
    assert.deepEqual([received.length, new Set(received).size], [26, 26]);
    await checkAccessibility(page, 'invitations');
  });

  it('sends no second email when a call is repeated', async () => {
    assert.equal(await mailTo('ben'), 'already_sent');
    assert.equal(await mailTo('sam', true), 'already_sent');
    for (const name of ['ana', 'dana', 'deploybot'])
      assert.equal(await mailTo(name), 'not_invitable');
    assert.equal(mail.read().length, 26);
    assert.doesNotMatch(JSON.stringify(await admin('ListAudit')) + server.log, /ben@example/);
  });

  it('verifies the address of a user who follows the emailed link', async () => {
    const link = await mail.waitForLink('ben@example.org');
    const ben = await (await openDevice(browser, () => server.url, LIGHT_DEVICE)).context.newPage();
    assert.equal(link.origin, server.url);
    await ben.goto(link.pathname + link.search);
    await ben.getByLabel('Password', { exact: true }).fill(PASSWORD);
    await ben.locator('[type=submit]').click();
    await page.getByText('3 of 29 arrived').waitFor();
    await waitFor(async () => (await getVerifiedEmail('ben')) === 'ben@example.org', 'the address');
    await ben.close();
  });

  it('revokes all of a person’s links, and sends a new one', async () => {
    const old = await mail.waitForLink('chloe@example.org');
    await press('Revoke: Chloe Martin');
    await row('Chloe Martin').getByText('Revoked').waitFor();
    assert.equal(await claim(old), false);
    assert.equal(await claim(csv.find(([name]) => name === 'chloe')?.[2] ?? ''), false);
    await press('Send: Chloe Martin');
    await row('Chloe Martin').getByText('Emailed 1 person.').waitFor();
    assert.ok(await claim(await mail.waitForLink('chloe@example.org')));
  });

  it('corrects an address on a phone, which revokes the earlier links', async () => {
    await page.setViewportSize({ width: 390, height: 844 });
    await checkAccessibility(page, 'invitations');
    await page.getByLabel('Name or email address').fill('zoe@');
    await row('Aiden Ross').waitFor({ state: 'detached' });
    await press('Edit address: Zoe Clarke');
    const field = page.getByLabel('Email address', { exact: true });
    await field.fill('zoe');
    await field.press('Enter');
    await page.getByText('invalid email address').waitFor();
    await checkAccessibility(page, 'invitation address');
    await page.setViewportSize({ width: 320, height: 640 });
    assert.ok(
      await page.locator('.admin-body').evaluate((body) => body.scrollWidth <= body.clientWidth),
    );
    await page.getByLabel('Name or email address').fill('zoe');
    await field.fill('zoe.clarke@example.org');
    await field.press('Enter');
    await row('zoe.clarke@example.org').getByText('Not invited yet').waitFor();
    assert.equal(await claim(csv.find(([name]) => name === 'zoe')?.[2] ?? ''), false);
    await press('Send: Zoe Clarke');
    assert.ok(await claim(await mail.waitForLink('zoe.clarke@example.org')));
  });

  it('sorts People by name, across pages, and filters the unclaimed accounts', async () => {
    type Users = { users: { userId: string; displayName: string }[] };
    const first = await admin<Users>('ListUsers', { sortByName: true, limit: 2 });
    const after = first.users[1]?.userId;
    const second = await admin<Users>('ListUsers', { sortByName: true, limit: 2, after });
    const names = [...first.users, ...second.users].map(({ displayName }) => displayName);
    assert.deepEqual(names, NAMES.toSorted().slice(0, 4));
    await page.setViewportSize({ width: 1280, height: 800 });
    await openConsole('people');
    const person = (hasText: string): Locator => page.locator('.admin-rows .person', { hasText });
    await person('Bianca Conti').getByText('not claimed').waitFor();
    await checkAccessibility(page, 'people');
    await page.getByRole('switch', { name: 'Not claimed only' }).click();
    await person('Ben Okafor').waitFor({ state: 'detached' });
    await person('Bianca Conti').waitFor();
    assert.equal(await person('').count(), 24);
  });

  it('ends the invitation of an erased account', async () => {
    const link = await mail.waitForLink('hugo@example.org');
    await admin('EraseUser', { user: 'hugo' });
    assert.equal(await claim(link), false);
    assert.doesNotMatch(JSON.stringify(await admin('ListClaims')), /hugo/);
  });

  it('stops at the first failure of the mail server', async () => {
    await mail.stop();
    const ids = ['umar', 'vera'].map((name) => userIds.get(name));
    for (const userId of ids) await admin('RevokeClaim', { userId });
    const { results } = await admin('MailClaims', { userIds: ids });
    assert.deepEqual(results, [{ userId: ids[0], outcome: 'unavailable' }]);
  });
});
