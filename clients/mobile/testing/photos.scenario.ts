/** Preparing an image keeps its transparency and its animation, as in the web client. */
import { rmSync } from 'node:fs';
import { afterAll, expect, it, jest } from '@jest/globals';
import type { LocalFile } from '@parley/sdk/react-native';
import {
  createAnimatedWebp,
  createImage,
  createTransparentPng,
  inspectImage,
} from '../../../tests/browser/mobile/phone-media.ts';
import type * as Preparation from '../src/media/prepare-file.ts';
import { Device, selectDevice } from './device.ts';
import { writeTemporaryFile } from './media-state.ts';

const device = new Device();
selectDevice(device);
// The file system's mock needs a device when it loads.
const { prepareFile, preparePicture } = jest.requireActual<typeof Preparation>(
  '../src/media/prepare-file.ts',
);

const TRANSPARENT = { type: 'image/webp', isOpaque: false, frames: 1 };

/** Returns the file's name, and the content of the file and of its thumbnail. */
async function send(name: string, mimeType: string, bytes: Buffer, prepare = prepareFile) {
  const uri = writeTemporaryFile('Caches/ImagePicker', '', bytes);
  const sent: unknown[] = [];
  await prepare(
    { kind: 'photo', uri, name, mimeType, sizeBytes: bytes.length },
    async (file: LocalFile) => {
      sent.push(file.name);
      for (const each of file.thumbnail ? [file, file.thumbnail] : [file]) {
        const content = await inspectImage(each.uri);
        expect(each.mimeType ?? 'image/jpeg').toBe(content.type);
        sent.push(content);
      }
    },
  );
  return sent;
}

afterAll(() => rmSync(device.folder, { recursive: true }));

it('sends a photo as JPEG', async () => {
  const jpeg = { type: 'image/jpeg', isOpaque: true, frames: 1 };
  expect(await send('a.jpeg', 'image/jpeg', await createImage(80, 60))).toEqual([
    'a.jpg',
    jpeg,
    jpeg,
  ]);
});

it('keeps the transparency of an image, its thumbnail and a profile picture', async () => {
  const png = await createTransparentPng(80, 60);
  expect(await send('a.png', 'image/png', png)).toEqual(['a.webp', TRANSPARENT, TRANSPARENT]);
  expect(await send('a.png', 'image/png', png, preparePicture)).toEqual([undefined, TRANSPARENT]);
});

it('does not re-encode a screenshot that is too long for WebP', async () => {
  const sent = await send('a.png', 'image/png', await createTransparentPng(40, 17_000));
  expect(sent).toEqual(['a.png', { ...TRANSPARENT, type: 'image/png' }, TRANSPARENT]);
});

it('keeps the frames of an animation that is not a GIF', async () => {
  const sent = await send('a.webp', 'image/webp', await createAnimatedWebp());
  expect(sent).toMatchObject(['a.webp', { frames: 2 }]);
});
