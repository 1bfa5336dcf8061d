// @requires chromium
// @covers clients/web/src/onboarding clients/web/src/account/entered-invitation clients/web/src/account/join-link clients/web/src/info/join-sheet clients/web/src/account/https-note clients/web/src/admin/invite- clients/web/src/info/invite-sheet clients/web/public/https clients/sdk/src/internal/account/family-group
/** A family's first chat is an encrypted group, and one link leads a relative into it. */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, logIn } from './api.ts';
import { openBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';
import {
  closeDevice,
  type Device,
  LIGHT_DEVICE,
  openDevice,
  openFromList,
  pageErrors,
  PASSWORD,
  send,
  WAIT_MS,
  waitForRows,
} from './user-actions.ts';

const FAMILY = 'The Ruiz family';
/** Unlike a loopback address, a name is not a secure context over plain HTTP. */
const LAN_HOST = 'parley.test';

describe('a workspace for friends and family', function () {
  this.bail(true);
  const server = new RunningServer();
  const lanServer = new RunningServer();
  const devices: Device[] = [];
  let browser: Browser;
  let ana: Page;
  let ben: Page;
  let link = '';

  async function open(url: string, at = server): Promise<Page> {
    const device = await openDevice(browser, () => at.url, LIGHT_DEVICE);
    devices.push(device);
    const page = await device.context.newPage();
    await page.goto(toPath(url));
    return page;
  }

  async function openOverLan(url: string, at = server): Promise<Page> {
    const page = await browser.newPage({ ...LIGHT_DEVICE, locale: 'en-GB' });
    page.setDefaultTimeout(WAIT_MS);
    await page.goto(`http://${LAN_HOST}:${new URL(at.url).port}${toPath(url)}`);
    return page;
  }

  before(async () => {
    await server.start();
    browser = await openBrowser([`--host-resolver-rules=MAP ${LAN_HOST} 127.0.0.1`]);
  });
  afterEach(() => assert.deepEqual(pageErrors, []));
  after(async () => {
    await Promise.all(devices.map(closeDevice));
    await Promise.all([browser.close(), server.stop(), lanServer.stop()]);
  });

  it('starts with one encrypted group, even if setup is interrupted and repeated', async () => {
    ana = await open(await findSetupLink(server));
    await fillSetup(ana);
    await checkBothSizes(ana, 'family setup', 'Set up HTTPS');
    let isCut = true;
    await ana.routeWebSocket(/./, (socket) => {
      const upstream = socket.connectToServer();
      socket.onMessage((data) => {
        if (!isCut || !String(data).includes('"Conversations.Create"')) upstream.send(data);
      });
    });
    await ana.reload();
    await fillSetup(ana);
    await press(ana, 'Create workspace');
    await ana.locator('.list-row', { hasText: FAMILY }).waitFor();
    await ana.getByText('Creating your encrypted group…').waitFor();
    const setup = await ana.evaluate(() => localStorage.getItem('parley.setup'));
    isCut = false;
    await ana.reload();
    await ana.getByText('its first group is end-to-end encrypted').waitFor();
    await ana.evaluate((id) => localStorage.setItem('parley.setup', id ?? ''), setup);
    await ana.reload();
    await ana.getByText('its first group is end-to-end encrypted').waitFor();
    assert.deepEqual(await listEncryption(server), ['mls']);
  });

  it('offers one link, and says that other devices need HTTPS', async () => {
    await ana.getByRole('switch', { name: `Add new people to ${FAMILY}`, checked: true }).waitFor();
    await ana.getByRole('button', { name: 'Create invitation' }).waitFor();
    await checkBothSizes(ana, 'family invitation form');
    link = await createLink(ana);
    assert.doesNotMatch(await ana.getByRole('dialog').innerText(), /PARLEY_HOST/);
    await checkBothSizes(ana, 'family invitation', 'Set up HTTPS');
    const opened = ana.context().waitForEvent('page');
    await ana.getByRole('link', { name: 'Set up HTTPS' }).click();
    const guide = await opened;
    await checkBothSizes(guide, 'HTTPS guide');
    const manual = await readFile(new URL('../../docs/install/production.md', import.meta.url));
    const blocks = await guide.locator('pre').allInnerTexts();
    assert.equal(blocks.length, 4);
    for (const block of blocks) assert.ok(String(manual).includes(block), block);
    await guide.close();
  });

  it('lets a relative sign up, join and write while the admin is offline', async () => {
    await ana.goto('/icon.svg');
    ben = await open(link);
    await ben.getByText('End-to-end encrypted').waitFor();
    await ben.getByRole('heading', { name: FAMILY }).waitFor();
    await checkBothSizes(ben, 'family invitation page');
    await signUp(ben, 'ben');
    await ben.locator('.head .lock-mark').waitFor();
    await send(ben, 'Hello from Ben');
    await waitForRows(ben, (rows) => ['SENT', 'STORED'].includes(rows.at(-1)?.state ?? ''));
    await ben.locator('.head .name', { hasText: FAMILY }).waitFor();
    await ben.locator('.list-row', { hasText: FAMILY }).waitFor();
    await checkBothSizes(ben, 'family group before the admin returns');
    await ana.goto('/');
    await openFromList(ana, FAMILY);
    await waitForRows(ana, (rows) => rows.at(-1)?.text === 'Hello from Ben');
    await send(ana, 'Welcome');
    await waitForRows(ben, (rows) => rows.at(-1)?.text === 'Welcome');
  });

  it('explains the loss to a relative who signs in again on the only device', async () => {
    await press(ben, 'Settings');
    await press(ben, 'Sign out of this device');
    await ben.getByText('Sign out and lose your encrypted messages?').waitFor();
    await ben
      .getByRole('button', { name: /^Sign out/ })
      .last()
      .click();
    await signUp(ben, 'ben');
    await ben.getByRole('dialog').getByText('You don’t have a recovery key.').waitFor();
  });

  it('names plain HTTP as the cause, to the relative and to the admin', async () => {
    const cy = await openOverLan(link);
    await cy.getByText('this page doesn’t use HTTPS').waitFor();
    await checkBothSizes(cy, 'family invitation over HTTP', 'Set up HTTPS');
    await signUp(cy, 'cyd');
    await cy.getByRole('dialog').getByText('Open Parley over HTTPS').waitFor();
    await checkBothSizes(cy, 'joining over HTTP', 'Set up HTTPS');
    await cy.context().close();
    await ana.getByRole('button', { name: 'New conversation' }).first().click();
    await ana.getByRole('searchbox', { name: 'People', exact: true }).fill('cyd');
    await ana.locator('.person.pick', { hasText: 'cyd' }).click();
    await ana.getByLabel(/^Group name/).fill('Sunday lunch');
    await checkBothSizes(ana, 'new group with a relative on HTTP', 'Set up HTTPS');
    await closeDialog(ana);
  });

  it('creates such a link in the group too, and ends all of it on revocation', async () => {
    await ana.locator('.head-who').click();
    await press(ana, 'Invite by link');
    await ana.getByRole('switch', { name: /create an account/, checked: true }).waitFor();
    const second = await createLink(ana);
    await waitFor(async () => (await ana.locator('[data-invite]').count()) === 2, 'both links');
    assert.equal(await ana.locator('[data-invite]').getByText('Copy').count(), 0);
    await checkAccessibility(ana, 'group invitation with sign-up');
    await ana
      .locator('[data-invite]')
      .first()
      .getByRole('button', { name: /^Revoke/ })
      .click();
    await ana
      .getByRole('group')
      .getByRole('button', { name: /^Revoke/ })
      .click();
    await waitFor(async () => (await ana.locator('[data-invite]').count()) === 1, 'the revocation');
    // A resize moves the details pane, which closes the dialog.
    await ana.setViewportSize({ width: 390, height: 844 });
    await ana.locator('[data-invite]').waitFor({ state: 'detached' });
    await press(ana, 'Invite by link');
    await ana.getByRole('button', { name: 'Create invitation' }).waitFor();
    await checkAccessibility(ana, 'group invitation with sign-up');
    const late = await open(second);
    await late.getByText(/Ask .* new (invitation|link)/).waitFor();
    assert.equal(await late.getByLabel('Username').count(), 0);
  });

  const getCode = (): string => new URL(link).searchParams.get('invite') ?? '';
  const getOtherLink = (): string => link.replace(/^http:\/\/[^/]+/, 'https://other.invalid');
  const waitForGroup = (page: Page): Promise<void> => page.locator('.head .lock-mark').waitFor();
  const asAdmin = async (path: string, body: object = {}): Promise<Record<string, unknown>> =>
    (await call(
      `POST ${server.url}/${path}`,
      body,
      (
        await logIn(server.url, 'ana')
      ).token,
    )) as Record<string, unknown>;
  const admin = (method: string, body?: object): ReturnType<typeof asAdmin> =>
    asAdmin(`parley.admin.v1.AdminService/${method}`, body);
  let member: Page;

  it('joins the group from a code that is typed at sign-up', async () => {
    member = await open('/?signup');
    const field = member.getByLabel('Invitation code');
    await field.fill('aaaaaaaaaaaaaaaa');
    await signUp(member, 'dee');
    await member.getByText('This invitation is no longer valid.').waitFor();
    await field.fill(` ${getCode()}.`);
    await member.keyboard.press('Enter');
    await waitForGroup(member);
  });

  it('opens a link that is pasted on the sign-in page', async () => {
    const page = await open('/');
    await page.context().grantPermissions(['clipboard-read', 'clipboard-write']);
    // Each device reaches the server through its own proxy.
    const own = new URL(toPath(link), page.url()).href;
    const text = `Join us: <${own.slice(0, 70)}\n${own.slice(70)}>.`;
    await page.getByLabel('Username').focus();
    await page.evaluate((pasted) => navigator.clipboard.writeText(pasted), text);
    await page.keyboard.press('ControlOrMeta+v');
    await page.getByRole('heading', { name: FAMILY, exact: true }).waitFor();
    assert.equal(toPath(page.url()), toPath(link));
  });

  it('does not submit another server’s invitation', async () => {
    const page = await open('/?signup');
    const posts: string[] = [];
    page.on('request', (request) => void posts.push(request.postData() ?? ''));
    await page.getByLabel('Invitation code').fill(getOtherLink());
    await signUp(page, 'eve');
    await page.getByText('This invitation is for another server, other.invalid.').waitFor();
    await checkBothSizes(page, 'invitation for another server');
    assert.equal(posts.join(''), '');
    await member.getByRole('button', { name: 'New conversation' }).first().click();
    await member.getByRole('searchbox', { name: 'People', exact: true }).fill(getOtherLink());
    await member.getByText('This invitation is for another server, other.invalid.').waitFor();
    await checkBothSizes(member, 'joining another server', 'Open link');
    await closeDialog(member);
  });

  it('joins from the search box, and explains a link that is used up', async () => {
    const { conversationId } = await asAdmin('v1/conversations', { name: 'Cousins' });
    const path = `v1/conversations/${String(conversationId)}/invites`;
    const code = String((await asAdmin(path, { usesMax: 1 }))['code']);
    await member.getByRole('button', { name: 'Search', exact: true }).first().click();
    await member.getByRole('searchbox').fill(`Here: ${code.toUpperCase()}!`);
    await checkAccessibility(member, 'invitation in the search box');
    await member.keyboard.press('Enter');
    await press(member, 'Join');
    await member.locator('.head .name', { hasText: 'Cousins' }).waitFor();
    const late = await open(`/join/${code}`);
    await late.getByText('This link has been used up.').waitFor();
  });

  it('joins the group after an approval, in a new tab', async () => {
    await admin('SetSettings', { set: ['PARLEY_SIGNUP=open', 'PARLEY_SIGNUP_CHECK=approval'] });
    await waitFor(async () => {
      const meta = await fetch(`${server.url}/v1/meta`);
      return (await meta.text()).includes('"approval"');
    }, 'the sign-up check');
    const first = await open(new URL(link).pathname);
    await signUp(first, 'fay');
    await first.getByRole('heading', { name: 'Waiting for approval' }).waitFor();
    const { signups } = (await admin('ListSignups')) as { signups: { requestId: string }[] };
    const page = await first.context().newPage();
    await first.close();
    await admin('ApproveSignup', { requestId: signups[0]?.requestId });
    await page.goto('/');
    await signUp(page, 'fay');
    await waitForGroup(page);
  });

  it('creates no readable first chat over plain HTTP, and offers the group later', async () => {
    await Promise.all(devices.splice(0).map(closeDevice));
    await lanServer.start();
    const page = await openOverLan(await findSetupLink(lanServer), lanServer);
    await fillSetup(page);
    await page.getByRole('switch', { name: 'Encrypt DMs', checked: false }).click();
    await checkBothSizes(page, 'family setup over HTTP', 'Set up HTTPS');
    await press(page, 'Create workspace');
    await page.getByRole('dialog').getByText('this page doesn’t use HTTPS').waitFor();
    await page.context().close();
    assert.deepEqual(await listEncryption(lanServer), []);
    const secure = await open('/', lanServer);
    await secure.getByLabel('Username').fill('ana');
    await secure.getByLabel('Password', { exact: true }).fill(PASSWORD);
    await press(secure, 'Sign in');
    await press(secure, 'Create an invitation');
    await secure.getByRole('dialog').getByRole('button', { name: 'Create invitation' }).waitFor();
    await checkBothSizes(secure, 'offer of the first group');
    await press(secure, 'Create an encrypted group');
    await secure.getByRole('switch', { name: `Add new people to ${FAMILY}` }).waitFor();
    assert.deepEqual(await listEncryption(lanServer), ['mls']);
  });
});

function toPath(url: string): string {
  return url.replace(/^http:\/\/[^/]+/, '');
}

function press(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name, exact: true }).last().click();
}

