// @requires chromium
// @covers services/team/admin-notices services/push/expired-sessions clients/web/src/account/verify-email
/** Follows a new server's admin from the setup page to their emails and pushes, until their session expires. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { waitFor, waitForSuccess } from '../../core/testing/wait-for.ts';
import {
  findRunningPostgres,
  formatPostgresUrl,
} from '../../platform/postgres/embedded-postgres.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { query } from '../migration/external-postgres.ts';
import { Inbox } from '../harness/peers/inbox.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, logIn } from './api.ts';
import { openBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';
import {
  type DeviceOptions,
  LIGHT_DEVICE,
  openDevice,
  pageErrors,
  PASSWORD,
  waitForReady,
} from './user-actions.ts';

const ANA = 'ana@harbour.example';
const CODE = /^Subject:.*?(\d{3} ?\d{3})/m;

describe('the routes to a user', function () {
  this.bail(true);
  const inbox = new Inbox();
  const service = new FakeWebPush();
  const server = new RunningServer((url) => ({
    ...inbox.settings,
    NODE_OPTIONS: `${process.env['NODE_OPTIONS'] ?? ''} --import=${import.meta.resolve('../harness/preload/fast-jobs.ts')}`,
    PARLEY_PUBLIC_URL: url,
    PARLEY_PUSH_PRIVATE: 'on',
    PARLEY_MAIL_NOTIFICATION_DELAY_MS: '1000',
    // Notices must not depend on the features of the Later tab.
    PARLEY_FEATURES_OFF: 'cards,scheduling,userData',
  }));
  let browser: Browser;
  let admin: Page;

  const sql = (text: string): Promise<unknown> =>
    query(formatPostgresUrl(findRunningPostgres(server.dataDir) ?? assert.fail()), text);
  const openPage = async (options: DeviceOptions): Promise<Page> =>
    (
      await openDevice(browser, () => server.url, { ...LIGHT_DEVICE, ...options })
    ).context.newPage();
  const waitForPush = (text: string): Promise<Record<string, unknown>> =>
    waitFor(
      () => service.taken.find(({ payload }) => String(payload['body']).includes(text))?.payload,
      () => `"${text}" among ${JSON.stringify(service.taken)}\n${server.log}`,
    );

  async function submitAccount(page: Page, username: string, email: string): Promise<void> {
    await page.getByLabel('Email address').fill(email);
    await page.locator('[name=username]').fill(username);
    await page.locator('[name=password]').fill(PASSWORD);
    await page.keyboard.press('Enter');
  }

  before(async () => {
    await Promise.all([inbox.start(), service.start()]);
    [browser] = await Promise.all([openBrowser(), server.start()]);
    admin = await openPage({ viewport: { width: 1280, height: 800 } });
  });

  after(async () => {
    await Promise.all([browser.close(), server.stop()]);
    await Promise.all([inbox.stop(), service.stop()]);
    assert.deepEqual(pageErrors, []);
  });

  it('start with an address on the setup page, which can be corrected', async () => {
    await admin.goto(await waitFor(() => /\/setup#\S+/.exec(server.log)?.[0], 'the setup link'));
    await admin.getByLabel('Workspace name').fill('Harbour');
    await submitAccount(admin, 'ana', 'ana@harbor.example');
    await admin.getByRole('button', { name: 'Resend or change address' }).click();
    await admin.getByLabel('Email address').fill(ANA);
    await admin.keyboard.press('Enter');
    await admin.getByText(`We sent a code to ${ANA}.`).waitFor();
    await checkAccessibility(admin, 'email verification');
    await admin.locator('[name=code]').fill(await inbox.waitForMail(ANA, CODE));
    await admin.keyboard.press('Enter');
    await admin.getByText('New members will join #general').waitFor();
    assert.deepEqual(
      await sql(`select refresh_expires_at > now() + interval '1 year' as is_long from sessions`),
      [{ is_long: true }],
    );
  });

  it('let a user join by link while the mail server is down', async () => {
    const page = await openPage({ viewport: { width: 390, height: 844 } });
    await admin.getByRole('button', { name: 'Create invitation' }).click();
    await page.goto(new URL(await admin.getByLabel('Share this link').inputValue()).search);
    await admin.goto('about:blank');
    await submitAccount(page, 'ben', 'ben');
    await page.getByText('This email address is invalid').waitFor();
    inbox.senderError = 'try again later';
    await submitAccount(page, 'ben', 'ben@harbour.example');
    await page.getByText('We couldn’t send the email.').waitFor();
    inbox.senderError = undefined;
    await page.getByRole('button', { name: 'Skip for now' }).click();
    await waitForReady(page);
    await page.close();
  });

  it('bring a waiting sign-up to the admin by push, by email and in the chat', async () => {
    await sql(`update live_settings set value = 'open' where name = 'PARLEY_SIGNUP';
      insert into live_settings (name, value, set_at) values ('PARLEY_SIGNUP_CHECK', 'approval', now())`);
    const { token, deviceId } = await logIn(server.url, 'ana');
    const push = { provider: 'webpush', token: JSON.stringify(service.subscribe()) };
    await call(`PATCH ${server.url}/v1/devices/${deviceId}`, { push }, token);
    const apply = (): Promise<unknown> =>
      call(`POST ${server.url}/v1/auth/signup`, { username: 'cyd', password: PASSWORD });
    await waitForSuccess(() => assert.rejects(apply, /approval/));
    const text = '1 sign-up is waiting for approval.';
    assert.equal((await waitForPush(text))['body'], text);
    const link = await inbox.waitForMail(ANA, /: 1 sign-up is waiting for approval\.\s+(\S+)/);
    // A node that has not seen the record sends the notice again, and the log deduplicates it.
    await sql('delete from admin_notices');
    await waitFor(
      async () => JSON.stringify(await sql('table admin_notices')).includes('signups'),
      'the repeated send',
    );
    await admin.goto(`/${new URL(link).hash}`);
    const notice = admin.locator('.due-reminders li', { hasText: text });
    await notice.waitFor();
    assert.equal(
      await notice.getByRole('link').getAttribute('href'),
      `${server.url}/#/admin/people`,
    );
    await admin.goto('about:blank');
  });

  it('end with a push without content, in the user’s language', async () => {
    await sql(`update notification_settings set email_language = 'de'`);
    await sql('update sessions set refresh_expires_at = now()');
    assert.deepEqual(await waitForPush('Sitzung'), {
      kind: 'notice',
      notificationId: 'session_expired',
      body: 'Deine Sitzung ist abgelaufen. Melde dich erneut an, um weiter Benachrichtigungen zu erhalten.',
    });
  });
});
