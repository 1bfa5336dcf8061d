/** Computes the dimensions that an image is scaled to before it is sent. */

export interface Size {
  readonly width: number;
  readonly height: number;
}

const LONG_SIDE = 2048;
/** The short side is never scaled below this size, so that the text in a long screenshot stays legible. */
const SHORT_SIDE_MIN = 1280;
/** The maximum sizes supported by WebP and by canvases on iOS. */
const SIDE_MAX = 16_383;
const PIXELS_MAX = 4096 * 4096;

/** Three device pixels for each CSS pixel of a tile, and two for a photo that is alone in its bubble. */
const THUMBNAIL_SHORT_SIDE = 480;
const THUMBNAIL_LONG_SIDE = 960;

/** Limits an image's width divided by its height to what a bubble shows. The bubble crops the rest. */
export function clampRatio({ width, height }: Size): number {
  return Math.min(3, Math.max(1 / 2.5, width / height));
}

/** Returns the size of the image's center that a bubble shows. */
export function computeVisibleSize(size: Size): Size {
  const ratio = clampRatio(size);
  const { width, height } = size;
  return scaleSize(
    { width: Math.min(width, height * ratio), height: Math.min(height, width / ratio) },
    1,
  );
}

/** `shrink` reduces the size of an image that does not compress well. */
export function computeThumbnailSize(visible: Size, shrink: number): Size {
  const { width, height } = visible;
  const [long, short] = [Math.max(width, height), Math.min(width, height)];
  const factor = Math.min(1, THUMBNAIL_SHORT_SIDE / short, THUMBNAIL_LONG_SIDE / long);
  return scaleSize(visible, factor * shrink);
}

/** Returns undefined if resizing would make the image illegible. */
export function computeUploadSize(size: Size): Size | undefined {
  const [long, short] = [Math.max(size.width, size.height), Math.min(size.width, size.height)];
  const sent = scaleSize(size, Math.min(1, Math.max(LONG_SIDE / long, SHORT_SIDE_MIN / short)));
  const { width, height } = sent;
  return Math.max(width, height) > SIDE_MAX || width * height > PIXELS_MAX ? undefined : sent;
}

/** Returns the size of the blurred preview that is embedded in the message. */
export function computePreviewSize(size: Size): Size {
  return scaleSize(size, 24 / Math.max(size.width, size.height));
}

function scaleSize({ width, height }: Size, factor: number): Size {
  return {
    width: Math.max(1, Math.round(width * factor)),
    height: Math.max(1, Math.round(height * factor)),
  };
}
