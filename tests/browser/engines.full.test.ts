// @requires firefox webkit xvfb
// @covers clients/web/vite.config clients/sdk/src/storage
/** A user in Firefox chats with a user in WebKit, so that each browser engine both sends and receives. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import sharp from 'sharp';
import { logIn } from './api.ts';
import { BrowserProcesses } from './browser-processes.ts';
import { openFirefox } from './firefox.ts';
import { PASSWORD } from './user-actions.ts';
import { RunningServer } from './running-server.ts';
import { ENTER, type WebDriverPage } from './webdriver.ts';
import { openWebKit } from './webkit.ts';

const FIND_BUTTON = '[aria-keyshortcuts="Control+K"]';
const COMPOSER = '.composer textarea';
const DETAILS_BUTTON = '.head-who ~ button[aria-expanded]:not([aria-haspopup])';
const ENCRYPTION = '[aria-labelledby=encryption-title]';
const LOCK = '.head-who .lock-mark';
/** Larger than the maximum size that the client sends, so the browser has to resize and encode it. */
const PHOTO = { width: 3000, height: 2000, channels: 3 } as const;
const RED = [200, 40, 40];
const BLUE = [40, 40, 200];
const GREEN = [40, 200, 40];
const YELLOW = [200, 200, 40];

interface User {
  readonly name: string;
  readonly page: WebDriverPage;
  /** A folder that the browser can read. */
  readonly home: string;
}

describe('the web client in Firefox and WebKit', function () {
  // Stop at the first failure, because each test depends on the previous one.
  this.bail(true);
  const server = new RunningServer();
  const processes: BrowserProcesses[] = [];
  let firefox: User;
  let webkit: User;

  async function open(name: string, openPage: typeof openFirefox): Promise<User> {
    const browser = new BrowserProcesses();
    processes.push(browser);
    return { name, page: await openPage(browser), home: browser.home };
  }

  before(async () => {
    await server.start();
    firefox = await open('firefox', openFirefox);
    webkit = await open('webkit', openWebKit);
  });
  after(() => Promise.all([server.stop(), ...processes.map((browser) => browser.stop())]));

  it('signs up through the form', async () => {
    await firefox.page.goto(server.url);
    await signUp(firefox);
    // The sign-up form is only shown by default for a server's first user.
    await webkit.page.goto(server.url);
    await webkit.page.click('form > .gate-swap:last-child button');
    await signUp(webkit);
  });

  it('sends text in both directions', async () => {
    await firefox.page.click(FIND_BUTTON);
    await firefox.page.type('.find input', webkit.name);
    await firefox.page.click('.list-row[data-user]');
    await firefox.page.type(COMPOSER, `Hello from Firefox${ENTER}`);
    await webkit.page.click('.list-row');
    await waitForText(webkit, 'Hello from Firefox');
    await sendText(webkit, firefox, 'Hello from WebKit');
  });

  it('sends a photo in both directions', async () => {
    await sendPhoto(firefox, webkit, RED);
    await sendPhoto(webkit, firefox, BLUE);
  });

  it('turns on encryption, and sends text and photos in both directions', async () => {
    await webkit.page.click(DETAILS_BUTTON);
    await webkit.page.click(`${ENCRYPTION} > button:enabled`);
    await webkit.page.click(`${ENCRYPTION} [role=group] .primary`);
    for (const { page } of [webkit, firefox]) await page.waitForElement(LOCK);
    await webkit.page.click('dialog[open] .sheet-head button:last-child');
    await sendText(webkit, firefox, 'Secret from WebKit');
    await sendText(firefox, webkit, 'Secret from Firefox');
    await sendPhoto(webkit, firefox, GREEN);
    await sendPhoto(firefox, webkit, YELLOW);

    const history = await fetchHistory(server.url, firefox, webkit);
    assert.match(history, /Hello from WebKit/);
    assert.doesNotMatch(history, /Secret from/);
  });

  it('raises no uncaught error and violates no content security policy', async () => {
    for (const { name, page } of [firefox, webkit])
      assert.deepEqual(await page.evaluate(() => sessionStorage.getItem('test.errors')), '', name);
  });

  it('shows the encrypted messages and photos again after a reload', async () => {
    for (const user of [firefox, webkit]) {
      await user.page.goto('about:blank');
      await user.page.goto(server.url);
      await user.page.click('.list-row');
      await waitForText(user, 'Secret from WebKit');
      await waitForText(user, 'Secret from Firefox');
      await waitForPhoto(user, YELLOW);
    }
  });

  it('creates and joins a channel, and replies in a thread', async () => {
    for (const { page } of [firefox, webkit]) await page.evaluate(recordErrors);
    for (const { page } of [firefox, webkit]) await page.click('[data-view=more]');
    await firefox.page.click('[data-view=channels]');
    await firefox.page.click('.channel-tools button');
    await firefox.page.type('#channel-name', `releases${ENTER}`);
    await firefox.page.waitForElement('.channel-list [aria-current=true]');
    await firefox.page.type(COMPOSER, `Ready to ship?${ENTER}`);
    await webkit.page.click('[data-view=channels]');
    await webkit.page.click('.channel-list button');
    await webkit.page.click('.channel-join button');
    await waitForText(webkit, 'Ready to ship?');
    for (const { page, name } of [firefox, webkit]) {
      await page.type('.row[data-sequence]:has(.text)', 't');
      await page.type(`.region-thread ${COMPOSER}`, `Ready in ${name}${ENTER}`);
    }
    await waitForText(firefox, 'Ready in webkit');
    await waitForText(webkit, 'Ready in firefox');
    for (const { name, page } of [firefox, webkit])
      assert.equal(await page.evaluate(() => sessionStorage.getItem('test.errors')), '', name);
  });
});

