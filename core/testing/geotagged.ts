/** Test fixtures: small files with GPS coordinates, in the layouts that cameras and phones produce. */
import { crc32 } from 'node:zlib';

/** The seconds component of the Exif latitude. The bytes spell a word so that tests can search for them. */
export const EXIF_POSITION = 'HERE';
export const ISO_POSITION = '+48.8584+002.2945/';

/** A TIFF structure with orientation 6 and a GPS directory. */
export function exifWithGps(isLittleEndian = false): Buffer {
  const integer = (value: number, length: number): Buffer => {
    const bytes = Buffer.alloc(length);
    bytes[isLittleEndian ? 'writeUIntLE' : 'writeUIntBE'](value, 0, length);
    return bytes;
  };
  const entry = (tag: number, type: number, count: number, value: Buffer): Buffer =>
    Buffer.concat([integer(tag, 2), integer(type, 2), integer(count, 4), value], 12);
  return Buffer.concat([
    Buffer.from(isLittleEndian ? 'II*\0' : 'MM\0*'),
    ...[integer(8, 4), integer(2, 2)],
    ...[entry(0x0112, 3, 1, integer(6, 2)), entry(0x8825, 4, 1, integer(38, 4)), integer(0, 4)],
    ...[integer(2, 2), entry(1, 2, 2, Buffer.from('N')), entry(2, 5, 3, integer(68, 4))],
    ...[0, 48, 1, 51, 1].map((value) => integer(value, 4)),
    ...[Buffer.from(EXIF_POSITION), integer(100_000_000, 4)],
  ]);
}

export function box(type: string, ...content: readonly (Uint8Array | string)[]): Buffer {
  const parts = content.map((part) =>
    typeof part === 'string' ? Buffer.from(part, 'latin1') : part,
  );
  const bytes = Buffer.concat([Buffer.alloc(4), Buffer.from(type, 'latin1'), ...parts]);
  bytes.writeUInt32BE(bytes.length);
  return bytes;
}

export function pngChunk(type: string, data: Uint8Array): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(4), Buffer.from(type), data, Buffer.alloc(4)]);
  bytes.writeUInt32BE(data.length);
  bytes.writeUInt32BE(crc32(bytes.subarray(4, -4)), bytes.length - 4);
  return bytes;
}

/** The container of an iPhone photo, without a decodable image. */
export function heicWithGps(): Buffer {
  return Buffer.concat([
    box('ftyp', 'heic\0\0\0\0mif1heic'),
    box('mdat', '\0\0\0\u0006Exif\0\0', exifWithGps(), 'pixels'),
  ]);
}

/** The container of an Android video, without decodable video. */
export function mp4WithLocation(frames: Uint8Array = Buffer.from('frames')): Buffer {
  return Buffer.concat([
    box('ftyp', 'isom\0\0\0\0'),
    box('mdat', frames),
    box('moov', box('trak', box('tkhd', 'track')), box('udta', box('©xyz', ISO_POSITION))),
  ]);
}
