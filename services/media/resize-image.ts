/**
 * A standalone program that re-encodes a web page's image at link preview size and exits. It reads the image from
 * standard input.
 */
import { buffer } from 'node:stream/consumers';
import sharp, { type Sharp } from 'sharp';
import { PIXELS_MAX } from './image-renditions.ts';
import { enforceMemoryLimit } from './process-job.ts';

/** The program's output, as one line of JSON. Bytes are Base64-encoded. */
export interface ResizedImage {
  readonly width: number;
  readonly height: number;
  readonly bytes: string;
  readonly preview: string;
}

/** Twice the link preview's size, for high-density screens. */
const SIDE_MAX = 720;
const PREVIEW_SIDE = 24;
/** SVG is excluded because it can contain code. */
const READ: ReadonlySet<string | undefined> = new Set(['jpeg', 'png', 'webp', 'gif', 'heif']);

async function main(): Promise<void> {
  enforceMemoryLimit();
  const picture = sharp(await buffer(process.stdin), { limitInputPixels: PIXELS_MAX });
  if (!READ.has((await picture.metadata()).format)) return;
  const within = (side: number): Sharp =>
    picture.clone().autoOrient().resize(side, side, { fit: 'inside', withoutEnlargement: true });
  const { data, info } = await within(SIDE_MAX)
    .webp({ quality: 78 })
    .toBuffer({ resolveWithObject: true });
  const preview = await within(PREVIEW_SIDE).webp({ quality: 50 }).toBuffer();
  const { width, height } = info;
  const output: ResizedImage = {
    ...{ width, height },
    ...{ bytes: data.toString('base64'), preview: preview.toString('base64') },
  };
  process.stdout.write(`${JSON.stringify(output)}\n`);
}

await main();