function closeDialog(page: Page): Promise<void> {
  return page.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
}

function findSetupLink(server: RunningServer): Promise<string> {
  return waitFor(() => /\/setup#\S+/.exec(server.log)?.[0], 'the setup link');
}

async function fillSetup(page: Page): Promise<void> {
  await page.getByLabel('Workspace name').fill(FAMILY);
  await page.getByLabel('Who it’s for').selectOption('Friends and family');
  await page.getByLabel('Your name').fill('Ana Ruiz');
  await page.getByLabel('Username').fill('ana');
  await page.getByLabel('Password', { exact: true }).fill(PASSWORD);
}

async function signUp(page: Page, username: string): Promise<void> {
  await page.getByLabel('Username').fill(username);
  await page.getByLabel('Password', { exact: true }).fill(PASSWORD);
  await page.keyboard.press('Enter');
}

async function createLink(page: Page): Promise<string> {
  await press(page, 'Create invitation');
  return page.getByLabel('Share this link').inputValue();
}

/** Returns the encryption of each of the admin's conversations, as the server knows it. */
async function listEncryption({ url }: RunningServer): Promise<string[]> {
  const headers = { authorization: `Bearer ${(await logIn(url, 'ana')).token}` };
  const response = await fetch(`${url}/v1/conversations`, { headers });
  assert.equal(response.status, 200);
  const { conversations = [] } = (await response.json()) as {
    conversations?: { encryption: string }[];
  };
  return conversations.map(({ encryption }) => encryption);
}

/** Also waits for the named link, and scrolls to it. */
async function checkBothSizes(page: Page, screen: string, link?: string): Promise<void> {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 844 });
    if (link) await page.getByRole('link', { name: link }).scrollIntoViewIfNeeded();
    await checkAccessibility(page, screen);
  }
}
