/** Test helpers for choosing files in the web client and checking how they are displayed. */
import type { Locator, Page } from 'playwright-core';

export interface TestFile {
  readonly name: string;
  readonly mimeType: string;
  readonly buffer: Buffer;
}

/** Creates a unique image, optionally as large as a camera photo. */
export async function createPhoto(
  page: Page,
  name: string,
  width = 800,
  height = 600,
): Promise<TestFile> {
  const made = await page.evaluate(
    ({ width: w, height: h, text }) => {
      const canvas = document.createElement('canvas');
      canvas.width = w;
      canvas.height = h;
      const context = canvas.getContext('2d');
      for (let i = 0; context !== null && i < 60; i++) {
        context.fillStyle = `hsl(${(i * 53) % 360} 70% 50%)`;
        context.fillRect((i * 97) % w, (i * 61) % h, w / 4, h / 4);
      }
      context?.fillText(text, 20, 20);
      return canvas.toDataURL('image/jpeg', 0.9).split(',')[1] ?? '';
    },
    { width, height, text: name },
  );
  return { name, mimeType: 'image/jpeg', buffer: Buffer.from(made, 'base64') };
}

export async function createVideo(page: Page): Promise<TestFile> {
  const made = await page.evaluate(async () => {
    const canvas = document.createElement('canvas');
    canvas.width = 320;
    canvas.height = 180;
    const context = canvas.getContext('2d');
    const recorder = new MediaRecorder(canvas.captureStream(25), { mimeType: 'video/webm' });
    const chunks: Blob[] = [];
    recorder.addEventListener('dataavailable', ({ data }) => chunks.push(data));
    recorder.start();
    for (let i = 0; i < 25; i++) {
      if (context !== null) context.fillStyle = `hsl(${i * 14} 80% 50%)`;
      context?.fillRect(0, 0, 320, 180);
      await new Promise((done) => setTimeout(done, 40));
    }
    const ended = new Promise((done) => recorder.addEventListener('stop', done));
    recorder.stop();
    await ended;
    const bytes = new Uint8Array(await new Blob(chunks).arrayBuffer());
    return Array.from(bytes);
  });
  return { name: 'sails.webm', mimeType: 'video/webm', buffer: Buffer.from(made) };
}

export const chooseFiles = (page: Page, ...files: readonly TestFile[]): Promise<void> =>
  page.locator('.composer input[type=file]').setInputFiles([...files]);

export const sendStaged = async (page: Page): Promise<void> => {
  await page.locator('.composer .send:enabled').click();
};

export const locateImages = (page: Page): Locator =>
  page.locator('.row .picture:not(.video) > img:not(.tiny)');

export async function waitForImages(page: Page, count: number): Promise<void> {
  await page.waitForFunction((wanted) => {
    const images = [
      ...document.querySelectorAll<HTMLImageElement>('.row .picture:not(.video) > img:not(.tiny)'),
    ];
    return images.length === wanted && images.every((image) => image.naturalWidth > 0);
  }, count);
}
