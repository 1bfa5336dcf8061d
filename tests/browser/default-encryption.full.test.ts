// @requires chromium
// @covers clients/web/src/encryption clients/web/src/account/setup-page clients/web/src/account/install-first clients/sdk/src/e2ee admin/setup-service
/** A family sets up a server with encryption by default. The iPhone's two storages are two Chromium profiles. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { createAuth } from '@parley/sdk/auth';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { RestUser } from '../harness/users/rest-user.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { RunningServer } from './running-server.ts';
import {
  type Device,
  getComposer,
  openDirect,
  openEncryptionSettings,
  openFromList,
  pageErrors,
  PASSWORD,
  send,
  signIn,
  signUp,
  waitForRows,
} from './user-actions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));
const PHONE = { width: 390, height: 844 };
const DESKTOP = { width: 1280, height: 800 };
const IPHONE = {
  viewport: PHONE,
  hasTouch: true,
  userAgent: 'Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Safari/604.1',
  permissions: ['clipboard-read', 'clipboard-write'],
};

describe('encryption by default', function () {
  this.bail(true);
  const fixture = new BrowserFixture();
  const server = new RunningServer();
  let ana: Page;
  let safari: Page;
  let app: Page;
  let phone: Device;

  async function installApp(): Promise<Device> {
    const device = await fixture.newDevice(IPHONE, server);
    await device.context.addInitScript(() => Object.assign(navigator, { standalone: true }));
    return device;
  }

  before(() => Promise.all([fixture.start(), server.start()]));
  afterEach(() => assert.deepEqual(pageErrors, []));
  after(async () => {
    await fixture.stop();
    await server.stop();
  });

  it('is preselected in setup for friends and family only', async () => {
    ana = await (await fixture.newDevice({ viewport: DESKTOP }, server)).context.newPage();
    await ana.goto(await waitFor(() => /\/setup#\S+/.exec(server.log)?.[0], 'the setup link'));
    await ana.getByLabel('Workspace name').fill('The Ruiz family');
    const choice = ana.getByRole('switch', { name: 'Encrypt DMs and private groups' });
    assert.equal(await choice.count(), 0);
    await ana.getByLabel('Who it’s for').selectOption('Friends and family');
    assert.equal(await choice.isChecked(), true);
    await ana.getByLabel('Who can sign up').selectOption('Anyone');
    await checkBothSizes(ana, 'setup with encryption');
    await ana.getByLabel('Your name').fill('Ana Ruiz');
    await ana.getByLabel('Username').fill('ana');
    await ana.getByLabel('Password', { exact: true }).fill(PASSWORD);
    await press(ana, 'Create workspace');
    await ana.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
    await ana.locator('.list-row', { hasText: 'The Ruiz family' }).waitFor();
  });

  it('lets a chat with someone who has not opened the app start unencrypted, and says so', async () => {
    await new RestUser(server.url, 'gran').signUp();
    await ana.getByRole('button', { name: 'New conversation' }).first().click();
    await ana.getByRole('searchbox', { name: 'People', exact: true }).fill('gran');
    await ana.locator('.person.pick', { hasText: 'gran' }).click();
    await ana.getByLabel(/^Group name/).fill('Sunday lunch');
    await ana.getByText('Or turn off encryption for this chat.').waitFor();
    await checkBothSizes(ana, 'new group with an invitee');
    await ana.getByRole('switch', { name: 'End-to-end encrypted', checked: true }).click();
    await ana.getByRole('button', { name: /^Create group/ }).click();
    await ana.locator('.head .name', { hasText: 'Sunday lunch' }).waitFor();
    await openDirect(ana, 'gran');
    await send(ana, 'Hello Gran');
    await ana.getByText('You can turn on encryption in this chat’s details.').waitFor();
    await checkBothSizes(ana, 'unencrypted DM');
  });

  it('offers installation before sign-up, and needs no linking in the installed app', async () => {
    const browser = await fixture.newDevice(IPHONE, server);
    const form = await browser.context.newPage();
    await form.goto('/?signup');
    await form.getByText('Install the app first').click();
    await checkAccessibility(form, 'install first');
    await form.close();
    safari = await signUp(browser, 'ben', 'Ben Ruiz');
    await waitForKeys(safari);
    await safari.close();
    phone = await installApp();
    app = await signIn(phone, 'ben');
    await waitForKeys(app);
    await openDirect(ana, 'ben');
    await send(ana, 'Hello Ben');
    await ana.locator('.head .lock-mark').waitFor();
    await openFromList(app, 'Ana Ruiz');
    await waitForRows(app, (rows) => rows.at(-1)?.text === 'Hello Ben');
    safari = await browser.context.newPage();
    await safari.goto('/#/');
  });

  it('holds an unlinked browser’s first message until the same phone links it', async () => {
    await waitForKeys(await signUp(await fixture.newDevice({}, server), 'cyd', 'Cy Ruiz'));
    await press(safari, 'Later');
    await openDirect(safari, 'cyd');
    await safari.getByText('Your messages wait until you link this device.').waitFor();
    await getComposer(safari).fill('Hi Cy');
    await press(safari, 'Send');
    await checkAccessibility(safari, 'new DM on an unlinked device');
    await press(safari, 'Link this device');
    await press(safari, 'Copy code');
    await checkAccessibility(safari, 'linking on one phone');
    const code = await safari.evaluate(() => navigator.clipboard.readText());
    await app.goto('/#/');
    await app.evaluate(() => dispatchEvent(new Event('focus')));
    await press(app, 'Review');
    await app.getByRole('dialog').getByRole('textbox').fill(code);
    await press(app, 'Link device');
    await safari.locator('.head .lock-mark').waitFor();
    await waitForRows(safari, (rows) =>
      ['SENT', 'STORED', 'DELIVERED'].includes(rows.at(-1)?.state ?? ''),
    );
  });

  it('keeps the recovery key through a password reset and the removal of the device that created it', async () => {
    await press(app, 'Create a key');
    const groups = app.getByRole('dialog').locator('.grouped span');
    await groups.first().waitFor();
    const recoveryKey = (await groups.allInnerTexts()).join('');
    await press(app, 'I saved it');
    await safari.close();
    await resetPassword(server, 'ben');
    await signIn(phone, 'ben', app);
    await openFromList(ana, 'Ben Ruiz');
    await openFromList(app, 'Ana Ruiz');
    await waitFor(async () => !(await isRotationDue(server)), 'the key rotation');
    await send(ana, 'After the reset');
    await waitForRows(app, (rows) => rows.at(-1)?.text === 'After the reset');
    const next = await signIn(await installApp(), 'ben');
    await press(next, 'Use recovery key');
    await next.getByLabel('Recovery key').fill(recoveryKey);
    await next.keyboard.press('Enter');
    await openFromList(next, 'Ana Ruiz');
    await waitForRows(
      next,
      (rows) => rows.map(({ text }) => text).join() === 'Hello Ben,After the reset',
    );
    await next.goto('/#/');
    await press(next, 'Settings');
    await press(next, 'Signed-in devices');
    await press(next, 'Sign out all other devices');
    await press(next, 'Sign out');
    await next.getByText('Your encryption keys have changed').waitFor();
    await next.getByText('Your recovery key keeps working').waitFor();
    await checkBothSizes(next, 'kept recovery key');
  });

  it('still applies to a group that is created before the app has connected', async () => {
    await ana.routeWebSocket(/./, (socket) => socket.close());
    await ana.route('**/v1/**', (route) => route.abort());
    await ana.reload();
    await ana.getByRole('button', { name: 'New conversation' }).first().click();
    await ana.locator('.person.pick', { hasText: 'Ben Ruiz' }).first().click();
    await ana.getByLabel(/^Group name/).fill('On the train');
    await ana.getByRole('switch', { name: 'End-to-end encrypted', checked: true }).waitFor();
  });
});

function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).click();
}

async function checkBothSizes(page: Page, screen: string): Promise<void> {
  for (const size of [PHONE, DESKTOP]) {
    await page.setViewportSize(size);
    await checkAccessibility(page, screen);
  }
}

async function waitForKeys(page: Page): Promise<void> {
  await page.goto('/#/');
  await openEncryptionSettings(page);
  await page.getByRole('button', { name: 'Create a recovery key' }).waitFor();
  await page.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
}

async function resetPassword({ dataDir }: RunningServer, username: string): Promise<void> {
  const args = [PARLEY, 'user', 'reset-password', username, '--password-stdin'];
  const running = promisify(execFile)(process.execPath, [...args, '--data-dir', dataDir]);
  running.child.stdin?.end(PASSWORD);
  await running;
}

async function isRotationDue({ url }: RunningServer): Promise<boolean> {
  const auth = createAuth({ url });
  await auth.logIn({ username: 'ben', password: PASSWORD });
  const answer = await auth.askSignedIn('GET', '/v1/keys/vault?prefix=rotate');
  await auth.signOut();
  return JSON.stringify(answer).includes('"rotate"');
}
