// @requires chromium
// @covers clients/react/src/timeline clients/web/src/list clients/react/src/list clients/sdk/src/views
/** Checks that long lists, busy conversations and offline search work. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { TestClient } from '../../gateways/testing/test-client.ts';
import { logIn } from './api.ts';
import { openBrowser } from './browser.ts';
import {
  closeDevice,
  getComposer,
  type Device,
  find,
  uniqueUsername,
  openDevice,
  openFromList,
  openDirect,
  openEncryptionSettings,
  send,
  signUp,
  readTexts,
  waitForRows,
} from './user-actions.ts';
import { RunningServer } from './running-server.ts';

const CONVERSATIONS = 200;
const MESSAGES = 200;

describe('large accounts in a browser', () => {
  const server = new RunningServer({ PARLEY_ENCRYPTION: 'on', PARLEY_RATE_LIMITS: 'off' });
  const devices: Device[] = [];
  let browser: Browser;

  async function join(username: string): Promise<Page> {
    const device = await openDevice(browser, () => server.url);
    devices.push(device);
    return signUp(device, username);
  }

  before(async () => {
    await server.start();
    browser = await openBrowser();
  });
  after(async () => {
    await Promise.all(devices.map(closeDevice));
    await browser.close();
    await server.stop();
  });

  it('renders a window of a long list, and drops no keystrokes while messages arrive (cases 21, 23, 24)', async () => {
    const name = uniqueUsername('cy');
    const page = await join(name);
    const client = new TestClient({
      url: `${server.url.replace('http', 'ws')}/v1/ws`,
      format: 'json',
    });
    await client.hello((await logIn(server.url, name)).token);
    let conversationId = '';
    for (let i = 1; i <= CONVERSATIONS; i++) {
      const request = { requestId: randomUUID(), name: `Group ${i}` };
      const { result } = await client.call('Conversations.Create', request);
      assert.ok(result);
      ({ conversationId } = result.response as unknown as { conversationId: string });
    }
    await page.locator(`li[aria-setsize="${CONVERSATIONS}"]`).first().waitFor();
    assert.ok((await page.locator('.list-row').count()) < 60);

    await openFromList(page, `Group ${CONVERSATIONS}`);
    await getComposer(page).focus();
    const text = 'typed while messages arrive, and nothing of it is lost';
    const flood = async (): Promise<void> => {
      for (let i = 1; i <= MESSAGES; i++) await client.sendText(conversationId, `message ${i}`);
    };
    await Promise.all([flood(), page.keyboard.type(text, { delay: 30 })]);
    client.close();
    await waitForRows(page, (rows) => rows.at(-1)?.text === `message ${MESSAGES}`);
    assert.equal(await getComposer(page).inputValue(), text);
    const shown = (await readTexts(page)).filter((one) => one.startsWith('message '));
    assert.equal(new Set(shown).size, shown.length);
    assert.ok(shown.length <= 120, `${shown.length} rows`);
    assert.ok((await page.locator('*').count()) <= 3_000);
  });

  it('finds an encrypted message while the server is down (R103)', async () => {
    const names = [uniqueUsername('ana'), uniqueUsername('bo')] as const;
    const [page, other] = [await join(names[0]), await join(names[1])];
    for (const one of [page, other]) {
      // Once the option to create a recovery key appears, we know that the account has its keys.
      await openEncryptionSettings(one);
      await one.getByRole('button', { name: 'Create a recovery key' }).waitFor();
      await one.keyboard.press('Escape');
    }
    await openDirect(page, names[1]);
    await send(page, 'an albatross over the harbour');
    await page.locator('.head .lock-mark').waitFor();
    await page.locator('.row[data-state=DELIVERED]').waitFor();
    await server.kill();
    await page.getByText('Offline').waitFor();
    await find(page, 'albatross');
    await page.locator('[data-found] mark', { hasText: 'albatross' }).waitFor();
  });
});
