// @requires chromium
// @group browser-1
// @covers clients/react/src/ui clients/web/src/info clients/web/src/settings clients/react/src/styles/forced-colors gateways/live/profile-readers
/** The shared controls: double-clicks on a slow link, forced colors, names and announcements. */
import assert from 'node:assert/strict';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import type { Locator, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { logIn, type SignedUpClient, signUpClient } from './api.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { chooseFiles, sendStaged } from './test-files.ts';
import { getComposer, openDirect, PASSWORD, pageErrors } from './user-actions.ts';
import { createGroup } from './walkthrough-steps.ts';
import { repeatedActions } from './double-clicks.ts';

/** Runs in the page. Holds the requests that contain `text` until `release`, which returns their number. */
function holdRequests(text: string) {
  const held: (() => void)[] = [];
  const send = Reflect.get(WebSocket.prototype, 'send');
  const fetchNow = fetch.bind(window);
  const pass = (request: string, go: () => void): unknown =>
    request.includes(text) ? held.push(go) : go();
  WebSocket.prototype.send = function (data: string) {
    pass(data, () => send.call(this, data));
  };
  window.fetch = (url, init) =>
    new Promise((resolve) => pass(new Request(url).url, () => resolve(fetchNow(url, init))));
  const release = (): number => {
    WebSocket.prototype.send = send;
    window.fetch = fetchNow;
    for (const go of held) go();
    return held.length;
  };
  return { held, release };
}

/** One second of silence, as 8-bit mono PCM at 8 kHz. */
const WAV = Buffer.concat([
  Buffer.from(
    '52494646641f000057415645666d74201000000001000100401f0000401f00000100080064617461401f0000',
    'hex',
  ),
  Buffer.alloc(8_000, 128),
]);

describe('the controls of the web client', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let page: Page;
  let angel: SignedUpClient;
  const button = (name: string): Locator => page.getByRole('button', { name, exact: true }).last();

  before(async () => {
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    page = ana.page;
    angel = await signUpClient(fixture.server.url, 'member', 'Ángel Núñez');
    await page.setViewportSize({ width: 1400, height: 860 });
    await createGroup(page, 'Crew', [angel.username]);
    await button('Members and details').click();
  });
  beforeEach(async () => {
    while ((await page.locator('dialog[open]').count()) > 0) await page.keyboard.press('Escape');
  });
  after(async () => {
    await angel.client.stop();
    await fixture.stop();
  });

  async function assertActsOnce(control: Locator, request: string): Promise<void> {
    await control.waitFor();
    const link = await page.evaluateHandle(holdRequests, request);
    await control.dblclick({ delay: 50 });
    await waitFor(() => link.evaluate(({ held }) => held.length > 0), request);
    await page.evaluate(() => new Promise(requestAnimationFrame));
    assert.equal(await link.evaluate(({ release }) => release()), 1, request);
  }

  async function openSettings(name: string): Promise<void> {
    await button('Settings').click();
    await page.getByRole('dialog').getByRole('button', { name }).click();
  }

  afterEach(() => assert.deepEqual(pageErrors, []));

  it('create and revoke one invitation link for a double-click', async () => {
    await button('Invite by link').click();
    await assertActsOnce(button('Create link'), 'Conversations.CreateInvite');
    await button('Revoke link').click();
    await assertActsOnce(button('Revoke link'), 'Conversations.RevokeInvite');
    await page.getByText('Revoke this link?').waitFor({ state: 'detached' });
  });

  it('create and revoke one webhook', async () => {
    await button('Webhooks').click();
    await page.getByLabel('Webhook name').fill('Tides');
    await assertActsOnce(button('Create webhook'), 'Bots.CreateHook');
    await button('Revoke webhook: Tides').click();
    await assertActsOnce(button('Revoke webhook'), 'Bots.RevokeHook');
  });

  it('change a group once', async () => {
    await button('Rename').click();
    await page.getByLabel('Group name').fill('Night crew');
    await assertActsOnce(button('Save'), 'Conversations.Update');
    await button('Edit topic').click();
    await page.getByLabel('Topic', { exact: true }).fill('Tides');
    await assertActsOnce(page.getByRole('dialog').getByText('Save'), 'Conversations.Update');
    await button('Group settings').click();
    await page.getByLabel('Description').fill('Sails at night');
    await assertActsOnce(page.getByRole('dialog').getByText('Save'), 'Conversations.Update');
    await page.getByRole('dialog').getByText('Saved').waitFor();
  });

  it('suggest a name without its accents, and show the name of an audio file', async () => {
    await getComposer(page).pressSequentially('@nunez');
    await page.getByRole('option', { name: 'Ángel Núñez' }).waitFor();
    // Safari reports this when Enter confirms an IME candidate.
    await getComposer(page).dispatchEvent('keydown', { key: 'Enter', keyCode: 229 });
    assert.equal(await getComposer(page).inputValue(), '@nunez');
    await getComposer(page).clear();
    await chooseFiles(page, {
      name: 'song.wav',
      mimeType: 'audio/wav',
      buffer: WAV,
    });
    await sendStaged(page);
    await button('Play song.wav').waitFor();
    await page.locator('.document', { hasText: 'song.wav' }).waitFor();
  });

  it('take one photo and send one recording, although encoding takes time', async () => {
    const clickTwice = (selector: string): Promise<void> =>
      page.locator(selector).evaluate((control: HTMLElement) => {
        control.click();
        control.click();
      });
    const sounds = page.locator('.row .sound');
    const earlier = await sounds.count();
    await button('Record a voice message').click();
    await page.locator('.recording-meter i').nth(5).waitFor();
    await clickTwice('.voice .send:enabled');
    await sounds.nth(earlier).waitFor();
    await button('Attach and more').click();
    await page.getByRole('menuitem', { name: 'Take a photo' }).click();
    await clickTwice('.sheet-foot .primary:enabled');
    await page.locator('.staged img[data-ready=true]').first().waitFor();
    const photos = await page.locator('.staged li').count();
    assert.deepEqual([photos, (await sounds.count()) - earlier], [1, 1]);
    await page.locator('.staged li button').click();
  });

  it('announce a DM that is not open', async () => {
    const { userId } = await logIn(fixture.server.url, ana.username);
    await angel.client.direct(userId).send({ text: { body: 'Ahoy' } }).accepted;
    await page.locator('[data-live]', { hasText: 'Ángel Núñez: 1 new message' }).waitFor();
  });

  it('add a contact and report a user once', async () => {
    await openDirect(page, angel.username);
    await page.locator('.head-who', { hasText: 'Ángel' }).waitFor();
    if (!(await button('Add to contacts').isVisible())) await page.locator('.head-who').click();
    await assertActsOnce(button('Add to contacts'), 'Users.SetContact');
    await button('Report').click();
    await page.getByLabel('Reason for reporting').fill('Spam');
    await assertActsOnce(page.locator('dialog [type=submit]'), 'Reports.Create');
    await page.getByRole('dialog').waitFor({ state: 'detached' });
  });

  it('sign out the other devices once', async () => {
    await openSettings('Signed-in devices');
    await assertActsOnce(button('Sign out all other devices'), 'Devices.Remove');
    await button('Sign out all other devices').waitFor({ state: 'detached' });
  });

  it('change the username once, which reaches a client that watches no presence', async () => {
    const { userId } = await logIn(fixture.server.url, ana.username);
    const profile = angel.client.people.get(userId);
    const stop = profile.subscribe(() => undefined);
    await waitFor(() => profile.get()?.username === ana.username, 'the profile');
    await openSettings('Change username');
    await page.locator('#username').fill(`${ana.username}x`);
    await assertActsOnce(button('Save'), 'Users.UpdateMe');
    await waitFor(() => profile.get()?.username === `${ana.username}x`, 'the new username');
    stop();
  });

  it('start one 2FA setup', async () => {
    await openSettings('Two-factor authentication');
    await page.getByLabel('Current password').fill(PASSWORD);
    await assertActsOnce(button('Add an authenticator app'), '/v1/');
    await button('Confirm').waitFor();
  });

  it('are double-clicked by the test driver, which notices a button without a guard', async () => {
    await page.evaluate(() => {
      const unguarded = document.body.appendChild(document.createElement('button'));
      unguarded.textContent = 'Unguarded';
      unguarded.style.cssText = 'position: fixed; inset: 0';
      unguarded.onclick = () =>
        fetch('/v1/unguarded', { method: 'POST', body: crypto.randomUUID() });
    });
    await button('Unguarded').click();
    await waitFor(() => repeatedActions.delete('Unguarded: /v1/unguarded'), 'the report');
    await button('Unguarded').evaluate((node) => node.remove());
  });

  it('change the password once, also after an error', async () => {
    await openSettings('Change password');
    await page.getByLabel('Current password').fill('not the password');
    await page.getByLabel('New password').fill('eight short ropes');
    await assertActsOnce(button('Change password'), '/v1/auth/password');
    await page.getByRole('dialog').getByRole('alert').waitFor();
    await page.getByLabel('Current password').fill(PASSWORD);
    await assertActsOnce(button('Change password'), '/v1/auth/password');
    await button('Done').waitFor();
  });

  it('stay visible in forced colors', async () => {
    await page.emulateMedia({ forcedColors: 'active' });
    const read = (selector: string, property: string): Promise<string> =>
      page
        .locator(selector)
        .first()
        .evaluate((node, name) => getComputedStyle(node).getPropertyValue(name), property);
    await button('Settings').click();
    for (const selector of ['dialog', 'dialog .input', '.choice :checked + span'])
      assert.notEqual(await read(selector, 'border-top-width'), '0px', selector);
    await button('Privacy').click();
    assert.notEqual(
      await read('dialog .switch', 'background-color'),
      await read('dialog', 'background-color'),
    );
  });
});