async function signUp({ name, page }: User): Promise<void> {
  await page.evaluate(recordErrors);
  // The form derives the username from this name.
  await page.type('[name=displayName]', name);
  await page.type('[name=password]', PASSWORD);
  await page.click('form [type=submit]');
  await page.waitForElement(FIND_BUTTON);
}

async function sendText(sender: User, recipient: User, text: string): Promise<void> {
  await sender.page.type(COMPOSER, text + ENTER);
  await waitForText(recipient, text);
}

async function waitForText({ page }: User, text: string): Promise<void> {
  await page.waitForResult(
    () => [...document.querySelectorAll('.row .text')].map((row) => row.textContent),
    (texts) => texts.includes(text),
  );
}

async function sendPhoto(sender: User, recipient: User, colour: readonly number[]): Promise<void> {
  const [r = 0, g = 0, b = 0] = colour;
  const path = join(sender.home, `photo-${colour.join('-')}.jpg`);
  await sharp({ create: { ...PHOTO, background: { r, g, b } } }).toFile(path);
  await sender.page.type('.composer input[type=file]', path);
  await sender.page.waitForElement('.staged img[data-ready=true]');
  await sender.page.click('.composer .send:enabled');
  await waitForPhoto(recipient, colour);
}

/** The color identifies the photo and proves that the browser decoded it. */
async function waitForPhoto({ page }: User, colour: readonly number[]): Promise<void> {
  const photo = await page.waitForResult(
    readLastPhoto,
    (last) =>
      last !== null && colour.every((value, i) => Math.abs(value - (last.pixel[i] ?? 0)) < 20),
  );
  assert.deepEqual(photo?.size, [2048, 1365]);
}

/** Returns the conversation as the server stores it. */
async function fetchHistory(url: string, user: User, peer: User): Promise<string> {
  const [{ token }, { userId }] = [await logIn(url, user.name), await logIn(url, peer.name)];
  const response = await fetch(`${url}/v1/conversations/direct:${userId}/messages`, {
    headers: { authorization: `Bearer ${token}` },
  });
  return response.text();
}

/** Runs in the page. */
function readLastPhoto(): { size: number[]; pixel: number[] } | null {
  const images = document.querySelectorAll<HTMLImageElement>('.row .picture > img:not(.tiny)');
  const image = [...images].at(-1);
  const context = document.createElement('canvas').getContext('2d');
  if (image === undefined || image.naturalWidth === 0 || context === null) return null;
  context.drawImage(image, 0, 0);
  const pixel = [...context.getImageData(8, 8, 1, 1).data];
  return { size: [image.naturalWidth, image.naturalHeight], pixel };
}

/** Runs in the page. */
function recordErrors(): void {
  const record = (error: unknown): void =>
    sessionStorage.setItem(
      'test.errors',
      `${sessionStorage.getItem('test.errors')}${String(error)}\n`,
    );
  sessionStorage.setItem('test.errors', '');
  addEventListener('error', ({ message }) => record(message));
  addEventListener('unhandledrejection', ({ reason }) => record(reason));
  addEventListener('securitypolicyviolation', ({ violatedDirective, blockedURI }) =>
    record(`${violatedDirective} blocked ${blockedURI}`),
  );
}
