/** Downscales images before upload. Redrawing an image strips its location, camera and other metadata. */
import type { OutgoingFile } from '@parley/sdk';
import { IMAGE_HEAD_BYTES, isAnimatedImage } from '@parley/sdk/portable/media/animated-image';
import {
  computePreviewSize,
  computeThumbnailSize,
  computeUploadSize,
  computeVisibleSize,
  type Size,
} from '@parley/sdk/internal';
import { THUMBNAIL_BYTES_MAX } from '@parley/sdk/portable/limits';

export interface DownscaledImage extends Size, Pick<OutgoingFile, 'thumbnail'> {
  /** Undefined if redrawing the image would drop animation frames or make text illegible. */
  readonly file: Blob | undefined;
  readonly preview: string;
}

const QUALITY = 0.82;
/** Six thumbnails load in about five seconds at 400 kbit/s. An image that is this small needs no thumbnail. */
const THUMBNAIL_BYTES = 36_000;
/** The first of these that fits `THUMBNAIL_BYTES` is used. */
const THUMBNAIL_STEPS = [
  { shrink: 1, quality: 0.8 },
  { shrink: 1, quality: 0.6 },
  { shrink: 0.85, quality: 0.5 },
  { shrink: 0.7, quality: 0.45 },
  { shrink: 0.5, quality: 0.45 },
];
/** An animation up to this size has no thumbnail, so it plays in its bubble. */
const ANIMATION_BYTES_MAX = 2 * 1024 * 1024;

export async function downscale(file: File): Promise<DownscaledImage> {
  const bitmap = await createImageBitmap(file, { imageOrientation: 'from-image' });
  try {
    const isAnimated = isAnimatedImage(await readBytes(file.slice(0, IMAGE_HEAD_BYTES)));
    const size = isAnimated ? undefined : computeUploadSize(bitmap);
    const { width, height } = size ?? bitmap;
    const tiny = await redraw(bitmap, computePreviewSize(bitmap), 0.5);
    const preview = btoa(String.fromCharCode(...(await readBytes(tiny))));
    const sent = size && (await redraw(bitmap, size, QUALITY));
    const sentBytes = (sent ?? file).size;
    const isSmall = sentBytes <= (isAnimated ? ANIMATION_BYTES_MAX : THUMBNAIL_BYTES);
    const thumbnail = isSmall ? undefined : await createThumbnail(bitmap, sentBytes);
    return { file: sent, width, height, preview, ...(thumbnail && { thumbnail }) };
  } finally {
    bitmap.close();
  }
}

async function createThumbnail(
  bitmap: ImageBitmap,
  sentBytes: number,
): Promise<OutgoingFile['thumbnail']> {
  const visible = computeVisibleSize(bitmap);
  let smallest: OutgoingFile['thumbnail'];
  for (const { shrink, quality } of THUMBNAIL_STEPS) {
    const size = computeThumbnailSize(visible, shrink);
    const blob = await redraw(bitmap, size, quality, visible);
    // Only a transparent image from a browser without WebP can come close to the server's limit.
    if (blob.size < Math.min(sentBytes, THUMBNAIL_BYTES_MAX)) smallest = { blob, ...size };
    if (blob.size <= THUMBNAIL_BYTES) break;
  }
  return smallest;
}

/** `center` is the size of the part to draw. */
async function redraw(
  bitmap: ImageBitmap,
  { width, height }: Size,
  quality: number,
  center: Size = bitmap,
): Promise<Blob> {
  const canvas = new OffscreenCanvas(width, height);
  const context = canvas.getContext('2d');
  if (context === null) throw new TypeError('cannot draw the image');
  context.imageSmoothingQuality = 'high';
  const [left, top] = [(bitmap.width - center.width) / 2, (bitmap.height - center.height) / 2];
  context.drawImage(bitmap, left, top, center.width, center.height, 0, 0, width, height);
  const encoded = await canvas.convertToBlob({ type: 'image/webp', quality });
  if (encoded.type === 'image/webp') return encoded;
  // Safari cannot encode WebP and falls back to PNG, which is ten times larger. Use JPEG instead, unless the image has
  // transparent areas, which JPEG would turn black.
  const { data } = context.getImageData(0, 0, width, height);
  for (let alpha = 3; alpha < data.length; alpha += 4) if (data[alpha] !== 255) return encoded;
  return canvas.convertToBlob({ type: 'image/jpeg', quality });
}

async function readBytes(blob: Blob): Promise<Uint8Array> {
  return new Uint8Array(await blob.arrayBuffer());
}
