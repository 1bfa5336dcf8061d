// @no-rerun
// @requires chromium
// @group browser-2
// @covers clients/sdk/src/tabs
/** Checks that every tab works, and that no data is lost when tabs close, crash or reload. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { chooseFiles, createPhoto, sendStaged, waitForImages } from './test-files.ts';
import {
  areSettled,
  type Device,
  find,
  getComposer,
  goOnline,
  waitForDraft,
  uniqueUsername,
  openFromList,
  openDirect,
  pageErrors,
  waitForReady,
  send,
  signUp,
  readTexts,
  waitForRows,
} from './user-actions.ts';

/** Records the notifications and the notes of the sounds. */
const RECORD_ALERTS = `window.shown = []; window.notes = 0;
  OscillatorNode.prototype.stop = () => notes++;
  window.Notification = class { static permission = 'granted'; close() {}
    constructor(title, { body }) { shown.push(body); } };`;

/** Long enough for a follower to give up on a silent leader. */
const TAKEOVER_MS = 8_000;
/** An open transaction blocks the other tabs, so this script first waits for those that the page has started. */
const SUSPEND_WHEN_IDLE = `(async () => {
  let open = 0;
  const { transaction } = IDBDatabase.prototype;
  IDBDatabase.prototype.transaction = function (...args) {
    const started = transaction.apply(this, args);
    open++;
    for (const end of ['complete', 'abort']) started.addEventListener(end, () => open--);
    return started;
  };
  for (const { name } of await indexedDB.databases()) {
    const db = await new Promise((done) => (indexedDB.open(name).onsuccess = (e) => done(e.target.result)));
    await new Promise((done) => (db.transaction([...db.objectStoreNames], 'readwrite').oncomplete = done));
    db.close();
  }
  while (open > 0) await new Promise(requestIdleCallback);
  debugger;
})()`;
const SUSPEND_IN_TRANSACTION = `(async () => {
  const { name } = (await indexedDB.databases()).find(({ name }) => name.endsWith('.cache'));
  const db = await new Promise((done) => (indexedDB.open(name).onsuccess = (e) => done(e.target.result)));
  const stores = [...db.objectStoreNames];
  db.transaction(stores, 'readwrite').objectStore(stores[0]).count().onsuccess = () => {
    debugger;
    db.close();
  };
})()`;

/** Runs a script that stops at a `debugger` statement, and returns a function that resumes the page. */
async function suspend(device: Device, page: Page, script: string) {
  const debug = await device.context.newCDPSession(page);
  await debug.send('Debugger.enable');
  const paused = new Promise((done) => debug.once('Debugger.paused', done));
  await debug.send('Runtime.evaluate', { expression: `setTimeout(() => ${script})` });
  await paused;
  return () => debug.send('Debugger.disable');
}

