// @requires chromium
// @no-rerun
// @covers services/push/email server/routes/unsubscribe-page
/** Email for missed messages, with a real server and a mail server on loopback. Nobody has a push device. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { queryEmbedded } from '../harness/written-rows.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { getFindings } from '../cluster/doctor-findings.ts';
import { Inbox } from '../harness/peers/inbox.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { call, logIn } from './api.ts';
import { openBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';
import { LIGHT_DEVICE, openDevice, pageErrors, PASSWORD, signIn } from './user-actions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
const ADDRESS = 'ana@example.org';
const WAIT = { timeoutMs: 60_000, intervalMs: 250 };

describe('email for missed messages', function () {
  // Stop at the first failure, because each test depends on the previous one.
  this.bail(true);
  const inbox = new Inbox();
  const server = new RunningServer((url) => ({
    ...inbox.settings,
    NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import=${import.meta.resolve('../harness/preload/fast-jobs.ts')}`,
    PARLEY_PUBLIC_URL: url,
    PARLEY_MAIL_NOTIFICATION_DELAY_MS: '1000',
  }));
  let browser: Browser;
  let page: Page;
  let ana: RestUser;
  let ben: RestUser;
  let unsubscribeUrl = '';

  const send = (text: string): Promise<unknown> => ben.sendText(`direct:${ana.userId}`, text);
  const getSwitch = (checked: boolean) =>
    page.getByRole('switch', { name: 'Email me about', checked });
  const isOff = async (): Promise<boolean> =>
    (await ana.request('GET', '/v1/notification-settings'))['emailOff'] === true;
  const runCli = (...args: string[]): Promise<{ out: string }> =>
    new Promise((done) => {
      execFile(process.execPath, [PARLEY, '--data-dir', server.dataDir, ...args], (_, out) =>
        done({ out }),
      );
    });
  const waitForPositions = (condition: string): Promise<unknown> => {
    const text = `select from parley_consumers.positions where consumer = 'email' having bool_and(${condition})`;
    return waitFor(
      async () => (await queryEmbedded(server.dataDir, text)).length > 0,
      condition,
      WAIT,
    );
  };
  const waitForStall = (value: number): Promise<unknown> => {
    const line = `parley_job_stalled{task="sending email notifications"} ${value}`;
    return waitFor(
      async () => (await (await fetch(`${server.url}/metrics`)).text()).includes(line),
      line,
      WAIT,
    );
  };
  async function chooseMode(label: string): Promise<void> {
    const row = page.getByRole('listitem').filter({ hasText: 'Email for missed messages' });
    await row.getByRole('combobox').selectOption({ label });
    await Promise.all([
      page.waitForResponse(/SetSettings/),
      row.getByRole('button', { name: 'Save' }).click(),
    ]);
  }

  before(async () => {
    await inbox.start();
    await server.start();
    const code = await waitFor(() => /\/setup#([\w-]+)/.exec(server.log)?.[1], 'a setup link');
    await call(`POST ${server.url}/v1/setup`, {
      code,
      username: 'ana',
      password: PASSWORD,
      name: 'Acme',
      signup: 'open',
    });
    ana = Object.assign(new RestUser(server.url, 'ana'), await logIn(server.url, 'ana'));
    ben = await new RestUser(server.url, 'ben').signUp();
    const { ticket } = await ana.request('PUT', '/v1/auth/email', {
      email: ADDRESS,
      password: PASSWORD,
    });
    await ana.request('POST', '/v1/auth/email:confirm', {
      ticket,
      code: await inbox.waitForMail(ADDRESS, /Subject:.*?(\d{6,})/),
    });
    await waitForPositions('epoch is not null');
    browser = await openBrowser();
  });
  after(() => Promise.all([browser?.close(), server.stop(), inbox.stop()]));

  it('reports a mail outage in doctor, and then sends both messages as plain text in one email', async () => {
    inbox.senderError = 'closed for maintenance';
    await send('first\n.\nBcc: eve@example.org');
    await send('<b>second</b>');
    await waitForStall(1);
    assert.match(
      await getFindings(runCli),
      /no progress with sending email notifications.*closed for maintenance/,
    );
    inbox.senderError = undefined;
    await waitForStall(0);
    const mail = await inbox.waitForMail(ADDRESS, /^Subject: \[Acme\] 2 unread messages: ben/m);
    assert.match(mail, /^> ben: first \. Bcc: eve@example.org\r$.*^> ben: <b>second<\/b>/ms);
    assert.match(mail, /^Content-Type: text\/plain/m);
    assert.match(mail, /^List-Unsubscribe-Post: List-Unsubscribe=One-Click/m);
    unsubscribeUrl = /^List-Unsubscribe:\s+<(\S+)>/m.exec(mail)?.[1] ?? assert.fail(mail);
  });

  it('stops when an admin turns it off, and resumes without message text', async () => {
    page = await signIn(await openDevice(browser, () => server.url, LIGHT_DEVICE), 'ana');
    await page.goto('/#/admin/settings?search=mail');
    await chooseMode('Off');
    await waitForPositions(`holder = ''`);
    await chooseMode('On, without message text');
    await send('third');
    assert.doesNotMatch(await inbox.waitForMail(ADDRESS, /1 unread message: ben/), /third/);
  });

  it('keeps a choice that the admin makes while the previous one is being saved', async () => {
    await page.reload();
    const row = page.getByRole('listitem').filter({ hasText: 'Email for missed messages' });
    const [mode, save] = [row.getByRole('combobox'), row.getByRole('button', { name: 'Save' })];
    const { promise: chosenAgain, resolve } = Promise.withResolvers<void>();
    await page.route(/SetSettings/, (route) => chosenAgain.then(() => route.continue()));
    await mode.selectOption({ label: 'Off' });
    await save.click();
    await mode.selectOption({ label: 'On, without message text' });
    resolve();
    await page.getByText('Saved.', { exact: true }).waitFor();
    assert.equal(await save.count(), 1);
    await Promise.all([page.waitForResponse(/SetSettings/), save.click()]);
    await save.waitFor({ state: 'detached' });
  });

  it('unsubscribes with one POST or on the page, and subscribes again in Settings', async () => {
    const body = new URLSearchParams({ 'List-Unsubscribe': 'One-Click' });
    assert.equal(
      (await fetch(unsubscribeUrl.replace('token=', 'token=x'), { method: 'POST', body })).status,
      403,
    );
    await page.goto('/');
    await page.getByRole('button', { name: 'Settings' }).click();
    await page.getByRole('button', { name: 'Notifications', exact: true }).click();
    await getSwitch(true).waitFor();
    assert.equal((await fetch(unsubscribeUrl, { method: 'POST', body })).status, 200);
    await getSwitch(false).click();
    await waitFor(async () => !(await isOff()), 'the subscription');
    const visitor = await browser.newPage();
    await visitor.goto(unsubscribeUrl);
    assert.equal(await isOff(), false);
    await visitor.getByRole('button', { name: 'Unsubscribe' }).click();
    await visitor.getByRole('heading', { name: 'You’re unsubscribed' }).waitFor();
    assert.deepEqual([await isOff(), inbox.count, pageErrors], [true, 0, []]);
    assert.doesNotMatch(server.log, /pun_/);
  });
});
