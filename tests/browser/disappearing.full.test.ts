// @requires chromium
// @group browser-2
// @covers clients/sdk/src/erasure clients/sdk/src/media clients/react/src/media/photo-cache clients/react/src/media/viewer clients/web/src/list/use-snapshot clients/web/src/notifications/worker-tray
/** A message that expires or is deleted leaves every open screen and the browser's storage. */
import assert from 'node:assert/strict';
import { type Client, type Conversation, createClient, type MessageRef } from '@parley/sdk';
import { createAuth } from '@parley/sdk/auth';
import { endToEnd } from '@parley/sdk/e2ee';
import { mediaFiles } from '@parley/sdk/media';
import { nodeWebSocket } from '@parley/sdk/node';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { dumpStorage, waitForRemoval, waitForStored } from './stored-data.ts';
import { createPhoto, locateImages, waitForImages } from './test-files.ts';
import {
  find,
  FULL_DEVICE,
  getComposer,
  openFromList,
  pageErrors,
  PASSWORD,
  readTexts,
  send,
  uniqueUsername,
  waitForRows,
} from './user-actions.ts';

const SLOW = { timeoutMs: 60_000 };
const TIMER_MS = 3_600_000;
/** Headless browsers cannot be relied on to list their notifications. */
const FAKE_TRAY = `window.tray = new Set();
  ServiceWorkerRegistration.prototype.getNotifications = async () =>
    [...tray].map((data) => ({ data, close: () => tray.delete(data) }));
  undefined`;

