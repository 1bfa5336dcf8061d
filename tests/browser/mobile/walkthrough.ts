/** Ana uses the mobile app's web build, and Bo uses the web client. Each step continues from the previous one. */
import assert from 'node:assert/strict';
import { directConversationId } from '@parley/sdk';
import { createAuth, signInWays, type StoredSession } from '@parley/sdk/auth';
import { after, afterEach, before, it } from 'mocha';
import { TOTP } from 'otpauth';
import type { Browser, Locator, Page } from 'playwright-core';
import { waitFor } from '../../../core/testing/wait-for.ts';
import { FaultyProxy } from '../../system/faulty-proxy.ts';
import { checkAccessibility } from '../accessibility-check.ts';
import { type Caller, call, logIn, sendMessage, sendTexts } from '../api.ts';
import { openBrowser } from '../browser.ts';
import { RunningServer } from '../running-server.ts';
import { chooseFiles, createPhoto } from '../test-files.ts';
import {
  closeDevice,
  type Device,
  getComposer,
  LIGHT_DEVICE,
  openDevice,
  openFromList,
  PASSWORD,
  readTexts,
  send,
  signUp,
  WAIT_MS,
  waitForRows,
} from '../user-actions.ts';
import { type StaticSite, serveWebBuild } from './app-build.ts';

