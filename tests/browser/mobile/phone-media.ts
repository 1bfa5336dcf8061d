/** Real files for the simulated phone's camera, microphone and image encoder. */
import { readFileSync } from 'node:fs';
import sharp from 'sharp';
import { exifWithGps } from '../../../core/testing/geotagged.ts';

const readFixture = (name: string): Buffer =>
  readFileSync(new URL(`fixtures/${name}`, import.meta.url));

/** Two seconds of a tone, as AAC. */
export const VOICE: Buffer = readFixture('voice.m4a');
/** One second of a tone, as Opus, which Firefox records. */
export const WEBM_VOICE: Buffer = readFixture('voice.webm');
/** Two seconds of one color, as H.264 of 160×90 pixels, with `ISO_POSITION` as the location. */
export const VIDEO: Buffer = readFixture('video.mov');

/** The Exif data has a GPS position, and turns the image by 90 degrees. */
export async function createGeotaggedPhoto(width: number, height: number): Promise<Buffer> {
  const jpeg = await createImage(width, height);
  const segment = Buffer.concat([Buffer.from('\xff\xe1\0\0Exif\0\0', 'latin1'), exifWithGps()]);
  segment.writeUInt16BE(segment.length - 2, 2);
  return Buffer.concat([jpeg.subarray(0, 2), segment, jpeg.subarray(2)]);
}

export function createImage(width: number, height: number): Promise<Buffer> {
  return sharp({ create: { width, height, channels: 3, background: 'teal' } })
    .jpeg()
    .toBuffer();
}

export function createTransparentPng(width: number, height: number): Promise<Buffer> {
  return sharp({ create: { width, height, channels: 4, background: '#0000' } })
    .png()
    .toBuffer();
}

export async function createAnimatedWebp(): Promise<Buffer> {
  const frames = [await createImage(8, 8), await createTransparentPng(8, 8)];
  return sharp(frames, { join: { animated: true } })
    .webp()
    .toBuffer();
}

export async function inspectImage(
  uri: string,
): Promise<{ type: string; isOpaque: boolean; frames: number }> {
  const image = sharp(readFileSync(new URL(uri)));
  const { format, pages = 1 } = await image.metadata();
  return { type: `image/${format}`, isOpaque: (await image.stats()).isOpaque, frames: pages };
}

/** Like the native encoders, applies the orientation and drops all metadata. */
export async function encodeImage(
  bytes: Buffer,
  format: 'jpeg' | 'png' | 'webp',
  width?: number,
): Promise<{ bytes: Buffer; width: number; height: number }> {
  const image = sharp(bytes).rotate().resize(width).toFormat(format);
  const { data, info } = await image.toBuffer({ resolveWithObject: true });
  return { bytes: data, width: info.width, height: info.height };
}
