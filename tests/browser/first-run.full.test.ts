// @requires chromium
// @covers clients/web/src/status clients/web/src/chat/landing clients/web/src/encryption/load- server/routes/web-manifest
/** A phone's first minutes. The push service is a stand-in, and the iPhone is Chromium without the Notification API. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createChannel, createClient } from '@parley/sdk';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { FakeWebPush } from '../../services/push/testing/fake-web-push.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { call, logIn } from './api.ts';
import { openBrowser } from './browser.ts';
import { RunningServer } from './running-server.ts';
import {
  areSettled,
  closeDevice,
  type Device,
  type DeviceOptions,
  LIGHT_DEVICE,
  openDevice,
  openFromList,
  PASSWORD,
  pageErrors,
  waitForRows,
} from './user-actions.ts';
import { getChat, post, press } from './workspace-actions.ts';

const NAME = 'Kim & "Co" <b>';
const PHONE = {
  ...LIGHT_DEVICE,
  viewport: { width: 390, height: 844 },
  hasTouch: true,
  isMobile: true,
  lands: true,
};

describe('the first minutes on a phone', () => {
  const server = new RunningServer({ PARLEY_PUSH_PRIVATE: 'on', PARLEY_FEATURES_OFF: '' });
  const service = new FakeWebPush();
  let browser: Browser;
  let device: Device;
  const openPhone = async (options: DeviceOptions = {}): Promise<Page> => {
    device = await openDevice(browser, () => server.url, { ...PHONE, ...options });
    return device.context.newPage();
  };

  before(async () => {
    [browser] = await Promise.all([openBrowser(), server.start(), service.start()]);
    await setUpWorkspace(server);
  });
  afterEach(async () => {
    await closeDevice(device);
    assert.deepEqual(pageErrors, []);
  });
  after(() => Promise.all([browser.close(), server.stop(), service.stop()]));

  it('an iPhone shows a loading state, lands in the default channel and explains the Home Screen', async () => {
    const page = await openPhone({
      userAgent: 'Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) Safari/604.1',
    });
    await page.addInitScript(() => {
      Reflect.deleteProperty(globalThis, 'Notification');
      const seen = new Set<string>();
      Reflect.set(globalThis, 'seen', seen);
      new MutationObserver(() =>
        seen.add(document.querySelector('.welcome')?.textContent ?? ''),
      ).observe(document, { subtree: true, childList: true });
    });
    await signInToGeneral(page);
    const seen = await page.evaluate<string>('[...seen].join()');
    assert.match(seen, /Loading/);
    assert.doesNotMatch(seen, /No chats yet/);
    await press(page, 'Set up');
    await page.getByText(`Install ${NAME}`).waitFor();
    await page.getByText('then Add to Home Screen').waitFor();
    await checkAccessibility(page, 'the setup steps');
    const src = await page.locator('[rel=apple-touch-icon]').getAttribute('href');
    const { data = '', errors } = await (await device.context.newCDPSession(page)).send(
      'Page.getAppManifest',
    );
    const { name, icons } = JSON.parse(data) as Record<string, unknown>;
    assert.deepEqual(
      [errors, name, icons],
      [[], NAME, [{ src, sizes: '192x192', type: 'image/png' }]],
    );

    await press(page, 'Close');
    await press(page, 'Not now');
    await press(page, 'Back to conversations');
    await openFromList(page, 'garden');
    await page.close();
    const next = await device.context.newPage();
    await next.goto('/');
    await waitForChat(next, 'garden');
  });

  it('Android installs, allows notifications and sends a test through the push service', async () => {
    const page = await openPhone({
      userAgent: 'Mozilla/5.0 (Linux; Android 10; K) Chrome/140.0.0.0 Mobile',
      serviceWorkers: 'allow',
    });
    await page.exposeFunction('grant', () => device.context.grantPermissions(['notifications']));
    await page.addInitScript((given) => {
      Notification.requestPermission = () =>
        (Reflect.get(globalThis, 'grant') as () => Promise<'granted'>)();
      PushManager.prototype.subscribe = async () =>
        ({ toJSON: () => given }) as unknown as PushSubscription;
    }, service.subscribe());
    await signInToGeneral(page);
    await press(page, 'Set up');
    await page.evaluate(() => {
      const prompt = async (): Promise<boolean> => dispatchEvent(new Event('appinstalled'));
      dispatchEvent(Object.assign(new Event('beforeinstallprompt'), { prompt }));
    });
    for (const name of ['Install', 'Allow', 'Send a test']) await press(page, name);
    await page.getByText('Test sent.').waitFor();
    assert.equal(await page.getByRole('img', { name: 'Done' }).count(), 2);
  });

  it('chat opens without the encryption code, and a message survives closed storage and a failed download', async () => {
    const page = await openPhone();
    await page.addInitScript(() => {
      const opened: IDBOpenDBRequest[] = [];
      const open = indexedDB.open.bind(indexedDB);
      indexedDB.open = (...args) => (opened[opened.length] = open(...args));
      Reflect.set(globalThis, 'opened', opened);
    });
    let failDownload: (() => Promise<void>) | undefined;
    await page.route('**/assets/e2ee-*', (route) => void (failDownload = () => route.abort()), {
      times: 1,
    });
    await signInToGeneral(page);
    await page.evaluate('opened.forEach((request) => request.result.close())');
    await post(getChat(page), 'still here');
    await page.waitForFunction(
      'opened.filter((r) => r.readyState === "done" && r.result.name.endsWith(".own")).length > 1',
    );
    assert.equal(areSettled(await waitForRows(page, (rows) => rows.length === 1)), false);
    await (await waitFor(() => failDownload, 'the request for the encryption code'))();
    await page
      .locator(
        '.row:is([data-state=SENT], [data-state=STORED], [data-state=DELIVERED], [data-state=READ])',
        { hasText: 'still here' },
      )
      .waitFor();
  });

  it('warns before a reload discards a draft that could not be stored, also while offline', async () => {
    const page = await openPhone();
    await signInToGeneral(page);
    await page.evaluate(() => {
      IDBDatabase.prototype.transaction = () => {
        throw new DOMException('closed', 'InvalidStateError');
      };
    });
    const composer = getChat(page).locator('textarea');
    await composer.fill('half a thought');
    const prompts: string[] = [];
    page.on('dialog', (dialog) => void dialog.dismiss().then(() => prompts.push(dialog.type())));
    await page.getByRole('button', { name: 'Reload' }).click();
    await page.evaluate('location.reload()');
    await waitFor(() => prompts[1], 'both prompts');
    assert.deepEqual(prompts, ['confirm', 'beforeunload']);
    assert.equal(await composer.inputValue(), 'half a thought');
    await device.context.setOffline(true);
    await page.locator('[data-status=offline]').waitFor();
    await page.getByText('Browser storage is unavailable').waitFor();
  });
});

async function setUpWorkspace(server: RunningServer): Promise<void> {
  const { url } = server;
  const code = await waitFor(() => /\/setup#(\S+)/.exec(server.log)?.[1], 'the setup link');
  const logo = readFileSync(
    new URL('../../clients/web/public/icon-192.png', import.meta.url),
    'base64',
  );
  await call(`POST ${url}/v1/setup`, {
    code,
    username: 'kim',
    password: PASSWORD,
    name: NAME,
    logo,
    signup: 'open',
    workspaceType: 'team',
  });
  const { token, userId } = await logIn(url, 'kim');
  const client = createClient({
    url,
    credential: async () => ({ token, userId }),
    transports: [await nodeWebSocket()],
  });
  await client.start();
  await createChannel(client, { name: 'general', isDefault: true });
  await createChannel(client, { name: 'garden' });
  await client.stop();
}

async function signInToGeneral(page: Page): Promise<void> {
  await page.goto('/');
  await page.getByLabel('Username').fill('kim');
  await page.getByLabel('Password').fill(PASSWORD);
  await press(page, 'Sign in');
  await waitForChat(page, 'general');
}

function waitForChat(page: Page, hasText: string): Promise<void> {
  return getChat(page).locator('.head h1', { hasText }).waitFor();
}
