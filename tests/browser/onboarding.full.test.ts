// @requires chromium
// @group browser-1
// @covers clients/web/src/account clients/web/src/i18n clients/react/src/i18n clients/web/src/onboarding
/** Tests how an admin configures a new server and invites people to it. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import type { Locator, Page } from 'playwright-core';
import { after, before, describe, it } from 'mocha';
import { checkAccessibility } from './accessibility-check.ts';
import { call, logIn } from './api.ts';
import { BrowserFixture } from './browser-fixture.ts';
import { RunningServer } from './running-server.ts';
import { PASSWORD, signUp } from './user-actions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

function press(within: Page | Locator, name: string): Promise<void> {
  return within.getByRole('button', { name, exact: true }).click();
}

async function signUpIntoGroup(page: Page, username: string): Promise<void> {
  await page.getByRole('heading', { name: 'Design team' }).waitFor();
  await page.getByLabel('Username').fill(username);
  await page.getByLabel('Password').fill(PASSWORD);
  await press(page, 'Create account');
  await page.locator('.head h1', { hasText: 'Design team' }).waitFor();
  await page.waitForURL(({ pathname, search }) => pathname + search === '/');
  await page.close();
}

describe('onboarding', () => {
  const fixture = new BrowserFixture();
  // These tests change the sign-up policy, so they cannot use the shared server.
  const server = new RunningServer();
  let admin: Page;
  let groupLink: string;

  before(async () => {
    await Promise.all([fixture.start(), server.start()]);
    admin = await signUp(await fixture.newDevice({}, server), 'ana', 'Ana Ruiz');
    const { token } = await logIn(server.url, 'ana');
    const post = async (path: string, body: object): Promise<Record<string, string>> =>
      (await call(`POST ${server.url}/v1/conversations${path}`, body, token)) as Record<
        string,
        string
      >;
    const { conversationId } = await post('', { name: 'Design team' });
    const { code } = await post(`/${conversationId}/invites`, {});
    groupLink = `${server.url}/join/${code}`;
  });

  after(() => Promise.all([fixture.stop(), server.stop()]));

  async function visit(link: string): Promise<Page> {
    const page = await (await fixture.newDevice({}, server)).context.newPage();
    const { pathname, search } = new URL(link);
    await page.goto(pathname + search);
    return page;
  }

  it('offers a link to the sign-up form, which reveals the password and explains a reset', async () => {
    await press(admin, 'New conversation');
    await press(admin, 'Invite people');
    const page = await visit(await admin.getByLabel('Share this link').inputValue());
    await checkAccessibility(admin, 'invite people');
    await admin.getByRole('dialog', { name: 'Invite people' }).getByLabel('Close').click();
    await press(admin, 'Close');
    await page.getByRole('button', { name: 'Create account' }).waitFor();
    await press(page, 'Show password');
    assert.equal(await page.getByLabel('Password').getAttribute('type'), 'text');
    await press(page, 'Hide password');
    assert.equal(await page.getByLabel('Password').getAttribute('type'), 'password');
    await press(page, 'Sign in');
    await press(page, 'Forgot your password?');
    await page.getByText('Ask your admin to reset').waitFor();
    await checkAccessibility(page, 'password hint');
    await page.close();
  });

  it('leads from a group link through sign-up into the group', async () => {
    await signUpIntoGroup(await visit(groupLink), 'bob');
  });

  it('shapes a photo like the initials that it covers', async () => {
    const [initials, photo] = await admin
      .locator('.flag.tail')
      .first()
      .evaluate((flag) => {
        const image = flag.appendChild(document.createElement('img'));
        const shapes = [...flag.querySelectorAll('svg, img')]
          .map((node) => getComputedStyle(node))
          .map((style) => [style.borderRadius, style.clipPath]);
        image.remove();
        return shapes;
      });
    assert.deepEqual(photo, initials);
  });

  it('shows the console to a new admin without a reload, and warns about missing setup', async () => {
    const command = ['--data-dir', server.dataDir, 'user', 'role', 'ana', 'admin'];
    await promisify(execFile)(process.execPath, [PARLEY, ...command]);
    await admin.getByRole('button', { name: 'Settings' }).click();
    await admin.getByRole('link', { name: 'Administration' }).click();
    for (const name of ['Automatic backups are off', 'HTTPS is off', 'Email is not set up'])
      await admin.getByRole('link', { name }).waitFor();
    await checkAccessibility(admin, 'setup warnings');
  });

  it('edits settings in human units, confirms shorter retention and lists the changes', async () => {
    await admin.getByRole('link', { name: 'Settings', exact: true }).click();
    assert.equal(await admin.getByLabel('Time limit for editing').inputValue(), '2 days');
    const retention = admin.getByRole('region', { name: 'Retention' }).getByLabel('Keep messages');
    await retention.fill('30');
    await retention.press('Enter');
    await admin.getByText('Enter a duration such as').waitFor();
    await retention.fill('720h');
    await retention.press('Enter');
    await admin.getByText('Shorten retention to 30 days?').waitFor();
    await checkAccessibility(admin, 'settings');
    await press(admin, 'Shorten retention');
    for (const checked of [true, false])
      await admin.getByRole('switch', { name: 'Enforce rate limits', checked }).click();
    await admin.getByRole('switch', { name: 'Show changed settings only' }).click();
    for (const label of ['Time limit for editing', 'Enforce rate limits'])
      await admin.getByLabel(label).waitFor({ state: 'detached' });
    assert.equal(await retention.inputValue(), '30 days');
  });

  it('turns features on and off with switches', async () => {
    await admin.getByRole('switch', { name: 'Link previews', checked: false }).click();
    await admin.getByRole('switch', { name: 'Reactions', checked: true }).click();
    await checkAccessibility(admin, 'features');
    await press(admin, 'Save');
    await admin.getByText('PARLEY_FEATURES_OFF · set here').waitFor();
    const meta = await fetch(`${server.url}/v1/meta`);
    const { features } = (await meta.json()) as { features: string[] };
    assert.deepEqual([features.includes('cards'), features.includes('reactions')], [true, false]);
  });

  it('explains an invite-only server, where one link from an admin leads into the group', async () => {
    await admin.goto('/#/admin/settings');
    await admin.getByLabel('Who can sign up').selectOption('Invited people');
    await press(admin, 'Save');
    await admin.getByText('PARLEY_SIGNUP · set here').waitFor();
    const page = await visit(groupLink);
    await page.getByText('This server is invite-only.').waitFor();
    await checkAccessibility(page, 'invite-only');
    await admin.goto('/');
    await admin.getByRole('button', { name: 'Settings' }).click();
    await press(admin, 'Invite people');
    await admin.getByRole('dialog').getByRole('link', { name: 'Manage invitations' }).click();
    await admin.getByLabel('Group link').fill(groupLink);
    await press(admin, 'Create invitation');
    await signUpIntoGroup(
      await visit(await admin.getByLabel('Share this link').inputValue()),
      'cyd',
    );
  });
});
