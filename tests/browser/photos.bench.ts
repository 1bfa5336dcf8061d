/** Measures how a phone on a weak connection receives a message with six photos. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Message } from '@parley/sdk';
import { after, before, describe, it } from 'mocha';
import type { Browser } from 'playwright-core';
import { call } from '../harness/users/accounts.ts';
import { SlowNetwork } from '../harness/peers/slow-network.ts';
import { logIn } from './api.ts';
import { openBenchmarkBrowser } from './browser.ts';
import { createCameraPhoto } from './camera-photos.ts';
import { RunningServer } from './running-server.ts';
import {
  chooseFiles,
  locateImages,
  sendStaged,
  type TestFile,
  waitForImages,
} from './test-files.ts';
import {
  closeDevice,
  type Device,
  LIGHT_DEVICE,
  openDevice,
  openDirect,
  openFromList,
  send,
  signUp,
  waitForRows,
} from './user-actions.ts';

const COUNT = 6;
const BYTES_MAX = 250_000;
const PHONE = { viewport: { width: 390, height: 844 }, deviceScaleFactor: 3, isMobile: true };

/** `PHOTOS` can name a folder of JPEG files to use instead of generated photos. */
function loadPhotos(): Promise<TestFile[]> {
  const folder = process.env['PHOTOS'];
  const names = folder ? readdirSync(folder) : Array.from({ length: COUNT }, (_, i) => `${i}.jpg`);
  return Promise.all(
    names
      .slice(0, COUNT)
      .map(async (name) =>
        folder
          ? { name, mimeType: 'image/jpeg', buffer: readFileSync(join(folder, name)) }
          : createCameraPhoto(name),
      ),
  );
}

/** Returns the size of the photos in the conversation. */
async function sumPhotoBytes(url: string): Promise<number> {
  const [{ token }, { userId }] = [await logIn(url, 'ana'), await logIn(url, 'bob')];
  const { body } = await call(url, 'GET', `/v1/conversations/direct:${userId}/messages`, { token });
  const files = (body['messages'] as Message[]).flatMap(
    ({ content }) => content?.message?.attachments ?? [],
  );
  return files.reduce((sum, { sizeBytes = 0 }) => sum + sizeBytes, 0);
}

describe('six photo tiles', function () {
  this.timeout(400_000);
  const server = new RunningServer();
  const network = new SlowNetwork();
  let browser: Browser;
  let desktop: Device;
  let phone: Device;

  before(async () => {
    await server.start();
    await network.start(server.url);
    browser = await openBenchmarkBrowser();
    desktop = await openDevice(browser, () => server.url, LIGHT_DEVICE);
    phone = await openDevice(browser, () => network.url, { ...LIGHT_DEVICE, ...PHONE });
  });
  after(async () => {
    for (const device of [desktop, phone]) if (device !== undefined) await closeDevice(device);
    await browser?.close();
    network.stop();
    await server.stop();
  });

  it('load at 400 kbit/s and 300 ms (goal: 250 kB)', async () => {
    const [sender, reader] = [await signUp(desktop, 'ana', 'Ana Ruiz'), await signUp(phone, 'bob')];
    await openDirect(sender, 'bob');
    await send(sender, 'Hello');
    await openFromList(reader, 'Ana Ruiz');
    await waitForRows(reader, (rows) => rows.length === 1);
    await chooseFiles(sender, ...(await loadPhotos()));
    await sender
      .locator('.staged img[data-ready=true]')
      .nth(COUNT - 1)
      .waitFor();

    Object.assign(network, { bytesPerMs: 400 / 8, roundTripMs: 300 });
    const startBytes = phone.proxy.transferredBytes;
    await sendStaged(sender);
    await reader.locator('.row .picture').first().waitFor();
    const startMs = performance.now();
    await waitForImages(reader, COUNT);
    const seconds = (performance.now() - startMs) / 1000;
    const bytes = phone.proxy.transferredBytes - startBytes;

    const sizes = await locateImages(reader).evaluateAll((images: HTMLImageElement[]) =>
      images.map((image) => `${image.naturalWidth}×${image.naturalHeight}`),
    );
    const originalBytes = await sumPhotoBytes(server.url);
    process.stdout.write(
      `      ${(bytes / 1000).toFixed(0)} kB in both directions, including the message; all tiles sharp after ${seconds.toFixed(1)} s\n` +
        `      thumbnails of ${sizes.join(', ')} pixels, for photos of ${(originalBytes / 1e6).toFixed(2)} MB\n`,
    );
    assert.ok(bytes <= BYTES_MAX, `${bytes} bytes`);
  });
});
