// @requires chromium minio
// @covers services/media/adapters
/** Tests file sharing between browsers that upload to and download from the object store directly. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, it } from 'mocha';
import type { Browser, Page } from 'playwright-core';
import { openBrowser } from './browser.ts';
import { waitForImages, chooseFiles, createVideo, createPhoto, sendStaged } from './test-files.ts';
import {
  areSettled,
  closeDevice,
  goOnline,
  type Device,
  openDevice,
  openFromList,
  openDirect,
  pageErrors,
  send,
  signUp,
  waitForRows,
} from './user-actions.ts';
import { RunningServer } from './running-server.ts';
import { S3UnderTest } from '../s3/s3-under-test.ts';

describe('the web client with files in an S3 store (R060, R063)', () => {
  const store = new S3UnderTest();
  const devices: Device[] = [];
  let server: RunningServer;
  let browser: Browser;
  let ana: Page;
  let bo: Page;

  before(async () => {
    await store.start();
    server = new RunningServer({ PARLEY_MEDIA_S3_URL: store.url });
    await server.start();
    browser = await openBrowser();
    for (let i = 0; i < 2; i++)
      devices.push(await openDevice(browser, () => server.url, { acceptDownloads: true }));
    const [first, second] = devices;
    assert.ok(first !== undefined && second !== undefined);
    ana = await signUp(first, 'ana', 'Ana Ruiz');
    bo = await signUp(second, 'bob', 'Bo Lind');
    await openDirect(ana, 'bob');
    await send(ana, 'hello');
    await openFromList(bo, 'Ana Ruiz');
  });
  after(async () => {
    await Promise.all(devices.map(closeDevice));
    await browser.close();
    await server.stop();
    await store.remove();
  });

  it('delivers a photo, a video and a document', async () => {
    const pdf = { name: 'tides.pdf', mimeType: 'application/pdf', buffer: Buffer.from('%PDF-1.4') };
    await chooseFiles(
      ana,
      await createPhoto(ana, 'one.jpg', 3000, 2000),
      await createVideo(ana),
      pdf,
    );
    await sendStaged(ana);
    await waitForImages(bo, 1);
    await bo.locator('.play').click();
    await bo.waitForFunction(() => (document.querySelector('video')?.currentTime ?? 0) > 0.1);
    const saving = bo.waitForEvent('download');
    await bo.locator('.document', { hasNotText: 'sails.' }).click();
    assert.deepEqual(readFileSync(await (await saving).path()), pdf.buffer);
    // If ffmpeg is installed, the video also gets a poster and an MP4 rendition.
    const uploads = (await store.listKeys()).filter((key) => !/^(poster|720p)-/.test(key));
    assert.equal(uploads.length, 3);
  });

  it('resumes an interrupted upload after a reload', async () => {
    const [device] = devices;
    assert.ok(device !== undefined);
    const files = `${new URL(store.url).origin}/**`;
    await chooseFiles(ana, await createPhoto(ana, 'late.jpg'));
    await ana.locator('.staged img[data-ready=true]').waitFor();
    await device.context.route(files, (route) => route.abort());
    await sendStaged(ana);
    await ana.locator('.uploading').waitFor();
    await device.context.unroute(files);
    await ana.reload();
    await goOnline(device);
    await waitForRows(ana, (rows) => rows.length > 1 && areSettled(rows), { ms: 20_000 });
    await waitForImages(bo, 2);
  });

  it('makes requests only to the server and the store, and violates no page policy', () => {
    const { origin } = new URL(store.url);
    assert.deepEqual(
      pageErrors.filter((fault) => !fault.startsWith(`asked ${origin}/`)),
      [],
    );
  });
});
