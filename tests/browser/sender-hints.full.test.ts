// @requires chromium
// @covers clients/react/src/timeline/sender-hints clients/react/src/timeline/recipient-hints.tsx clients/react/src/timeline/unreached-users clients/react/src/composer/mention clients/sdk/src/internal/people/outsiders
/** Tests the warnings that a sender gets when a message cannot reach its addressee. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { checkAccessibility } from './accessibility-check.ts';
import { type Caller, call, logIn } from './api.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import {
  closeDevice,
  getComposer,
  openDirect,
  openFromList,
  pageErrors,
  send,
  signIn,
  waitForRows,
} from './user-actions.ts';
import { press } from './workspace-actions.ts';

const PARLEY = fileURLToPath(new URL('../../tools/parley.ts', import.meta.url));

describe('hints for the sender', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let ben: TestUser;
  let anaApi: Caller;
  let benApi: Caller;

  before(async () => {
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    ben = await fixture.createUser('ben', 'Ben Okafor');
    anaApi = await logIn(fixture.server.url, ana.username);
    benApi = await logIn(fixture.server.url, ben.username);
  });
  after(async () => {
    await fixture.stop();
    assert.deepEqual(pageErrors, []);
  });

  const runParley = (...args: string[]): Promise<unknown> =>
    promisify(execFile)(process.execPath, [PARLEY, '--data-dir', fixture.server.dataDir, ...args]);
  const get = (caller: Caller, path: string, etag = '"none"'): Promise<Response> =>
    fetch(caller.url + path, {
      headers: { authorization: `Bearer ${caller.token}`, 'if-none-match': etag },
    });

  it('say that a mentioned non-member was not notified, and add them', async () => {
    const { page } = ana;
    const group = { name: 'Launch' };
    const { conversationId } = (await call(
      `POST ${anaApi.url}/v1/conversations`,
      group,
      anaApi.token,
    )) as { conversationId: string };
    await openFromList(page, 'Launch');
    const notNotified = page.getByText('Ben Okafor is not in this conversation');

    // The name is sent before the composer can look it up.
    await send(page, `@${ben.username} are you there?`);
    await notNotified.waitFor();
    await press(page, 'Dismiss');
    await notNotified.waitFor({ state: 'detached' });

    await getComposer(page).fill(`@${ben.username.slice(0, -1)}`);
    await page.getByRole('option', { name: /Ben Okafor.*Not a member/ }).waitFor();
    await page.keyboard.press('Enter');
    await page.keyboard.type('could you write the release notes?');
    await page.keyboard.press('Enter');
    await notNotified.waitFor();
    await checkAccessibility(page, 'mention hint');
    assert.match(await readMessages(conversationId), new RegExp(`"userId":"${benApi.userId}"`));
    for (const path of ['/v1/conversations', '/v1/activity', '/v1/threads']) {
      const response = await get(benApi, path);
      assert.equal(response.status, 200, path);
      assert.doesNotMatch(await response.text(), new RegExp(conversationId), path);
    }

    await press(page, 'Add Ben Okafor');
    await page.getByText('Ben Okafor was added, but cannot see earlier messages').waitFor();
    await openFromList(ben.page, 'Launch');
    const members = `/v1/conversations/${conversationId}/members?userIds=`;
    const listed = await (await get(anaApi, members + benApi.userId)).text();
    assert.ok(listed.includes(`"userId":"${benApi.userId}"`), listed);
    assert.ok(!listed.includes(`"userId":"${anaApi.userId}"`), listed);
    assert.equal((await get(anaApi, `${members}nonsense`)).status, 400);

    // Ben may not add members, so he gets no button.
    const cy = await fixture.createUser('cy', 'Cy Park');
    await send(ben.page, `ask @${cy.username} too`);
    await ben.page.getByText('Cy Park is not in this conversation').waitFor();
    assert.equal(await ben.page.getByRole('button', { name: 'Add Cy Park' }).count(), 0);
    await waitForRows(page, (rows) => rows.some(({ text }) => text.endsWith(' too')));
    assert.equal(await page.getByText('Cy Park is not').count(), 0);
  });

  async function readMessages(id: string): Promise<string> {
    return (await get(anaApi, `/v1/conversations/${id}/messages`)).text();
  }

  it('resolve a mention in a DM', async () => {
    await openDirect(ana.page, ben.username);
    await send(ana.page, '@Ben Okafor hello @channel there');
    await waitForRows(ana.page, (rows) => rows.at(-1)?.state === 'DELIVERED');
    const messages = await readMessages(`direct:${benApi.userId}`);
    assert.deepEqual(messages.match(/"type":"mention\w*"/g), ['"type":"mention"']);
  });

  it('warn of an undecrypted message, which the sender can resend', async () => {
    const { page } = ana;
    const dee = await fixture.createUser('dee', 'Dee Lind');
    await openDirect(page, dee.username);
    await send(page, 'before');
    await press(dee.page, 'Settings');
    await press(dee.page, 'Encryption');
    await dee.page.getByText('recovery key').first().waitFor();
    await closeDevice(dee.device);
    await press(page, 'Details');
    await press(page, 'Turn on encryption');
    await page
      .getByRole('group', { name: /encryption/ })
      .getByRole('button', { name: 'Turn on' })
      .click();
    await page.getByText('You turned on end-to-end encryption').waitFor();
    await page.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
    // Before the keys were in use, a new device would have replaced them.
    const laptop = await signIn(await fixture.newDevice(), dee.username);
    await send(page, 'secret');
    await laptop.getByRole('dialog').getByText('I no longer have this device').waitFor();
    await laptop.keyboard.press('Escape');
    await openFromList(laptop, 'Ana Ruiz');
    await laptop.getByText('This device isn’t linked, so it can’t show').waitFor();
    await waitForStates(page, 'READ,DELIVERED');

    await press(laptop, 'Link this device');
    await press(laptop, 'I no longer have this device');
    await press(laptop, 'Reset encryption');
    await laptop.getByText('Reset encryption?').waitFor();
    await press(laptop, 'Reset encryption');
    await page.getByText('Dee Lind could not decrypt this message.').waitFor();
    await laptop.getByText('Senders were asked to resend').waitFor();
    await checkAccessibility(page, 'undecrypted hint');
    await press(page, 'Resend');
    await waitForRows(laptop, (rows) => rows.at(-1)?.text === 'secret');
    await page.getByText('You sent it again.').waitFor();
    await waitForStates(page, 'READ,DELIVERED,READ');

    // An encrypted chat cannot look up a name on the server.
    await send(page, '@here ask @stranger');
    await page.getByText('@stranger was not recognized as a member').waitFor();
    assert.equal(await page.getByText('@here was not').count(), 0);
  });

  it('label a disabled account', async () => {
    const { page } = ana;
    const path = `/v1/users/${benApi.userId}`;
    const etag = (await get(anaApi, path)).headers.get('etag') ?? '';
    await runParley('user', 'disable', ben.username);
    assert.match(await (await get(anaApi, path, etag)).text(), /"disabled":true/);
    await openFromList(page, 'Ben Okafor');
    await page.locator('.head h1', { hasText: 'Disabled' }).waitFor();
    await page.getByText('They cannot read your messages').waitFor();
    await openFromList(page, 'Launch');
    await getComposer(page).fill('@ben');
    await page.getByRole('option', { name: /Ben Okafor.*Disabled/ }).click();
    await page.keyboard.press('Enter');
    await page.getByText('account is disabled, so they were not notified').waitFor();
    await press(page, 'Members and details');
    await page.locator(`[data-member="${benApi.userId}"]`, { hasText: 'Disabled' }).waitFor();
    await runParley('user', 'enable', ben.username);
    assert.doesNotMatch(await (await get(anaApi, path)).text(), /"disabled":true/);
  });
});

function waitForStates(page: Page, states: string): Promise<unknown> {
  return waitForRows(page, (rows) => rows.map(({ state }) => state).join() === states);
}