export function testWebBuild(): void {
  const proxy = new FaultyProxy(() => server.url);
  const errors: string[] = [];
  let site: StaticSite;
  let server: RunningServer;
  let browser: Browser;
  let laptop: Device;
  let desktop: Device;
  let app: Page;
  let web: Page;
  let ana: Caller;
  let bo: Caller;
  let conversationId: string;
  let totp: TOTP;

  const tap = (name: string | RegExp): Promise<void> =>
    app.getByRole('button', { name, exact: true }).click();
  const fill = (name: string, text: string): Promise<void> =>
    app.getByRole('textbox', { name, exact: true }).fill(text);
  const see = (text: string): Promise<void> =>
    app.getByText(text).filter({ visible: true }).first().waitFor();
  const findMessage = (hasText: string): Locator =>
    app.getByTestId('message').filter({ hasText }).last();
  const waitForReceipt = (text: string, name: string): Promise<void> =>
    findMessage(text).getByRole('img', { name, exact: true }).waitFor();
  const readSession = (): Promise<StoredSession | null> =>
    app.evaluate(
      () => JSON.parse(localStorage.getItem('parley.session') ?? 'null') as StoredSession | null,
    );

  async function sendFromApp(text: string): Promise<void> {
    await fill('Message', text);
    await tap('Send');
  }

  async function queueOffline(text: string): Promise<void> {
    await tap(/Family/);
    await findMessage('Idea').waitFor();
    proxy.disconnect();
    await sendFromApp(text);
    await waitFor(() => isOnDisk(app, `"body":"${text}"`), 'the saved outbox');
  }

  async function enterPassword(username: string, password = PASSWORD): Promise<void> {
    await fill('Username or email address', username);
    await app.getByLabel('Password').fill(password);
    await tap('Sign in');
  }

  before(async () => {
    site = await serveWebBuild();
    server = new RunningServer({
      PARLEY_ALLOWED_ORIGINS: site.url,
      PARLEY_ENCRYPTION: 'optional',
      PARLEY_FEATURES_OFF: '',
      PARLEY_RATE_LIMITS: 'off',
    });
    await server.start();
    await proxy.start();
    browser = await openBrowser();
    // The web client creates the keys that Bo needs to turn on encryption.
    laptop = await openDevice(browser, () => server.url, LIGHT_DEVICE);
    await signUp(laptop, 'ana', 'Ana Ruiz');
    const auth = createAuth({ url: server.url });
    const { userId } = await auth.logIn({ username: 'ana', password: PASSWORD });
    const methods = signInWays(auth);
    const { ticket, secret = '' } = await methods.beginFactor({ kind: 'totp', password: PASSWORD });
    totp = new TOTP({ secret });
    await methods.addFactor({ ticket, code: totp.generate() });
    ana = { url: server.url, userId, token: (await auth.credential('start')).token };
    desktop = await openDevice(browser, () => server.url, LIGHT_DEVICE);
    web = await signUp(desktop, 'bo.lind', 'Bo Lind');
    bo = await logIn(server.url, 'bo.lind');
    conversationId = directConversationId(userId, bo.userId);
    app = await browser.newPage({ viewport: { width: 390, height: 780 }, locale: 'en-GB' });
    app.setDefaultTimeout(WAIT_MS);
    app.on('pageerror', (error) => errors.push(error.message));
    await app.goto(site.url);
  });

  afterEach(async function () {
    if (this.currentTest?.state === 'failed')
      assert.fail(`the app shows:\n${await app.locator('body').innerText()}\n${errors.join('\n')}`);
    assert.deepEqual(errors, []);
  });

  after(async () => {
    for (const device of [laptop, desktop]) if (device !== undefined) await closeDevice(device);
    await browser?.close();
    await proxy.stop();
    await server?.stop();
    site?.stop();
  });

  it('chooses a server and signs in with 2FA, and explains each mistake', async () => {
    await tap('Continue');
    await see('Enter an address');
    await fill('Server address', site.url);
    await tap('Continue');
    await see('is not a Parley server');
    const { host } = new URL(site.url);
    await fill('Server address', host);
    await tap('Continue');
    await see(`Could not reach https://${host}`);
    await see('start the address with http://');
    await checkScreen(app, 'mobile server');
    await fill('Server address', `${proxy.url}/some/page`);
    await tap('Continue');
    await enterPassword('ana', 'not the password');
    await see('Incorrect username or password');
    await checkScreen(app, 'mobile sign-in');
    await enterPassword('ana');
    await fill('Code', '12345');
    await tap('Verify');
    await see('Incorrect or expired code');
    await checkScreen(app, 'mobile code');
    // The setup may have used the current code.
    await fill('Code', totp.generate({ timestamp: Date.now() + 30_000 }));
    await tap('Verify');
    await see('No chats');
  });

  it('starts a DM, and exchanges receipts and typing indicators', async () => {
    await tap('New message');
    await fill('Name or username', '@bo.lind');
    await see('Bo Lind');
    await checkScreen(app, 'mobile new message');
    await tap(/^Bo Lind/);
    await sendFromApp('Dinner on Friday?');
    await waitForReceipt('Dinner', 'Delivered');
    await openFromList(web, 'Ana Ruiz');
    await waitForReceipt('Dinner', 'Read');
    for (const [field, reader] of [
      [getComposer(web), app],
      [app.getByRole('textbox', { name: 'Message' }), web],
    ] as const)
      await waitFor(async () => {
        await field.press('a');
        return (
          (await reader
            .getByText(/typing/)
            .filter({ visible: true })
            .count()) > 0
        );
      }, 'the typing indicator');
    await send(web, 'Yes, at **seven**');
    await waitForRows(web, (rows) => rows.at(-1)?.state === 'READ');
  });

  it('reacts and replies', async () => {
    await findMessage('seven').getByText('seven').hover();
    await app.mouse.down();
    await app.getByRole('dialog').waitFor();
    await app.mouse.up();
    await checkScreen(app, 'mobile actions');
    await app.getByRole('checkbox', { name: '😮' }).click();
    await web.locator('.row', { hasText: 'seven' }).getByText('😮').first().waitFor();
    await findMessage('seven').getByRole('button', { name: 'message actions' }).press('Enter');
    await tap('Reply');
    await see('Replying to Bo Lind');
    await sendFromApp('I will book a table');
    await web.locator('.row', { hasText: 'book a table' }).getByText('seven').waitFor();
  });

  it('shows a photo from the web client', async () => {
    await chooseFiles(web, await createPhoto(web, 'view.jpg', 800, 400));
    await send(web, 'The view');
    await waitForImage(findMessage('The view'), 800);
    await checkScreen(app, 'mobile chat');
    await tap('View photo');
    await app.getByRole('dialog').waitFor();
    await checkScreen(app, 'mobile photo');
    await tap('Close');
  });

  it('keeps text and a photo across an offline restart, and then delivers each message once', async () => {
    const earlier = (await readTexts(web)).length;
    proxy.disconnect();
    await see('No connection');
    await sendFromApp('In a tunnel');
    const [chooser] = await Promise.all([app.waitForEvent('filechooser'), tap('Add photo')]);
    await chooser.setFiles(await createPhoto(web, 'train.jpg', 1700, 600));
    await app.getByRole('button', { name: 'Remove photo' }).waitFor();
    await sendFromApp('My train');
    await waitForImage(findMessage('My train'), 1600);
    // Writes are ordered, so the outbox is on disk once a later draft is.
    await fill('Message', 'A later draft');
    await waitFor(() => isOnDisk(app, 'A later draft'), 'the saved draft');
    await sendTexts(bo, conversationId, ['Where are you?']);

    await app.reload();
    await tap(/^Bo Lind/);
    await findMessage('The view').waitFor();
    await waitForReceipt('In a tunnel', 'Sending');
    await checkScreen(app, 'mobile offline');
    assert.equal(await app.getByRole('textbox', { name: 'Message' }).inputValue(), 'A later draft');
    await setVisibility(app, 'hidden');
    await app.waitForFunction(() => document.title.includes('unsent'));
    await setVisibility(app, 'visible');
    await app.waitForFunction(() => document.title === 'Parley');
    await app.context().setOffline(true);
    await app.context().setOffline(false);
    proxy.clearFaults();
    await waitForImage(web.locator('.row', { hasText: 'My train' }), 480);
    await findMessage('Where are you?').waitFor();
    await waitForReceipt('In a tunnel', 'Read');
    assert.deepEqual((await readTexts(web)).slice(earlier), [
      'Where are you?',
      'In a tunnel',
      'My train',
    ]);
    assert.equal(await app.getByTestId('message').count(), 7);
    await waitForImage(findMessage('The view'), 800);
  });

  it('disconnects in the background, and catches up in the foreground with a call that it cannot join', async () => {
    assert.ok(proxy.liveConnections > 0);
    await setVisibility(app, 'hidden');
    await waitFor(() => proxy.liveConnections === 0, 'the disconnect');
    await sendMessage(bo, conversationId, {
      custom: { schema: 'parley.call/1', data: btoa('started voice 0') },
      text: { body: 'Started a voice call' },
    });
    await sendMessage(bo, conversationId, {
      custom: { schema: 'parley.call/1', data: btoa('missed voice 0') },
      text: { body: 'Missed voice call' },
    });
    assert.equal(await app.title(), 'Parley');
    await setVisibility(app, 'visible');
    assert.doesNotMatch(await findMessage('Missed voice call').innerText(), /not available/);
    await findMessage('Started a voice call')
      .getByText('Calls are not available in this app')
      .waitFor();
  });

  it("starts at a notification's message that is not in the cache yet", async () => {
    await app.goto('about:blank');
    await sendTexts(
      bo,
      conversationId,
      Array.from({ length: 120 }, (_, i) => `Note ${i + 1}.`),
    );
    const rows = await waitForRows(web, (all) => all.at(-1)?.text === 'Note 120.');
    await app.goto(
      `${site.url}/?conversationId=${conversationId}&sequence=${(rows.at(-1)?.sequence ?? 0) - 80}`,
    );
    await waitUntilOnScreen(app.getByTestId('target').getByText('Note 40.'));
    await tap('Go to latest message');
    await waitUntilOnScreen(findMessage('Note 120.'));
    await sendTexts(bo, conversationId, ['The last note']);
    await waitUntilOnScreen(findMessage('The last note'));
    await waitForRows(
      web,
      (all) => all.at(-1)?.text === 'The last note' && all.at(-1)?.state === 'READ',
    );
    await tap('Back');
  });

  it('lists a group with its unread count, and opens it at the first unread message', async () => {
    const group = (await call(
      `POST ${server.url}/v1/conversations`,
      { name: 'Family', members: [ana.userId] },
      bo.token,
    )) as { conversationId: string };
    await sendTexts(
      bo,
      group.conversationId,
      Array.from({ length: 30 }, (_, i) => `Idea ${i + 1}.`),
    );
    await app.getByRole('img', { name: '30 unread' }).waitFor();
    await checkScreen(app, 'mobile list');
    await tap(/Family/);
    await waitUntilOnScreen(findMessage('Idea 1.'));
    await checkScreen(app, 'mobile group');
    await tap('Back');
  });

  it('says that it cannot open an encrypted conversation', async () => {
    await tap(/^Bo Lind/);
    await web.getByRole('button', { name: 'Details', exact: true }).click();
    await web.getByRole('button', { name: 'Turn on encryption' }).click();
    await web
      .getByRole('group', { name: 'Turn on end-to-end encryption?' })
      .getByRole('button', { name: 'Turn on' })
      .click();
    await see('This app cannot read or send messages in encrypted conversations');
    assert.equal(await app.getByRole('textbox', { name: 'Message' }).count(), 0);
    await checkScreen(app, 'mobile encrypted');
    await app.evaluate(() => {
      window.open = (url) => {
        document.body.dataset['opened'] = String(url);
        return null;
      };
    });
    await tap('Open in browser');
    await app.locator(`[data-opened="${proxy.url}/#/c/${conversationId}"]`).waitFor();
    await tap('Back');
  });

  it('signs out, which removes the messages, the session and the push registration', async () => {
    const { deviceId, accessToken, refreshToken } =
      (await readSession()) ?? assert.fail('no session');
    const hasPush = async (): Promise<boolean> => {
      const response = await fetch(`${server.url}/v1/devices`, {
        headers: { authorization: `Bearer ${ana.token}` },
      });
      const { devices } = (await response.json()) as { devices: { push?: object }[] };
      return devices.some(({ push }) => push !== undefined);
    };
    await call(
      `PATCH ${server.url}/v1/devices/${deviceId}`,
      { push: { provider: 'fcm', token: 'a'.repeat(64) } },
      accessToken,
    );
    assert.deepEqual([await hasPush(), await isOnDisk(app, 'Idea 1')], [true, true]);
    await tap('Settings');
    await checkScreen(app, 'mobile settings');
    await tap('Sign out');
    await tap('Sign out and erase');
    await see('Enter the address');
    assert.deepEqual(
      [await hasPush(), await isOnDisk(app, 'Idea 1'), await readSession()],
      [false, false, null],
    );
    await assert.rejects(
      call(`POST ${server.url}/v1/auth/refresh`, { refreshToken }),
      /SESSION_REVOKED/,
    );
  });

  it('signs in another user, and returns to sign-in when the session is revoked', async () => {
    await tap('Continue');
    await enterPassword('bo.lind');
    await see('Ana Ruiz');
    await queueOffline('Kept for Bo');
    await fetch(`${server.url}/v1/auth/sessions/${(await readSession())?.sessionId}`, {
      method: 'DELETE',
      headers: { authorization: `Bearer ${bo.token}` },
    });
    proxy.clearFaults();
    await see('Your session has ended');
    assert.equal(await isOnDisk(app, 'Ana Ruiz'), false);
  });

  it('sends the outbox when the same user signs in again', async () => {
    await tap('Continue');
    await enterPassword('bo.lind');
    await web.locator('.list-row', { hasText: 'Kept for Bo' }).waitFor();
  });

  it('returns to sign-in if the tokens are corrupt, and hides the outbox from another user', async () => {
    await queueOffline('Not for Cleo');
    await app.evaluate(() => localStorage.setItem('parley.session', '{'));
    await app.reload();
    proxy.clearFaults();
    await createAuth({ url: server.url }).signUp({ username: 'cleo', password: PASSWORD });
    await tap('Continue');
    assert.equal(await isOnDisk(app, 'Not for Cleo'), true);
    await enterPassword('cleo');
    await see('No chats');
    assert.equal(await isOnDisk(app, 'Not for Cleo'), true);
  });

  it('offers to sign out if secure storage cannot be read', async () => {
    await app.addInitScript(() => {
      Storage.prototype.getItem = (key) => {
        if (key in localStorage) throw new Error('Could not decrypt the value');
        return null;
      };
    });
    await app.reload();
    await see('Parley could not start');
    await tap('Sign out and erase');
    await see('Enter the address');
  });
}