describe('tabs', () => {
  const fixture = new BrowserFixture();
  let bo: TestUser;

  before(async () => {
    await fixture.start();
    bo = await fixture.createUser('bo', 'Bo Lind');
  });
  afterEach(() => assert.deepEqual(pageErrors, []));
  after(() => fixture.stop());

  /** Signs up a user whose first tab shows a conversation with Bo, and opens that conversation for Bo. */
  async function startChat(name: string): Promise<TestUser> {
    const user = await fixture.createUser('ana', name);
    await openDirect(user.page, bo.username);
    await send(user.page, 'hello');
    await openFromList(bo.page, name);
    return user;
  }

  it('a new chat survives a reload before its first message, with its draft', async () => {
    const { page } = await fixture.createUser('ana', 'Ana New');
    await openDirect(page, bo.username);
    await getComposer(page).fill('half a wo');
    await waitForDraft(page, 'half a wo');
    await page.reload();
    await waitForReady(page);
    await page.locator('.region-main .head', { hasText: 'Bo Lind' }).waitFor();
    assert.equal(await getComposer(page).inputValue(), 'half a wo');
    await send(page, 'half a word');
    await waitForRows(page, (rows) => rows.length === 1 && areSettled(rows));
    await openFromList(bo.page, 'Ana New');
    await waitForRows(bo.page, (rows) => rows[0]?.text === 'half a word');
    await page.close();
  });

  it('a second tab turns on encryption, and both tabs read, send and search', async () => {
    const { page: first, device } = await startChat('Ana Secret');
    const second = await duplicate(first);
    await second.getByRole('button', { name: 'Details', exact: true }).click();
    await second.getByRole('button', { name: 'Turn on encryption' }).click();
    const question = second.getByRole('group', { name: 'Turn on end-to-end encryption?' });
    await question.getByRole('button', { name: 'Turn on' }).click();
    await first.getByText('You turned on end-to-end encryption').waitFor();
    await second.getByRole('dialog').getByRole('button', { name: 'Close' }).click();
    await getComposer(second).fill('a draft');
    await waitFor(async () => (await getComposer(first).inputValue()) === 'a draft', 'the draft');
    await send(second, 'second');
    await waitForTexts([first], 'hello,second');
    await send(first, 'first');
    await waitForTexts([bo.page], 'hello,second,first');
    await send(bo.page, 'reply');
    await waitForTexts([first, second], 'hello,second,first,reply');
    await chooseFiles(second, await createPhoto(second, 'boat.jpg'));
    await sendStaged(second);
    for (const page of [bo.page, first, second]) await waitForImages(page, 1);
    await find(second, 'reply');
    await second.locator('[data-found]').waitFor();
    assert.equal(device.proxy.liveConnections, 1);

    await first.close();
    await send(second, 'alone');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === 'alone');
    await send(bo.page, 'still readable');
    await waitForRows(second, (rows) => rows.at(-1)?.text === 'still readable');
    await second.close();
  });

  it('unsent messages and a photo survive when their tab and the leader close offline', async () => {
    const { page: leader, device } = await startChat('Ana Offline');
    const [closing, remaining] = [await duplicate(leader), await duplicate(leader)];
    const photo = await createPhoto(closing, 'late.jpg');
    await chooseFiles(closing, photo);
    await sendStaged(closing);
    await waitForImages(bo.page, 1);
    device.proxy.disconnect();
    await send(leader, 'one');
    await waitForRows(closing, (rows) => rows.at(-1)?.text === 'one');
    await send(closing, 'two');
    await chooseFiles(closing, photo);
    await sendStaged(closing);
    await waitForRows(remaining, (rows) => rows.length === 5);
    await leader.close();
    await closing.close();
    await send(remaining, 'three');
    await goOnline(device);
    await waitForImages(bo.page, 2);
    for (const page of [remaining, bo.page]) {
      await waitForRows(page, (rows) => rows.length === 6 && areSettled(rows));
      assert.deepEqual((await readTexts(page)).filter(Boolean), ['hello', 'one', 'two', 'three']);
    }
    await remaining.close();
  });

  it('a tab replaces a leader that is suspended, and both work after it resumes', async () => {
    const { page: first, device } = await startChat('Ana Frozen');
    const second = await duplicate(first);
    const resume = await suspend(device, first, SUSPEND_WHEN_IDLE);
    await send(second, 'while suspended');
    await waitForTexts([bo.page], 'hello,while suspended');
    await resume();
    await waitForTexts([first], 'hello,while suspended');
    await send(first, 'awake');
    await waitForTexts([bo.page, second], 'hello,while suspended,awake');
    await Promise.all([first.close(), second.close()]);
  });

  it('a leader that is suspended inside a transaction loses no message of another tab', async () => {
    const { page: first, device } = await startChat('Ana Blocking');
    const second = await duplicate(first);
    const resume = await suspend(device, first, SUSPEND_IN_TRANSACTION);
    await send(second, 'while blocked');
    await waitForRows(second, (rows) => rows.at(-1)?.state === 'SENDING');
    await deliberatePause(TAKEOVER_MS, 'the duration of the suspension');
    await resume();
    await send(first, 'awake');
    for (const page of [bo.page, first, second]) {
      await waitForRows(page, (rows) => rows.length === 3 && areSettled(rows));
      assert.deepEqual((await readTexts(page)).toSorted(), ['awake', 'hello', 'while blocked']);
    }
    await Promise.all([first.close(), second.close()]);
  });

  it('one tab notifies, and none does while a tab shows the conversation', async () => {
    const { page: first, device } = await startChat('Ana Alert');
    await device.context.grantPermissions(['notifications']);
    const second = await duplicate(first);
    for (const page of [first, second]) await page.evaluate(`${RECORD_ALERTS} 0`);
    const count = async (expression: string): Promise<number> =>
      Number(await first.evaluate(expression)) + Number(await second.evaluate(expression));
    await first.evaluate('location.hash = "#/"');
    await getComposer(first).waitFor({ state: 'detached' });
    await send(bo.page, 'seen');
    await waitForRows(bo.page, (rows) => rows.length === 2 && rows.at(-1)?.state === 'READ');
    await second.evaluate('location.hash = "#/"');
    await getComposer(second).waitFor({ state: 'detached' });
    for (const [i, text] of ['unseen', 'last'].entries()) {
      await send(bo.page, text);
      await waitFor(async () => (await count(`shown.includes('${text}')`)) > 0, 'a notification');
      // The default sound has two notes.
      if (i === 0) assert.equal(await count('notes'), 2);
    }
    assert.equal(await count('shown.length'), 2);
    await Promise.all([first.close(), second.close()]);
  });

  it('a sign-out in a second tab ends all tabs', async () => {
    const { page: first } = await startChat('Ana Leaving');
    const [second, third] = [await duplicate(first), await duplicate(first)];
    await signOut(second);
    for (const page of [first, second, third]) {
      await page.getByLabel('Password').waitFor();
      assert.equal(await page.locator('.row').count(), 0);
      await page.close();
    }
  });

  it('without Web Locks, the newest tab takes over, and a sign-out ends all tabs', async () => {
    const device = await fixture.newDevice();
    await device.context.addInitScript(() => Reflect.deleteProperty(Navigator.prototype, 'locks'));
    const first = await signUp(device, uniqueUsername('two'), 'Two Tabs');
    await openDirect(first, bo.username);
    const second = await duplicate(first);
    const notice = first.locator('[data-status="passive"]');
    await notice.waitFor();
    await checkAccessibility(first, 'taken over');
    await first.getByRole('button', { name: 'Use here' }).click();
    await second.getByRole('button', { name: 'Use here' }).click();
    await notice.waitFor();
    await second.close();
    await notice.waitFor({ state: 'detached' });
    await send(first, 'left alone');
    await waitForTexts([first], 'left alone');
    const third = await duplicate(first);
    await notice.waitFor();
    await signOut(third);
    await first.getByLabel('Password').waitFor();
    assert.equal(await first.locator('.row').count(), 0);
  });
});

/** Opens the page's conversation in another tab. */
async function duplicate(page: Page): Promise<Page> {
  const tab = await page.context().newPage();
  await tab.goto(page.url());
  await getComposer(tab).waitFor();
  return tab;
}

async function waitForTexts(pages: readonly Page[], texts: string): Promise<void> {
  for (const page of pages)
    await waitForRows(
      page,
      (rows) => rows.map(({ text }) => text).join() === texts && areSettled(rows),
      { what: texts },
    );
}

async function signOut(page: Page): Promise<void> {
  await page.getByRole('button', { name: 'Settings' }).click();
  await page.getByRole('button', { name: /^Sign out of this device/ }).click();
  const question = page.getByRole('group', { name: 'Sign out?' });
  await question.getByRole('button', { name: 'Sign out' }).click();
}
