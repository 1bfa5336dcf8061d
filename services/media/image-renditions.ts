/** Re-encodes an image without its camera metadata, and creates a thumbnail. */
import { buffer } from 'node:stream/consumers';
import sharp, { type Sharp } from 'sharp';
import { toErrorMessage } from '../../core/errors.ts';
import { isAnimatedImage } from '../../core/portable/media/animated-image.ts';
import { ORIGINAL, type StoredRendition } from './media-tables.ts';

export interface EncodedImage {
  readonly about: Omit<StoredRendition, 'sizeBytes'>;
  readonly data: Uint8Array;
}

/** If there is no rendition named ORIGINAL, the uploaded file is served as is. */
export type ConversionResult =
  { readonly renditions: readonly EncodedImage[] } | { readonly problem: string };

const FILE_BYTES_MAX = 64 * 1024 * 1024;
export const PIXELS_MAX = 100_000_000;
/** Encoders hold the whole image in memory, so larger images would exceed the process's memory limit. */
export const ENCODED_PIXELS_MAX = 30_000_000;
const THUMBNAIL_SIDE = 320;
/** Images in these formats keep their format when they are re-encoded. */
const KEPT: ReadonlySet<string> = new Set(['jpeg', 'png', 'webp']);

/** Rejects only if `content` cannot be read. */
export async function convertImage(
  content: AsyncIterable<Uint8Array>,
  sizeBytes: number,
): Promise<ConversionResult> {
  if (sizeBytes > FILE_BYTES_MAX) return { problem: 'the image is larger than 64 MiB' };
  const bytes = await buffer(content);
  return convert(bytes).catch((error: unknown) => {
    const lines = toErrorMessage(error).trim().split('\n');
    return { problem: `the image cannot be converted: ${lines.at(-1) ?? ''}` };
  });
}

async function convert(bytes: Buffer): Promise<ConversionResult> {
  // Reads only the header.
  const header = await sharp(bytes, { limitInputPixels: false }).metadata();
  const { format, width, height, pages = 1, compression } = header;
  if (compression === 'hevc') return { problem: 'there is no decoder for HEIC' };
  const pixels = width * height;
  if (pixels > PIXELS_MAX)
    return { problem: `${width} × ${height} pixels exceed the limit of 100 megapixels` };
  const isAnimated = isAnimatedImage(bytes);
  if (pages > 1 && !isAnimated) return { problem: `the image has ${pages} pages` };
  const isHuge = pixels > ENCODED_PIXELS_MAX;
  if (isHuge && !isAnimated && !KEPT.has(format))
    return { problem: `${format} is converted only up to 30 megapixels` };
  // The orientation tag is stripped along with the other metadata, so apply it to the pixels first.
  const upright = sharp(bytes, { limitInputPixels: PIXELS_MAX, failOn: 'error' }).autoOrient();
  const renditions: EncodedImage[] = [];
  if (!isAnimated && !isHuge) {
    const copy = upright.clone();
    renditions.push(await encode(ORIGINAL, KEPT.has(format) ? copy : copy.webp({ quality: 90 })));
  }
  const small = upright
    .resize(THUMBNAIL_SIDE, THUMBNAIL_SIDE, { fit: 'inside', withoutEnlargement: true })
    .webp({ quality: 75 });
  return { renditions: [...renditions, await encode('thumbnail', small)] };
}

async function encode(name: string, image: Sharp): Promise<EncodedImage> {
  const { data, info } = await image.toBuffer({ resolveWithObject: true });
  const { format, width, height } = info;
  return { about: { name, mimeType: `image/${format}`, width, height }, data };
}
