/** Generates images that compress like detailed photos, because their detail falls with its frequency as in nature. */
import { randomBytes } from 'node:crypto';
import sharp from 'sharp';
import type { TestFile } from './test-files.ts';

const [WIDTH, HEIGHT] = [2560, 1920];
/** The size in pixels of each layer's features, and their contrast. */
const LAYERS = [
  [640, 0.55],
  [160, 0.28],
  [40, 0.2],
  [10, 0.16],
  [3, 0.1],
] as const;

export async function createCameraPhoto(name: string): Promise<TestFile> {
  const pixels = new Float32Array(WIDTH * HEIGHT * 3).fill(128);
  for (const [size, contrast] of LAYERS) {
    // Only large features have their own color.
    const channels = size > 100 ? 3 : 1;
    const raw = {
      width: Math.ceil(WIDTH / size),
      height: Math.ceil(HEIGHT / size),
      channels,
    } as const;
    const layer = await sharp(randomBytes(raw.width * raw.height * channels), { raw })
      .resize(WIDTH, HEIGHT, { fit: 'fill' })
      .toColourspace('srgb')
      .raw()
      .toBuffer();
    for (let i = 0; i < pixels.length; i++)
      pixels[i] = (pixels[i] ?? 0) + ((layer[i] ?? 0) - 128) * contrast;
  }
  const raw = { width: WIDTH, height: HEIGHT, channels: 3 } as const;
  const image = sharp(new Uint8ClampedArray(pixels), { raw });
  return { name, mimeType: 'image/jpeg', buffer: await image.jpeg({ quality: 90 }).toBuffer() };
}
