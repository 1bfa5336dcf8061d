// @requires chromium
// @group browser-1
// @covers services/media platform/outbound
/** Tests link previews, the camera, and user and group avatars. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, afterEach, before, describe, it } from 'mocha';
import type { Page } from 'playwright-core';
import { deliberatePause } from '../../core/testing/deliberate-pause.ts';
import { BrowserFixture, type TestUser } from './browser-fixture.ts';
import { waitForImages, createPhoto } from './test-files.ts';
import {
  getComposer,
  openFromList,
  openDirect,
  pageErrors,
  send,
  waitForRows,
} from './user-actions.ts';
import { createGroup } from './walkthrough-steps.ts';

describe('link previews and images (R060, R122)', () => {
  const fixture = new BrowserFixture();
  const requested: string[] = [];
  let tide: Buffer = Buffer.alloc(0);
  const site = createServer(({ url = '' }, response) => {
    requested.push(url);
    const isPicture = url === '/tide.jpg';
    response.writeHead(200, { 'content-type': isPicture ? 'image/jpeg' : 'text/html' });
    response.end(
      isPicture
        ? tide
        : `<title>Tides of ${url.slice(1)}</title><meta name="description" content="High water at noon">
           <meta property="og:image" content="/tide.jpg">`,
    );
  });
  let home = '';
  let ana: TestUser;
  let bo: TestUser;

  before(async () => {
    site.listen(0, '127.0.0.1');
    await once(site, 'listening');
    home = `http://127.0.0.1:${(site.address() as AddressInfo).port}`;
    await fixture.start();
    ana = await fixture.createUser('ana', 'Ana Ruiz');
    bo = await fixture.createUser('bo', 'Bo Lind');
    tide = (await createPhoto(ana.page, 'tide', 1200, 630)).buffer;
    await openDirect(ana.page, bo.username);
    await send(ana.page, 'hello');
    await openFromList(bo.page, 'Ana Ruiz');
  });
  after(async () => {
    site.close();
    await fixture.stop();
  });

  const staged = (page: Page): ReturnType<Page['locator']> => page.locator('.staged-card');
  const card = (page: Page): ReturnType<Page['locator']> => page.locator('.row .card-of-link');

  afterEach(() => assert.deepEqual(pageErrors, []));

  it('shows a link preview before sending, and recipients make no requests to the site', async () => {
    await getComposer(ana.page).fill(`${home}/today`);
    await staged(ana.page).getByText('Tides of today').waitFor();
    await getComposer(ana.page).press('Enter');
    await staged(ana.page).waitFor({ state: 'detached' });
    await card(bo.page).getByText('High water at noon').waitFor();
    assert.equal(await card(bo.page).getAttribute('href'), `${home}/today`);
    await bo.page.waitForFunction(() => {
      const image = document.querySelector<HTMLImageElement>('.card-picture > img:not(.tiny)');
      return (image?.naturalWidth ?? 0) === 720;
    });
    assert.deepEqual(requested, ['/today', '/tide.jpg']);
  });

  it('sends the link without a preview after the preview is dismissed', async () => {
    await getComposer(ana.page).fill(`see ${home}/tomorrow`);
    await staged(ana.page).getByRole('button').click();
    await staged(ana.page).waitFor({ state: 'detached' });
    await getComposer(ana.page).press('Enter');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === `see ${home}/tomorrow`);
    assert.equal(await card(bo.page).count(), 1);
  });

  it('keeps the preview on edit as long as the link remains', async () => {
    const edit = async (text: string): Promise<void> => {
      await ana.page.locator('.row:has(.card-of-link)').focus();
      await ana.page.keyboard.press('e');
      await getComposer(ana.page).fill(text);
      await getComposer(ana.page).press('Enter');
      await waitForRows(bo.page, (rows) => rows.some((row) => row.text === text));
    };
    await edit(`${home}/today, at last`);
    assert.equal(await card(bo.page).count(), 1);
    await edit('no link');
    assert.equal(await card(bo.page).count(), 0);
  });

  it('makes no outbound server request for a user who has disabled previews', async () => {
    const before_ = requested.length;
    const { page } = ana;
    await page.evaluate(() => localStorage.setItem('parley.cards', 'off'));
    await getComposer(page).fill(`${home}/never`);
    await deliberatePause(1_000, 'the user lingers for longer than the preview debounce');
    await getComposer(page).press('Enter');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === `${home}/never`);
    assert.equal(requested.length, before_);
  });

  it('sends a photo taken with the camera, and keeps it when its text is edited', async () => {
    const { page } = ana;
    await page.getByRole('button', { name: 'Attach and more' }).click();
    await page.getByRole('menuitem', { name: 'Take a photo' }).click();
    await page.locator('.sheet-foot .primary:enabled').click();
    await page.locator('.staged img[data-ready=true]').waitFor();
    await getComposer(page).fill('the quay');
    await getComposer(page).press('Enter');
    await waitForImages(bo.page, 1);
    await page.locator('.row:has(.picture)').focus();
    await page.keyboard.press('e');
    await getComposer(page).fill('the old quay');
    await getComposer(page).press('Enter');
    await waitForRows(bo.page, (rows) => rows.at(-1)?.text === 'the old quay');
    await waitForImages(bo.page, 1);
  });

  it('shows a group’s image in its members’ lists', async () => {
    const { page } = ana;
    await createGroup(page, 'Harbour watch', [bo.username]);
    await send(page, 'who has the watch?');
    await page.getByRole('button', { name: 'Members and details' }).click();
    const chosen = await createPhoto(page, 'harbour.jpg');
    await page.locator('.picture-choice input').setInputFiles([chosen]);
    await page.getByRole('dialog', { name: 'Crop photo' }).getByText('Save').click();
    await page.getByRole('button', { name: 'Remove photo' }).waitFor();
    const listed = bo.page.locator('.list-row', { hasText: 'Harbour watch' });
    await listed.locator('.flag > img').waitFor();
    await bo.page.waitForFunction(
      () =>
        (document.querySelector<HTMLImageElement>('.list-row .flag > img')?.naturalWidth ?? 0) > 0,
    );
  });
});
