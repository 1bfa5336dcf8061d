// @requires chromium
// @group browser-2
// @covers clients/react/src/timeline clients/web/src/list clients/react/src/list clients/sdk/src/views
/** Cases 33, 35, 36, 42–44, plus a second tab: tests that the displayed content stays readable and accurate. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { logIn, sendMessage, sendTexts } from './api.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import {
  areSettled,
  closeDevice,
  goOnline,
  getComposer,
  uniqueUsername,
  openFromList,
  openDirect,
  waitForReady,
  send,
  signIn,
  signUp,
  readTexts,
  pageErrors,
  waitForRows,
} from './user-actions.ts';

describe('reading in a browser', () => {
  const fixture = new BrowserFixture();
  const { server } = fixture;
  let ana: TestUser;
  let bo: TestUser;

  before(async () => {
    await fixture.start();
    // U+202E reverses the text that follows it. The effect must not extend beyond the name.
    ana = await fixture.createUser('ana', 'Ana \u202Ezi\u202C Ruiz');
    bo = await fixture.createUser('bo', 'Bo Lind');
    await openDirect(ana.page, bo.username);
    await openDirect(bo.page, ana.username);
  });

  after(() => fixture.stop());

  afterEach(() => assert.deepEqual(pageErrors, []));

  it('does not scroll horizontally for a 300-letter word at 320 px (case 33)', async () => {
    await bo.page.setViewportSize({ width: 320, height: 640 });
    await send(ana.page, 'w'.repeat(300));
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text.length === 300);
    const excess = await bo.page.evaluate(() =>
      ['html', '.scroll', '.column', '.composer']
        .map((at) => document.querySelector(at))
        .map((box) => (box === null ? 999 : box.scrollWidth - box.clientWidth)),
    );
    assert.deepEqual(excess, [0, 0, 0, 0]);
    await bo.page.setViewportSize({ width: 1200, height: 800 });
  });

  it('truncates 100-letter names at 320 px in rows, lists and dialogs, keeping the content visible', async () => {
    const name =
      'Cyrus the Cartographer of all Northern Isles and of what lies beyond them '.repeat(2);
    const device = await fixture.newDevice();
    const longName = uniqueUsername('long');
    const page = await signUp(device, longName, name.slice(0, 100));
    await bo.page.setViewportSize({ width: 320, height: 640 });
    await bo.page.getByRole('button', { name: 'Back to conversations' }).click();
    await bo.page.getByRole('button', { name: 'New conversation' }).first().click();
    await bo.page.getByRole('searchbox', { name: 'People', exact: true }).fill(longName);
    await bo.page.locator('.person.pick').first().click();
    assert.deepEqual(await findOverflowing(bo.page), [], 'picked');
    await bo.page.getByLabel(/^Group name/).fill('Long names');
    await bo.page.getByRole('button', { name: /^Create group \(/ }).click();
    await send(bo.page, 'who is here?');
    await openFromList(page, 'Long names');
    await send(page, 'בסדר');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === 'בסדר');
    assert.deepEqual(await findOverflowing(bo.page), [], 'rows');
    await bo.page.getByRole('button', { name: 'Members and details' }).click();
    await bo.page.locator('[data-member]').nth(1).waitFor();
    assert.deepEqual(await findOverflowing(bo.page), [], 'members');
    await bo.page.keyboard.press('Escape');
    await bo.page.setViewportSize({ width: 1200, height: 800 });
    await openFromList(bo.page, 'Ruiz');
    await closeDevice(device);
  });

  it('keeps the time at the end of the bubble with Hebrew, English, digits and bidi overrides (case 35)', async () => {
    await send(ana.page, 'plain');
    await send(ana.page, 'שלום world 123, עוד 45.6');
    await send(ana.page, '\u202Eoverridden\u202C then 7');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text.includes('then 7') === true);
    const gaps = await bo.page.evaluate(() =>
      [...document.querySelectorAll('.row .bubble')].slice(-3).map((bubble) => {
        const box = bubble.getBoundingClientRect();
        const time = bubble.querySelector('.meta')?.getBoundingClientRect();
        return `${Math.round(box.right - (time?.right ?? 0))} ${Math.round(box.bottom - (time?.bottom ?? 0))}`;
      }),
    );
    assert.equal(new Set(gaps).size, 1, gaps.join(', '));
  });

  it('does not send on the Enter that confirms Japanese input, but sends on the next (case 36)', async () => {
    const devtools = await ana.device.context.newCDPSession(ana.page);
    const count = (await readTexts(ana.page)).length;
    await getComposer(ana.page).focus();
    await devtools.send('Input.imeSetComposition', {
      text: 'にほん',
      selectionStart: 3,
      selectionEnd: 3,
    });
    await devtools.send('Input.dispatchKeyEvent', {
      type: 'rawKeyDown',
      key: 'Enter',
      code: 'Enter',
      windowsVirtualKeyCode: 229,
    });
    // If that Enter keypress had sent anything, its row would precede the next message and be counted below.
    await devtools.send('Input.insertText', { text: '日本' });
    await getComposer(ana.page).press('Enter');
    await waitForRows(ana.page, (rows) => rows.at(-1)?.text === '日本');
    assert.equal((await readTexts(ana.page)).length, count + 1);
  });

  it('shows the fallback for a message of an unknown kind (case 43)', async () => {
    const script = await logIn(server.url, ana.username);
    const bos = await logIn(server.url, bo.username);
    await sendMessage(script, `direct:${bos.userId}`, {
      custom: { schema: 'example.poll/1', data: 'e30=' },
      fallback: 'Poll: tea or coffee?',
    });
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === 'Poll: tea or coffee?');
  });

  it('offers Retry in place when history fails to load, and loads it on Retry (case 44)', async () => {
    const readerName = uniqueUsername('reader');
    const first = await fixture.newDevice();
    await signUp(first, readerName);
    await closeDevice(first);
    const reader = await logIn(server.url, readerName);
    const anas = await logIn(server.url, ana.username);
    const old = Array.from({ length: 300 }, (_, i) => `old ${i}`);
    await sendTexts(reader, `direct:${anas.userId}`, old);

    const device = await fixture.newDevice();
    const page = await signIn(device, readerName);
    await openFromList(page, 'Ruiz');
    await waitForRows(page, (rows) => rows.at(-1)?.text === 'old 299');
    device.proxy.disconnect();
    const failure = page.locator('.edge').getByText(/older messages/i);
    await scrollUpUntil(page, async () => (await failure.count()) > 0);
    // Click before the network is back, because a new connection retries automatically and removes the button.
    await page.locator('.edge').getByRole('button', { name: 'Retry' }).dispatchEvent('click');
    await goOnline(device);
    await failure.waitFor({ state: 'detached' });
    await scrollUpUntil(page, async () => (await readTexts(page)).includes('old 0'));
    await closeDevice(device);
  });

  it('closes the chat for a user removed while typing, keeps the text to copy, and shows no later rows (case 42)', async () => {
    await createGroup(ana.page, 'Crew', bo.username);
    await openFromList(bo.page, 'Crew');
    await getComposer(bo.page).fill('half a sentence');
    await ana.page.getByRole('button', { name: 'Members and details' }).click();
    await ana.page.getByRole('button', { name: 'Actions for Bo Lind' }).click();
    await ana.page.getByRole('menuitem', { name: 'Remove from group' }).click();
    await ana.page.getByRole('button', { name: 'Remove', exact: true }).click();
    await bo.page.locator('.composer textarea[readonly]').waitFor();
    assert.equal(await getComposer(bo.page).inputValue(), 'half a sentence');
    await ana.page.keyboard.press('Escape');
    await send(ana.page, 'without Bo');
    await waitForRows(ana.page, (rows) => rows.at(-1)?.text === 'without Bo' && areSettled(rows));
    // Send Bo a later message over the same connection. Once it arrives, the earlier one would have arrived too.
    await openFromList(ana.page, 'Bo Lind');
    await send(ana.page, 'only for Bo');
    await bo.page.locator('.list-row', { hasText: 'only for Bo' }).waitFor();
    assert.equal((await readTexts(bo.page)).includes('without Bo'), false);
  });

  it('sends from two tabs, with one connection throughout', async () => {
    await openFromList(ana.page, 'Bo Lind');
    await waitForRows(ana.page, (rows) => rows[0]?.text.length === 300);
    await openFromList(bo.page, 'Ruiz');
    await waitForRows(ana.page, (rows) => rows.at(-1)?.state === 'READ');
    const second = await ana.device.context.newPage();
    await second.goto(`/${await ana.page.evaluate(() => location.hash)}`);
    await waitForReady(second);
    await send(second, 'from the second tab');
    await waitForRows(
      second,
      (rows) => rows.at(-1)?.text === 'from the second tab' && areSettled(rows),
    );
    assert.equal(ana.device.proxy.liveConnections, 1);
    await waitForRows(ana.page, (rows) => rows.at(-1)?.text === 'from the second tab');
    await send(ana.page, 'from the first again');
    await openFromList(bo.page, 'Ruiz');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === 'from the first again');
    assert.equal(ana.device.proxy.liveConnections, 1);
    await second.close();
  });
});

/** Returns the elements that overflow the window horizontally, where the user cannot scroll to them. */
function findOverflowing(page: Page): Promise<string[]> {
  return page.evaluate(async () => {
    // Use allSettled, because `finished` rejects if an animation is canceled, for example when the pointer leaves a
    // button.
    await Promise.allSettled(document.getAnimations().map((each) => each.finished));
    const inside = 'dialog[open] button, dialog[open] input, .row .bubble, .row .text, .head *';
    return [...document.querySelectorAll(inside)].flatMap((node) => {
      const { left, right, width } = node.getBoundingClientRect();
      return width > 0 && (left < -1 || right > innerWidth + 1)
        ? [`${node.className} ${node.textContent?.slice(0, 20)} ${left}–${right}`]
        : [];
    });
  });
}

const WHEELS_MAX = 500;

async function scrollUpUntil(page: Page, isSo: () => Promise<boolean>): Promise<void> {
  await page.mouse.move(700, 400);
  for (let i = 0; i < WHEELS_MAX; i++) {
    if (await isSo()) return;
    await page.mouse.wheel(0, -600);
    await page.waitForTimeout(50);
  }
  assert.fail(`never so: ${(await readTexts(page)).slice(0, 5).join(', ')}`);
}

async function createGroup(page: Page, name: string, member: string): Promise<void> {
  await page.getByRole('button', { name: 'New conversation' }).first().click();
  await page.getByRole('searchbox', { name: 'People', exact: true }).fill(member);
  await page.locator('.person.pick').first().click();
  await page.getByLabel(/^Group name/).fill(name);
  await page.getByRole('button', { name: /^Create group \(/ }).click();
  await getComposer(page).waitFor();
  await send(page, `${name} begins`);
  await waitForRows(page, (rows) => rows.length === 1 && areSettled(rows));
}
