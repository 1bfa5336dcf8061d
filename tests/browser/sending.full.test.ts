// @requires chromium
// @group browser-2
// @no-rerun
// @gate
/** Cases 1–4, 6: a sent message appears immediately, exactly once and in order, and is persisted. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { measureEcho } from './echo.ts';
import {
  areSettled,
  closeDevice,
  goOnline,
  getComposer,
  openFromList,
  openDirect,
  waitForReady,
  send,
  SETTLED,
  signIn,
  readTexts,
  pageErrors,
  waitForRows,
} from './user-actions.ts';

/** The number of messages that each user sends while the other user is also sending. */
const SENDS = 8;

describe('sending in a browser', () => {
  const fixture = new BrowserFixture();
  let ana: TestUser;
  let bo: TestUser;

  before(async () => {
    await fixture.start();
    [ana, bo] = await Promise.all([
      fixture.createUser('ana', 'Ana Ruiz'),
      fixture.createUser('bo', 'Bo Lind'),
    ]);
    await openDirect(ana.page, bo.username);
    await openDirect(bo.page, ana.username);
  });

  after(() => fixture.stop());

  afterEach(() => assert.deepEqual(pageErrors, []));

  it('shows the sender’s row, and updates its tick in the same DOM node on commit (case 1)', async () => {
    for (let i = 0; i < 5; i++) await measureEcho(ana.page, `fast ${i}`);
    await waitForRows(ana.page, (rows) => rows.length === 5 && areSettled(rows));
    const kept = await ana.page.evaluate(() => {
      const noted = (window as unknown as { noted: { row: HTMLElement; height: number }[] }).noted;
      return noted.map(({ row, height }) => row.isConnected && row.offsetHeight === height);
    });
    assert.deepEqual(kept, [true, true, true, true, true]);
  });

  it('preserves focus and selection on commit (S3)', async () => {
    ana.device.proxy.disconnect();
    await send(ana.page, 'chosen while it waits');
    await waitForRows(ana.page, (rows) => rows.at(-1)?.state === 'SENDING');
    await ana.page.evaluate(() => {
      const row = [...document.querySelectorAll<HTMLElement>('.row.mine')].at(-1);
      const words = row?.querySelector('.text')?.firstChild;
      if (row === undefined || words === undefined || words === null) throw new Error('no row');
      row.focus();
      getSelection()?.setBaseAndExtent(words, 0, words, 'chosen'.length);
      (window as unknown as { chosen: HTMLElement }).chosen = row;
    });
    await goOnline(ana.device);
    await waitForRows(ana.page, (rows) => areSettled(rows) && rows.at(-1)?.state === 'READ');
    const kept = await ana.page.evaluate(() => {
      const { chosen } = window as unknown as { chosen: HTMLElement };
      return { hasFocus: document.activeElement === chosen, selected: String(getSelection()) };
    });
    assert.deepEqual(kept, { hasFocus: true, selected: 'chosen' });
  });

  it('delivers a message live, and shows sent, delivered and read in order (R021)', async () => {
    await waitForRows(bo.page, (rows) => rows.length === 6);
    await bo.page.bringToFront();
    await waitForRows(ana.page, (rows) => rows.every((row) => row.state === 'READ'), {
      what: 'not all read',
    });
  });

  it('sends one copy everywhere on a double click on Send (case 2)', async () => {
    await getComposer(ana.page).fill('only once');
    await ana.page.getByRole('button', { name: 'Send' }).dblclick();
    await waitForRows(ana.page, (rows) => rows.length === 7 && areSettled(rows));
    await waitForRows(bo.page, (rows) => rows.length === 7);
    assert.equal((await readTexts(bo.page)).filter((text) => text === 'only once').length, 1);
  });

  it('shows the same order to two concurrent senders and a new device (case 3)', async () => {
    const burst = async (page: Page, who: string): Promise<void> => {
      for (let i = 0; i < SENDS; i++) await send(page, `${who} ${i}`);
    };
    await Promise.all([burst(ana.page, 'ana'), burst(bo.page, 'bo')]);
    const isWhole = (rows: { text: string; sequence: number }[]): boolean =>
      rows.filter((row) => /^(ana|bo) \d+$/.test(row.text) && row.sequence > 0).length ===
      2 * SENDS;
    const [one, two] = await Promise.all([
      waitForRows(ana.page, isWhole),
      waitForRows(bo.page, isWhole),
    ]);
    const fresh = await fixture.newDevice();
    const freshPage = await signIn(fresh, ana.username);
    await openFromList(freshPage, 'Bo Lind');
    const three = await waitForRows(freshPage, isWhole);
    await closeDevice(fresh);
    const order = one.map((row) => row.text).slice(-2 * SENDS);
    assert.deepEqual(two.map((row) => row.text).slice(-2 * SENDS), order);
    assert.deepEqual(three.map((row) => row.text).slice(-2 * SENDS), order);
    for (const who of ['ana', 'bo']) {
      const own = order.filter((text) => text.startsWith(`${who} `));
      assert.deepEqual(
        own,
        Array.from({ length: SENDS }, (_, i) => `${who} ${i}`),
      );
    }
  });

  it('shows one ticked row per message when a commit response is lost (case 4)', async () => {
    ana.device.proxy.dropResponses();
    await send(ana.page, 'is it there?');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === 'is it there?');
    ana.device.proxy.disconnect();
    await goOnline(ana.device);
    await waitForRows(ana.page, (rows) => SETTLED.has(rows.at(-1)?.state ?? ''));
    for (const page of [ana.page, bo.page])
      assert.equal((await readTexts(page)).filter((text) => text === 'is it there?').length, 1);
  });

  it('shows three offline messages below the unsent marker after a reload, then sends them in order (case 6)', async () => {
    ana.device.proxy.disconnect();
    for (const text of ['off 1', 'off 2', 'off 3']) await send(ana.page, text);
    await ana.page.locator('[data-unsent="3"]', { hasText: '3 not sent yet' }).waitFor();
    await ana.page.locator('[data-step="saving"]').first().waitFor({ state: 'detached' });
    await ana.page.reload();
    await waitForReady(ana.page);
    await waitForRows(ana.page, (rows) => rows.slice(-3).every((row) => row.state === 'SENDING'));
    await ana.page.locator('[data-unsent="3"]').waitFor();
    assert.deepEqual((await readTexts(ana.page)).slice(-3), ['off 1', 'off 2', 'off 3']);
    await goOnline(ana.device);
    await waitForRows(ana.page, (rows) => areSettled(rows) && rows.at(-1)?.text === 'off 3');
    await ana.page.locator('[data-unsent]').waitFor({ state: 'detached' });
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === 'off 3');
    assert.deepEqual((await readTexts(bo.page)).slice(-3), ['off 1', 'off 2', 'off 3']);
  });
});