/** React applies the theme, some time after the media query has changed. */
function checkScreen(page: Page, name: string): Promise<void> {
  return checkAccessibility(page, name, () =>
    page.waitForFunction(() =>
      [...document.querySelectorAll('main')].every(
        (main) =>
          (getComputedStyle(main).backgroundColor === 'rgb(255, 255, 255)') ===
          matchMedia('(prefers-color-scheme: light)').matches,
      ),
    ),
  );
}

async function waitForImage(parent: Locator, width: number): Promise<void> {
  const readWidths = (): Promise<number[]> =>
    parent
      .locator('img')
      .evaluateAll((images: HTMLImageElement[]) => images.map((image) => image.naturalWidth));
  await waitFor(async () => (await readWidths()).includes(width), `an image of ${width} pixels`);
}

async function waitUntilOnScreen(locator: Locator): Promise<void> {
  await waitFor(async () => {
    const top = (await locator.boundingBox())?.y ?? 0;
    return top > 60 && top < 720;
  }, 'the message between the header and the composer');
}

function setVisibility(page: Page, state: string): Promise<void> {
  return page.evaluate((value) => {
    Object.defineProperty(document, 'visibilityState', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, state);
}

/** Searches the bytes of the SQLite files. */
function isOnDisk(page: Page, text: string): Promise<boolean> {
  return page.evaluate(async (wanted) => {
    const search = async (folder: FileSystemDirectoryHandle): Promise<boolean> => {
      for await (const entry of folder.values())
        if (
          entry.kind === 'directory'
            ? await search(entry)
            : (await (await entry.getFile()).text()).includes(wanted)
        )
          return true;
      return false;
    };
    // A read fails if the file changes at the same time.
    for (let attempt = 0; ; attempt++)
      try {
        return await search(await navigator.storage.getDirectory());
      } catch (error) {
        if (attempt === 50) throw error;
      }
  }, text);
}
