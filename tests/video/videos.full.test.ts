// @requires ffmpeg
// @covers services/media
/** Tests video and audio with the local ffmpeg, and unusual or large images. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { after, before, describe, it } from 'mocha';
import sharp from 'sharp';
import {
  EXIF_POSITION,
  exifWithGps,
  ISO_POSITION,
  pngChunk,
} from '../../core/testing/geotagged.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { MediaClient, type Json } from '../harness/users/media-client.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';

const generateMedia = (...args: string[]): Buffer =>
  spawnSync('ffmpeg', ['-v', 'error', '-f', 'lavfi', ...args, 'pipe:1'], { maxBuffer: 1e8 }).stdout;

/** The server's time limit per file, plus a margin. */
const CONVERTED_MS_MAX = 90_000;

/** Inserts Exif data with a GPS position and orientation 6. */
function withGps(jpeg: Buffer): Buffer {
  const segment = Buffer.concat([Buffer.from('ffe10000457869660000', 'hex'), exifWithGps()]);
  segment.writeUInt16BE(segment.length - 2, 2);
  return Buffer.concat([jpeg.subarray(0, 2), segment, jpeg.subarray(2)]);
}

const createBlankImage = (width: number, height: number): ReturnType<typeof sharp> =>
  sharp({ create: { width, height, channels: 3, background: 'teal' } });

