// @requires chromium
// @group browser-2
// @covers clients/web/src/main clients/web/src/worker
/** Tests that the page shows the last known list before the chat has loaded, and that it does not show the list after sign-out. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import {
  areSettled,
  getComposer,
  uniqueUsername,
  openDirect,
  pageErrors,
  waitForReady,
  send,
  signUp,
  waitForRows,
} from './user-actions.ts';

/** The bundle that the page loads once a user is signed in. */
const CHAT = /\/assets\/session-[\w-]{8}\.js$/;

describe('opening the app', () => {
  const fixture = new BrowserFixture();
  let bo: TestUser;
  let page: Page;

  before(async () => {
    await fixture.start();
    bo = await fixture.createUser('bo', 'Bo Lind');
    const device = await fixture.newDevice();
    page = await signUp(device, uniqueUsername('dan'), 'Dan Early');
    await openDirect(page, bo.username);
    await send(page, 'seen before');
    await waitForRows(page, (rows) => rows.length === 1 && areSettled(rows));
    await waitFor(
      () => page.evaluate(() => Object.values(localStorage).join().includes('seen before')),
      'the list snapshot in local storage',
    );
  });
  after(() => fixture.stop());

  it('shows the list before the chat loads, keeps it in place, and opens a conversation on click', async () => {
    await closeConversation(page);
    const load = await reloadWithoutChat(page);
    const row = page.locator('.list-row', { hasText: 'Bo Lind' });
    assert.match(await row.innerText(), /seen before/);
    const place = await row.boundingBox();
    await row.focus();
    load();
    await waitForReady(page);
    assert.deepEqual(await row.boundingBox(), place);
    assert.ok(await row.evaluate((node) => node === document.activeElement));

    const loadAgain = await reloadWithoutChat(page);
    await row.click();
    loadAgain();
    await getComposer(page).waitFor();
    await waitForRows(page, (rows) => rows.at(-1)?.text === 'seen before');
  });

  it('caches no message text for the next start while the list is out of view', async () => {
    await closeConversation(page);
    await hide(page);
    assert.match(await dumpStorage(page), /Bo Lind.*seen before/);
    await page.getByRole('button', { name: 'Search', exact: true }).click();
    await page.getByRole('searchbox').fill('Bo');
    await page.locator('.list-row').first().waitFor();
    assert.match(await dumpStorage(page), /Bo Lind/);
    assert.doesNotMatch(await dumpStorage(page), /seen before/);
  });

  it('caches no names or text from encrypted conversations', async () => {
    await encryptAll(page);
    // On the first reload, the client learns that the conversations are encrypted. The second reload shows what the
    // first one saved.
    await page.reload();
    await waitForReady(page);
    const load = await reloadWithoutChat(page);
    await page.locator('.list-row').waitFor();
    assert.match(await dumpStorage(page), /Dan Early/);
    assert.doesNotMatch(await dumpStorage(page), /Bo Lind|"BL\\"|seen before/);
    load();
    await page.locator('.list-row', { hasText: 'Bo Lind' }).waitFor();
  });

  it('clears the cached list on sign-out', async () => {
    assert.match(await dumpStorage(page), /Dan Early/);
    await page.getByRole('button', { name: 'Settings' }).click();
    await page.getByRole('button', { name: /^Sign out of this device/ }).click();
    // The previous test left an encrypted chat behind, and this is the only device that has its keys.
    await page.getByRole('button', { name: 'Sign out anyway' }).click();
    await page.getByLabel('Password').waitFor();
    await page.reload();
    await page.getByLabel('Password').waitFor();
    assert.doesNotMatch(await dumpStorage(page), /Dan Early/);
  });

  it('replaces a message that throws during rendering, and keeps the chat working', async () => {
    const { page: other } = await fixture.createUser('fay', 'Fay Late');
    await openDirect(other, bo.username);
    await send(other, 'fine');
    await send(other, 'broken');
    await waitForRows(other, (rows) => rows.length === 2 && areSettled(rows));
    await other.addInitScript(corruptCachedText, 'broken');
    const faultCount = pageErrors.length;
    await other.reload();
    await other.getByRole('article', { name: 'This message can’t be displayed' }).waitFor();
    await other.locator('.list-row', { hasText: 'Bo Lind' }).waitFor();
    await send(other, 'after');
    await waitForRows(other, (rows) => rows.map(({ text }) => text).join() === 'fine,after');
    await other.close();
    // React logs each error that a boundary catches.
    assert.notDeepEqual(pageErrors.splice(faultCount), []);
  });

  it('offers a retry if the chat fails to load', async () => {
    const device = await fixture.newDevice();
    const other = await signUp(device, uniqueUsername('eve'));
    await other.route(CHAT, (route) => route.abort());
    await other.reload();
    await other.getByRole('button', { name: 'Try again' }).waitFor();
  });
});

/** Reloads the page with the chat bundle blocked. Returns a function that unblocks it. */
async function reloadWithoutChat(page: Page): Promise<() => void> {
  let load = (): void => undefined;
  const held = new Promise<void>((done) => {
    load = done;
  });
  await page.unroute(CHAT);
  await page.route(CHAT, async (route) => {
    await held;
    await route.continue();
  });
  await page.reload();
  return load;
}

async function closeConversation(page: Page): Promise<void> {
  await page.evaluate(() => {
    location.hash = '#/';
  });
  await getComposer(page).waitFor({ state: 'detached' });
}

/** Simulates switching to another tab. */
async function hide(page: Page): Promise<void> {
  await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
}

function dumpStorage(page: Page): Promise<string> {
  return page.evaluate(() => JSON.stringify(localStorage));
}

/** Marks the device's cached conversations as end-to-end encrypted. */
async function encryptAll(page: Page): Promise<void> {
  await page.evaluate(async () => {
    const done = <T>(request: IDBRequest<T>): Promise<T> =>
      new Promise((resolve, reject) => {
        request.onsuccess = () => resolve(request.result);
        request.onerror = () => reject(request.error ?? new Error('no database'));
      });
    const names = (await indexedDB.databases()).map(({ name = '' }) => name);
    const database = await done(
      indexedDB.open(names.find((name) => name.endsWith('.cache')) ?? ''),
    );
    const table = database.transaction('conversations', 'readwrite').objectStore('conversations');
    for (const key of await done(table.getAllKeys())) {
      const log = (await done(table.get(key))) as { resource?: object };
      if (log.resource === undefined) continue;
      await done(table.put({ ...log, resource: { ...log.resource, encryption: 'mls' } }, key));
    }
    database.close();
  });
}

/** Runs in the page. Corrupts the formatting of a cached message and its list preview so that they cannot be rendered. */
function corruptCachedText(text: string): void {
  const corrupt = (value: unknown): void => {
    if (typeof value !== 'object' || value === null) return;
    if ('body' in value && value.body === text) Object.assign(value, { entities: {} });
    for (const inner of Object.values(value)) corrupt(inner);
  };
  const getters = { IDBRequest: 'result', IDBCursorWithValue: 'value', IDBRecord: 'value' };
  for (const [type, name] of Object.entries(getters)) {
    // Older browsers have no IDBRecord.
    if (!(type in globalThis)) continue;
    const { prototype } = Reflect.get(globalThis, type) as { prototype: object };
    const original = Object.getOwnPropertyDescriptor(prototype, name);
    Object.defineProperty(prototype, name, {
      get(this: object): unknown {
        const value: unknown = original?.get?.call(this);
        corrupt(value);
        return value;
      },
    });
  }
}