describe('a message that leaves a browser', () => {
  const fixture = new BrowserFixture(FULL_DEVICE);
  const e2ee = endToEnd();
  let ben: Client;
  let ana: TestUser;
  let page: Page;
  let chat: Conversation;

  async function openChat(isEncrypted: boolean): Promise<void> {
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    ({ page } = ana);
    await ana.device.context.clock.install();
    const session = await page.evaluate(() => localStorage.getItem('parley.session'));
    const { userId } = JSON.parse(session ?? '') as { userId: string };
    await page.evaluate(() => navigator.serviceWorker.ready.then(() => undefined));
    await page.reload();
    chat = ben.direct(userId);
    const enable = (): Promise<boolean> =>
      e2ee.enable(chat.id).then(
        () => true,
        () => false,
      );
    if (isEncrypted) await waitFor(enable, 'Ana’s keys', SLOW);
    await chat.send({ text: { body: 'This stays' } }).accepted;
    await openFromList(page, 'Ben');
  }

  async function sendPhoto(caption: string, expireAfterMs = 0): Promise<MessageRef> {
    const { buffer, name } = await createPhoto(page, 'photo.jpg', 400, 300);
    const blob = new Blob([new Uint8Array(buffer)], { type: 'image/jpeg' });
    const files = [{ blob, name, width: 400, height: 300 }];
    const sent = chat.send({ text: { body: caption }, expireAfterMs }, { files });
    await sent.accepted;
    return sent;
  }

  async function goOffline(): Promise<void> {
    await ana.device.context.setOffline(true);
    ana.device.proxy.disconnect();
  }

  async function chooseAction(text: string, action: string): Promise<void> {
    await page.locator('.row .text', { hasText: text }).click({ button: 'right' });
    await page.locator(`.message-menu [data-does=${action}]`).click();
  }

  /** The search index can lag behind, so this repeats the search. */
  async function openGallery(count: number): Promise<void> {
    await find(page, 'has:media');
    let tries = 0;
    await waitFor(
      async () => {
        if ((await page.locator('.gallery img').count()) === count) return true;
        await page.locator('.find input').fill(`has:media after:${2000 + (tries++ % 20)}-01-01`);
        await page.locator('[data-settled=true]').waitFor();
        await page
          .locator('.gallery img')
          .nth(count - 1)
          .waitFor({ timeout: 2_000 })
          .catch(() => undefined);
        return false;
      },
      'the gallery',
      SLOW,
    );
  }

  const countPhotos = async (): Promise<number> =>
    (await dumpStorage(page)).split('/photos/').length - 1;
  const waitForPhotos = (count: number): Promise<unknown> =>
    waitFor(async () => (await countPhotos()) === count, `${count} stored photos`, SLOW);
  const expire = (): Promise<void> => ana.device.context.clock.fastForward(TIMER_MS + 60_000);

  before(async () => {
    await fixture.start();
    const { url } = fixture.server;
    const auth = createAuth({ url });
    await auth.signUp({ username: uniqueUsername('ben'), password: PASSWORD, displayName: 'Ben' });
    const transports = [await nodeWebSocket()];
    ben = createClient({ url, credential: auth.credential, transports, e2ee, media: mediaFiles() });
    await ben.start();
    await waitFor(() => e2ee.state.get().phase === 'ready', 'Ben’s keys', SLOW);
  });
  afterEach(async () => {
    await fixture.closeDevices();
    assert.deepEqual(pageErrors, []);
  });
  after(async () => {
    await ben.stop();
    await fixture.stop();
  });

  it('is deleted from the gallery, the viewer, the composer, the forward dialog and the tray', async () => {
    await openChat(false);
    await sendPhoto('first photo');
    const photo = await sendPhoto('secret photo');
    await waitForImages(page, 2);
    await waitForPhotos(2);
    await page.evaluate(FAKE_TRAY);
    const shown = `${chat.id}#${(await photo.accepted).sequence}`;
    await openGallery(2);
    await chooseAction('secret photo', 'reply');
    await getComposer(page).fill('my answer');
    // The viewer belongs to the row of the photo that opened it.
    await locateImages(page).first().click();
    await page.locator('.viewer > img').waitFor();
    await page.keyboard.press('ArrowRight');
    await page.locator('.viewer-caption', { hasText: 'secret photo' }).waitFor();
    await chat.remove(photo.key, 'all').accepted;
    await page.locator('.viewer').waitFor({ state: 'detached' });
    await page.locator('.gallery li').nth(1).waitFor({ state: 'detached' });
    await page.locator('.composer-note').waitFor({ state: 'detached' });
    assert.equal(await getComposer(page).inputValue(), 'my answer');
    await waitForPhotos(1);

    const text = chat.send({ text: { body: 'secret text' } });
    await chooseAction('secret text', 'forward');
    await page.getByRole('dialog', { name: 'Forward' }).waitFor();
    await chat.remove(text.key, 'all').accepted;
    await page.getByRole('dialog').waitFor({ state: 'detached' });

    // An open conversation closes its notifications anyway.
    await page.goto('/#/');
    await getComposer(page).waitFor({ state: 'detached' });
    await page.evaluate(
      `tray.add('${shown}').add('${chat.id}#99'); dispatchEvent(new Event('focus'))`,
    );
    await waitFor(() => page.evaluate('tray.size === 1'), 'the withdrawal');
    assert.deepEqual(await page.evaluate('[...tray]'), [`${chat.id}#99`]);
  });

  for (const isEncrypted of [false, true]) {
    const kind = isEncrypted ? 'an encrypted chat' : 'an unencrypted chat';

    it(`expires offline from the open screens of ${kind}`, async () => {
      await openChat(isEncrypted);
      await chat.update({ messageTimerMs: TIMER_MS });
      await page.getByPlaceholder('Disappearing message').waitFor();
      await send(page, 'secret door code');
      await sendPhoto('secret photo');
      await waitForImages(page, 1);
      await waitForPhotos(1);
      await chooseAction('secret photo', 'pin');
      await page.locator('.pins').waitFor();
      await openGallery(1);
      await getComposer(page).fill('set aside');
      await chooseAction('secret door code', 'edit');
      await waitForStored(page, '"editOf"');
      await locateImages(page).click();
      await page.locator('.viewer > img').waitFor();
      const url = await page.locator('.viewer > img').getAttribute('src');
      await goOffline();
      await expire();
      await page.locator('.viewer').waitFor({ state: 'detached' });
      await page.locator('.gallery li, .pins').first().waitFor({ state: 'detached' });
      await waitForRemoval(page, /secret (door|photo)|\/photos\//);
      assert.deepEqual(await readTexts(page), ['This stays']);
      assert.equal(await getComposer(page).inputValue(), 'set aside');
      assert.equal(await page.getByText(/secret|Message deleted/).count(), 0);
      const isLoadable = (src: string | null): Promise<boolean> =>
        Object.assign(new Image(), { src })
          .decode()
          .then(
            () => true,
            () => false,
          );
      assert.equal(await page.evaluate(isLoadable, url), false);
    });

    it(`expires in ${kind} while the browser is closed, and is gone after an offline start`, async () => {
      await openChat(isEncrypted);
      const requests: string[] = [];
      page.on('request', (request) => requests.push(request.url()));
      await sendPhoto('secret photo', TIMER_MS);
      await waitForImages(page, 1);
      await waitForPhotos(1);
      await page.locator('.preview', { hasText: 'secret photo' }).waitFor();
      await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
      const snapshot = await page.evaluate(() => localStorage.getItem('parley.list'));
      assert.match(snapshot ?? '', /preview/);
      assert.doesNotMatch(snapshot ?? '', /secret/);
      const file = requests.find((each) => each.includes('/v1/files/')) ?? assert.fail();
      const isInHttpCache = (url: string): Promise<boolean> =>
        fetch(url, { cache: 'only-if-cached', mode: 'same-origin' }).then(
          ({ ok }) => ok,
          () => false,
        );
      assert.equal(await page.evaluate(isInHttpCache, file), false);
      await page.goto('/icon.svg');
      await goOffline();
      await expire();
      await page.goto('/');
      await page.locator('.me').waitFor();
      await waitForRemoval(page, /secret photo|\/photos\//);
      await openFromList(page, 'Ben');
      await waitForRows(page, (rows) => rows.map(({ text }) => text).join() === 'This stays');
      assert.equal(await page.getByText(/secret|Message deleted|No messages/).count(), 0);
    });
  }
});