describe('video renditions (R069)', () => {
  const server = new ServerUnderTest();
  let ana: MediaClient;

  before(async () => {
    await server.start();
    ana = await MediaClient.signUp(server, 'ana');
  });
  after(() => server.remove());

  async function versions(bytes: Buffer, mimeType: string, count: number): Promise<Json[]> {
    const mediaId = await ana.upload(bytes, { mimeType });
    let found: Json[] = [];
    await waitFor(
      async () => {
        found = ((await ana.requestOk(`GET /v1/media/${mediaId}`))['renditions'] ?? []) as Json[];
        return found.length === count;
      },
      `${count} versions`,
      { timeoutMs: CONVERTED_MS_MAX },
    );
    return found;
  }

  it('a video gets a poster and two qualities', async () => {
    const form = ['-movflags', 'frag_keyframe+empty_moov', '-f', 'mp4'];
    const video = generateMedia('-i', 'testsrc=duration=1:size=1920x1080:rate=10', ...form);
    const found = await versions(video, 'video/mp4', 3);
    assert.deepEqual(
      found.map(({ name, width, height }) => [name, width, height]),
      [
        ['poster', 640, 360],
        ['360p', 640, 360],
        ['720p', 1280, 720],
      ],
    );
    const small = await ana.download(found[1]?.['url']);
    assert.equal(small.subarray(4, 8).toString(), 'ftyp');
  });

  /** Runs ffmpeg and writes the output directly to a file, as a camera would. */
  function record(name: string, options: string): Buffer {
    const path = join(server.root, name);
    const { status, stderr } = spawnSync('ffmpeg', ['-v', 'error', ...options.split(' '), path]);
    assert.equal(status, 0, String(stderr));
    return readFileSync(path);
  }

  function probe(video: Buffer, entries: string): string {
    const options = ['-v', 'error', '-show_entries', `stream=${entries}`, '-of', 'csv=p=0', '-'];
    return String(spawnSync('ffprobe', options, { input: video }).stdout).trim();
  }

  const source = (size: string): string => `-f lavfi -i testsrc=duration=0.2:size=${size}:rate=10`;

  it('a portrait HDR video gets a portrait poster and a rendition that Safari can play', async () => {
    const hdr = 'setparams=color_trc=arib-std-b67:color_primaries=bt2020:colorspace=bt2020nc';
    record('hdr.mp4', `${source('128x72')} -vf format=yuv420p10le,${hdr} -c:v libx264`);
    const rotate = `-display_rotation 90 -i ${join(server.root, 'hdr.mp4')} -c copy`;
    const [poster, playable] = await versions(record('upright.mov', rotate), 'video/quicktime', 2);
    const { width, height } = await sharp(await ana.download(poster?.['url'])).metadata();
    assert.deepEqual([width, height, poster?.['width'], poster?.['height']], [72, 128, 72, 128]);
    const entries = 'profile,width,height,sample_aspect_ratio,pix_fmt,color_transfer';
    assert.equal(
      probe(await ana.download(playable?.['url']), entries),
      'High,72,128,1:1,yuv420p,bt709',
    );
  });

  // https://github.com/element-hq/element-android/issues/8682
  it('a video keeps its aspect ratio, even with odd dimensions and non-square pixels', async () => {
    const video = record('square.mkv', `${source('51x101')} -vf setsar=2 -c:v ffv1`);
    const [, playable] = await versions(video, 'video/x-matroska', 2);
    const entries = 'width,height,sample_aspect_ratio';
    assert.equal(probe(await ana.download(playable?.['url']), entries), '102,102,1:1');
  });

  it('a video loses its location and keeps every frame', async () => {
    const frames = (video: Buffer): string =>
      String(
        spawnSync('ffmpeg', '-v error -i - -f framemd5 -'.split(' '), { input: video }).stdout,
      );
    for (const [name, flags] of [
      ['android.mov', ' -movflags faststart'],
      ['apple.mp4', ' -movflags faststart+use_metadata_tags'],
      ['converted.mkv', ''],
    ] as const) {
      const options = `${source('64x48')} -pix_fmt yuv420p -metadata location=${ISO_POSITION}${flags}`;
      const video = record(name, options);
      assert.ok(video.includes(ISO_POSITION), name);
      const delivered = await ana.download(
        (await ana.waitForProcessed(await ana.upload(video)))['url'],
      );
      assert.ok(!delivered.includes(ISO_POSITION) && !delivered.includes('loci'), name);
      assert.match(frames(delivered), /^0, /m);
      assert.equal(frames(delivered), frames(video), name);
    }
  });

  it('a failed ffmpeg run is logged, and the original is delivered', async () => {
    const mediaId = await ana.upload(Buffer.from('not a video'));
    await waitFor(() => new RegExp(`${mediaId}.*ffprobe failed`).test(server.log), 'the cause', {
      timeoutMs: CONVERTED_MS_MAX,
    });
    assert.equal(
      String(await ana.download((await ana.waitForProcessed(mediaId))['url'])),
      'not a video',
    );
  });

  async function deliver(bytes: Buffer, mimeType: string): Promise<[unknown, Buffer]> {
    const media = await ana.waitForProcessed(await ana.upload(bytes, { mimeType }));
    return [media['kind'], await ana.download(media['url'])];
  }

  it('animations and documents keep all frames and pages', async () => {
    const frames = await Promise.all(
      ['red', 'blue'].map((tint) => createBlankImage(8, 8).tint(tint).png().toBuffer()),
    );
    const joined = sharp(frames, { join: { animated: true } });
    for (const [bytes, mimeType, kind] of [
      [await joined.clone().webp().toBuffer(), 'image/webp', 'image'],
      [record('moving.apng', source('8x8')), 'image/png', 'image'],
      [await joined.clone().tiff().toBuffer(), 'image/tiff', 'file'],
    ] as const)
      assert.deepEqual(await deliver(bytes, mimeType), [kind, bytes], mimeType);
  });

  it('a 99-megapixel photo keeps its orientation and loses its location', async () => {
    const jpeg = await createBlankImage(11_000, 9_000).jpeg({ optimiseCoding: false }).toBuffer();
    const [kind, bytes] = await deliver(withGps(jpeg), 'image/jpeg');
    const { width, orientation } = await sharp(bytes).metadata();
    assert.deepEqual([kind, width, orientation], ['image', 11_000, 6]);
    assert.ok(!bytes.includes(EXIF_POSITION));
  });

  // https://github.com/mattermost/mattermost/issues/33794
  it('a screenshot with too many pixels arrives as a file, and the log names the limit', async () => {
    const png = await createBlankImage(8, 8).png().toBuffer();
    const header = Buffer.from(png.subarray(16, 29));
    header.writeUInt32BE(12_000, 0);
    header.writeUInt32BE(9_000, 4);
    pngChunk('IHDR', header).copy(png, 8);
    assert.deepEqual(await deliver(png, 'image/png'), ['file', png]);
    await waitFor(
      () => /9000 pixels exceed the limit of 100 megapixels/.test(server.log),
      'the cause',
    );
  });

  it('a BMP arrives as a file', async () => {
    const bitmap = record('old.bmp', `${source('8x8')} -frames:v 1`);
    assert.deepEqual(await deliver(bitmap, 'image/bmp'), ['file', bitmap]);
  });

  it('a file that references other files instead of containing a video fetches nothing', async () => {
    let requestCount = 0;
    const inside = createServer((_request, response) => {
      requestCount++;
      response.end();
    }).listen(0, '127.0.0.1');
    await once(inside, 'listening');
    const { port } = inside.address() as AddressInfo;
    const address = `http://127.0.0.1:${port}/`;
    const lists = [
      `#EXTM3U\n#EXT-X-TARGETDURATION:1\n#EXTINF:1,\n${address}a.ts\n#EXT-X-ENDLIST\n`,
      `<?xml version="1.0"?><MPD xmlns="urn:mpeg:dash:schema:mpd:2011" type="static" mediaPresentationDuration="PT1S" profiles="urn:mpeg:dash:profile:isoff-on-demand:2011"><Period><AdaptationSet mimeType="video/mp4"><Representation id="1" bandwidth="1" codecs="avc1.42c00d"><BaseURL>${address}a.mp4</BaseURL><SegmentBase indexRange="0-9"/></Representation></AdaptationSet></Period></MPD>`,
    ];
    for (const list of lists) await ana.upload(Buffer.from(list), { mimeType: 'video/mp4' });
    // Files are processed in order, so once this one is done, the earlier ones are too.
    await versions(generateMedia('-i', 'sine=duration=1', '-f', 'ogg'), 'audio/ogg', 1);
    inside.close();
    assert.equal(requestCount, 0);
  });

  it('an audio file gets a waveform', async () => {
    const sound = generateMedia('-i', 'sine=duration=2', '-f', 'ogg');
    const [wave] = await versions(sound, 'audio/ogg', 1);
    const values = await ana.download(wave?.['url']);
    assert.equal(values.length, 20);
    assert.equal(Math.max(...values), 255);
  });
});
