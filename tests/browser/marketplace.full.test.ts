// @requires chromium
// @covers examples/marketplace services/server-api
/** Runs examples/marketplace with a buyer and a seller. The tests build on each other. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ROOT } from '../manual/blocks.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { openBrowser } from './browser.ts';

const EXAMPLE = join(ROOT, 'examples/marketplace');
const MARKUP = '<img src=x onerror=alert(1)><b>Vase</b>';

describe('the marketplace example', () => {
  const errors: string[] = [];
  let app: ChildProcess;
  let exited: Promise<unknown>;
  let browser: Browser;
  let buyer: Page;
  let seller: Page;
  let tokenRequests = 0;

  before(async () => {
    const env = { ...process.env, PORT: '0' };
    app = spawn(process.execPath, [join(EXAMPLE, 'start.ts')], { env });
    exited = once(app, 'exit');
    let output = '';
    for (const stream of [app.stdout, app.stderr])
      stream?.on('data', (chunk) => (output += String(chunk)));
    browser = await openBrowser();
    const url = await waitFor(
      () => /running at (\S+)/.exec(output)?.[1],
      () => output,
      { timeoutMs: 110_000 },
    );
    buyer = await (await browser.newContext({ viewport: { width: 390, height: 720 } })).newPage();
    seller = await browser.newPage();
    for (const page of [buyer, seller]) {
      page.on('pageerror', ({ message }) => errors.push(message));
      await page.goto(url);
    }
    buyer.on('request', (request) => {
      if (request.url().endsWith('/chat-token')) tokenRequests += 1;
    });
  });
  after(async () => {
    app.kill();
    await Promise.all([exited, browser.close()]);
    assert.deepEqual(errors, []);
  });

  it('has under 200 lines of integration code, all in chat/', () => {
    const read = (file: string): string => readFileSync(join(EXAMPLE, file), 'utf8');
    const files = globSync('**/*.{ts,tsx}', { cwd: EXAMPLE })
      .filter((file) => file.startsWith('chat/') || /@parley\/|\/v1\//.test(read(file)))
      .toSorted();
    assert.deepEqual(files, ['chat/backend.ts', 'chat/frontend.tsx']);
    const lines = files.map(read).join('').split('\n').length;
    assert.ok(lines < 200, `${lines} lines`);
  });

  it('lets a buyer and a seller chat, with an unread badge, avatars and custom data', async () => {
    await click(buyer, 'Omar');
    await click(seller, 'Maya');
    await clickListing(buyer, 'bike', 'Message seller');
    await send(buyer, 'Is the bike still available?');
    await seller.getByRole('link', { name: 'Messages 1' }).click();
    await click(seller, 'Steel city bike · $240');
    await waitForText(seller, 'Omar · Seattle');
    await seller.locator('.message img[src$="/omar.svg"]').waitFor();
    await seller.getByRole('link', { name: 'Messages', exact: true }).waitFor();
    await send(seller, 'Yes, you can pick it up on Saturday.');
    await waitForText(buyer, 'Saturday');
    assert.equal(tokenRequests, 1, 'strict mode must not request a second token');
  });

  it('announces an order in the same conversation', async () => {
    await clickListing(buyer, 'bike', 'Buy');
    for (const page of [buyer, seller]) {
      await page.locator('.system', { hasText: 'Omar ordered this item for $240.' }).waitFor();
      await waitForText(page, 'still available');
    }
    assert.equal(await buyer.getByText('Show older').count(), 0);
    await checkAccessibility(seller, 'inbox');
  });

  it('recovers from a failed token request after a reload', async () => {
    await buyer.route('**/chat-token', (route) => route.fulfill({ status: 502 }), { times: 1 });
    await buyer.reload();
    await click(buyer, 'Try again');
    await waitForText(buyer, 'Saturday');
  });

  it('keeps the tab that is in use connected', async () => {
    // Playwright reports every page as focused, so the second tab acts like one that was opened in the background.
    await buyer.getByPlaceholder('Message').click();
    const second = await buyer.context().newPage();
    await second.addInitScript(() => Object.assign(document, { hasFocus: () => false }));
    await second.goto(buyer.url());
    await waitForText(second, 'Saturday');
    await send(seller, 'Does noon work?');
    await waitForText(buyer, 'noon');
    await second.getByText('Not connected').waitFor();

    await buyer.evaluate(() => void Object.assign(document, { hasFocus: () => false }));
    await second.getByPlaceholder('Message').click();
    await second.locator('.thread').getByText('Omar and Maya').waitFor();
    await send(second, 'See you then');
    await waitForText(seller, 'See you then');
    await second.close();
    await waitForText(buyer, 'See you then');
  });

  it('shows markup in custom data and messages as text', async () => {
    await seller.getByRole('link', { name: 'Browse' }).click();
    await seller.getByLabel('Title').fill(MARKUP);
    await seller.getByLabel('Price').fill('5');
    await click(seller, 'Add listing');
    await seller.getByText(MARKUP).waitFor();
    await buyer.reload();
    await clickListing(buyer, 'Vase', 'Message seller');
    await buyer.locator('.thread header').getByText(MARKUP).waitFor();
    await send(buyer, MARKUP);
    await waitForText(buyer, MARKUP);
    assert.equal(await buyer.locator('b, img[src=x]').count(), 0);
  });

  it('hides a user’s chats from the next user of the browser, even without a sign-out', async () => {
    await buyer.context().clearCookies();
    await clickListing(buyer, 'lamp', 'Buy');
    await buyer.getByRole('heading', { name: 'Sign in' }).waitFor();
    const rendered = await buyer.evaluateHandle(() => {
      location.hash = 'messages';
      const texts: string[] = [];
      const observer = new MutationObserver(() => texts.push(document.body.textContent));
      observer.observe(document.body, { childList: true, subtree: true });
      return texts;
    });
    await click(buyer, 'Lena');
    await buyer.getByText('No conversations yet.').waitFor();
    assert.doesNotMatch((await rendered.jsonValue()).join(), /bike|Vase/);
  });

  it('restores the history after signing out and in again', async () => {
    await click(seller, 'Sign out');
    await click(seller, 'Maya');
    await seller.getByRole('link', { name: 'Messages' }).click();
    await click(seller, 'Steel city bike · $240');
    await waitForText(seller, 'still available');
  });
});

function click(page: Page, name: string): Promise<void> {
  return page.getByRole('button', { name }).click();
}

async function clickListing(page: Page, title: string, name: string): Promise<void> {
  await page.getByRole('link', { name: 'Browse' }).click();
  await page.locator('article', { hasText: title }).getByRole('button', { name }).click();
}

async function send(page: Page, text: string): Promise<void> {
  await page.getByPlaceholder('Message').fill(text);
  await page.keyboard.press('Enter');
}

function waitForText(page: Page, text: string): Promise<void> {
  return page.getByRole('log').getByText(text).waitFor();
}
