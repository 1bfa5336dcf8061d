// @requires chromium
// @group browser-1
// @covers clients/web/src/styles clients/react/src/styles clients/web/src/keys
/** The web client on a phone: Back, the photo viewer, settings, offline photos and the share target. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { waitFor } from '../../core/testing/wait-for.ts';
import { checkAccessibility } from './accessibility-check.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { chooseFiles, createPhoto, sendStaged, waitForImages } from './test-files.ts';
import {
  areSettled,
  getComposer,
  openDirect,
  openFromList,
  pageErrors,
  signIn,
  waitForDraft,
  waitForRows,
} from './user-actions.ts';

const SCREEN = { width: 390, height: 844 };

describe('the web client on a phone', () => {
  const fixture = new BrowserFixture({
    viewport: SCREEN,
    hasTouch: true,
    isMobile: true,
    reducedMotion: 'reduce',
  });
  let ana: TestUser;
  let page: Page;
  const press = (name: string): Promise<void> =>
    page.getByRole('button', { name, exact: true }).click();
  const goBack = (): Promise<void> => page.evaluate(() => history.back());
  const waitForPane = async (pane: 'list' | 'talk'): Promise<void> => {
    await page.locator('dialog[open]').waitFor({ state: 'detached' });
    await page.locator(`.shell[data-pane=${pane}]`).waitFor();
  };

  before(async () => {
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    page = ana.page;
    await openDirect(page, ana.username);
    for (const [index, name] of ['Harbor', 'Sunset'].entries()) {
      await chooseFiles(page, await createPhoto(page, `${name}.jpg`));
      await getComposer(page).fill(name);
      await sendStaged(page);
      await waitForRows(page, (rows) => rows.length > index && areSettled(rows));
    }
  });
  after(() => fixture.stop());

  it('fits photos into their bubbles', async () => {
    await waitForImages(page, 2);
    const photo = await page.locator('.picture').first().boundingBox();
    const bubble = await page.locator('.bubble').first().boundingBox();
    assert.ok(photo && bubble && photo.x > bubble.x);
    assert.ok(photo.x + photo.width < bubble.x + bubble.width);
  });

  it('swipes and pinches in the viewer, which shows the sender, caption and position', async () => {
    await press('Photo Harbor.webp');
    const viewer = page.locator('.viewer');
    for (const text of ['Ana Ruiz', 'Harbor', '1 of 2']) await viewer.getByText(text).waitFor();
    await drag(page, [300, 100]);
    for (const text of ['Sunset', '2 of 2']) await viewer.getByText(text).waitFor();
    await checkAccessibility(page, 'viewer');
    await drag(page, [160, 100], [240, 300]);
    await viewer.locator('img[style*="scale(2.5)"]').waitFor();
    await drag(page, [100, 300]);
    assert.equal(await viewer.getByRole('status').textContent(), '2 of 2', 'a zoomed photo pans');
    await goBack();
    await waitForPane('talk');
  });

  it('closes Details with Back, and skips a screen that is already closed', async () => {
    await press('Details');
    await goBack();
    await waitForPane('talk');
    await press('Details');
    await press('Close');
    await goBack();
    await waitForPane('list');
  });

  it('closes search with Back', async () => {
    await press('Search');
    await goBack();
    await page.getByRole('heading', { name: 'Chats', exact: true }).waitFor();
  });

  it('fills the screen with Settings, leaves it page by page, and saves the profile', async () => {
    await press('Settings');
    const sheet = page.getByRole('dialog');
    await sheet.getByText(`@${ana.username}`).waitFor();
    assert.deepEqual(await sheet.boundingBox(), { x: 0, y: 0, ...SCREEN });
    await press('Privacy');
    await goBack();
    await page.getByLabel('Display name').fill('Ana Berg');
    await goBack();
    await waitForPane('list');
    await page.locator('.me[title="Ana Berg"]').waitFor();
  });

  it('shows viewed photos and the attachment buttons after an offline reload', async () => {
    await openFromList(page, 'Note to self');
    await page.locator('.row .text').last().click({ button: 'right' });
    await page.locator('[data-does=pin]').click();
    await page.locator('.pins').waitFor();
    await page.evaluate(async () => {
      await navigator.serviceWorker.ready;
    });
    await waitFor(
      () =>
        page.evaluate(async () => (await (await caches.open('parley-photos')).keys()).length === 2),
      'the stored photos',
    );
    await ana.device.context.setOffline(true);
    await page.reload();
    await waitForImages(page, 2);
    await page.getByRole('button', { name: 'Record a voice message' }).waitFor();
    const banner = await page.locator('.status-tab').boundingBox();
    const pins = await page.locator('.pins').boundingBox();
    assert.ok(
      banner && pins && banner.y + banner.height <= pins.y,
      'the pinned message is not covered',
    );
    await ana.device.context.setOffline(false);
  });

  it('adds shared text and files to the draft of the chosen conversation', async () => {
    await getComposer(page).fill('Look:');
    await waitForDraft(page, 'Look:');
    await share(page, 11);
    await page.getByText('You can share up to 10 files at a time.').waitFor();
    await share(page, 1);
    const row = page.locator('dialog .list-row').first();
    await row.waitFor();
    await checkAccessibility(page, 'share');
    await row.click();
    await page.locator('.staged').getByText('tides.txt').waitFor();
    assert.equal(await getComposer(page).inputValue(), 'Look:\nTides for Monday');
    assert.equal(new URL(page.url()).search, '');
    await goBack();
    await waitForPane('list');
  });

  it('deletes stored photos at sign-out', async () => {
    for (const name of ['Settings', 'Sign out of this device', 'Sign out']) await press(name);
    await page.locator('input[type=password]').waitFor();
    assert.deepEqual(await page.evaluate(() => caches.keys()), ['parley']);
    assert.deepEqual(pageErrors, []);
  });

  it('has discarded the unsent attachment after signing in again', async () => {
    await signIn(ana.device, ana.username, page);
    await openFromList(page, 'Note to self');
    await getComposer(page).waitFor();
    assert.equal(await page.getByText('tides.txt').count(), 0);
  });
});

/** Moves each finger horizontally between two x coordinates. */
async function drag(page: Page, ...fingers: readonly [number, number][]): Promise<void> {
  const session = await page.context().newCDPSession(page);
  for (const progress of [0, 0.5, 1])
    await session.send('Input.dispatchTouchEvent', {
      type: progress === 0 ? 'touchStart' : 'touchMove',
      touchPoints: fingers.map(([from, to], id) => ({
        id,
        x: from + (to - from) * progress,
        y: 350,
      })),
    });
  await session.send('Input.dispatchTouchEvent', { type: 'touchEnd', touchPoints: [] });
}

/** Posts to the manifest's share target, as the operating system does, and follows the redirect. */
async function share(page: Page, fileCount: number): Promise<void> {
  const url = await page.evaluate(async (count) => {
    const manifest = await fetch('/manifest.webmanifest');
    const { share_target: target } = (await manifest.json()) as {
      share_target: { action: string; method: string };
    };
    const body = new FormData();
    body.set('title', 'Tides');
    body.set('text', 'Tides for Monday');
    for (let i = 0; i < count; i++) body.append('files', new File(['high'], 'tides.txt'));
    return (await fetch(target.action, { method: target.method, body })).url;
  }, fileCount);
  await page.goto(url);
}
