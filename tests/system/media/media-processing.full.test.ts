// @gate
/** Tests that unencrypted files are processed before anyone can download them. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'mocha';
import sharp from 'sharp';
import { EXIF_POSITION, heicWithGps } from '../../../core/testing/geotagged.ts';
import { MediaClient, type Json } from '../../harness/users/media-client.ts';
import { ServerUnderTest } from '../../harness/server-under-test.ts';

/** Returns a photo with GPS metadata. */
function createPhoto(): Promise<Buffer> {
  return sharp({ create: { width: 900, height: 600, channels: 3, background: '#0a6670' } })
    .withExif({ IFD0: { Model: 'Spyglass' }, IFD3: { GPSLatitude: '54/1 10/1 0/1' } })
    .jpeg()
    .toBuffer();
}

describe('file processing (R067, R068)', () => {
  const server = new ServerUnderTest({ env: { PARLEY_MEDIA_SCAN_COMMAND: '! grep -q VIRUS' } });
  let ana: MediaClient;

  before(async () => {
    await server.start();
    ana = await MediaClient.signUp(server, 'ana');
  });
  after(() => server.remove());

  const shown = async (bytes: Buffer, mimeType: string): Promise<Json> =>
    ana.waitForProcessed(await ana.upload(bytes, { mimeType }));

  it('strips camera metadata from images and creates a thumbnail', async () => {
    const bytes = await createPhoto();
    assert.notEqual((await sharp(bytes).metadata()).exif, undefined);
    const media = await shown(bytes, 'image/jpeg');
    assert.equal(media['state'], 'ready');
    const clean = await sharp(await ana.download(media['url'])).metadata();
    assert.deepEqual([clean.format, clean.width, clean.exif], ['jpeg', 900, undefined]);
    const [small] = media['renditions'] as Json[];
    assert.deepEqual(
      [small?.['name'], small?.['width'], small?.['height']],
      ['thumbnail', 320, 213],
    );
    assert.equal((await sharp(await ana.download(small?.['url'])).metadata()).format, 'webp');
  });

  it('sends an iPhone photo as a plain file without its location, under any name', async () => {
    const name = `${'Überraschung '.repeat(18)}\u001b.heic`;
    const media = await ana.waitForProcessed(
      await ana.upload(heicWithGps(), { mimeType: 'image/heic', name }),
    );
    assert.deepEqual([media['state'], media['kind']], ['ready', 'file']);
    assert.equal(media['name'], name.replace('\u001b', '\ufffd'));
    const bytes = await ana.download(media['url']);
    assert.deepEqual([bytes.includes('pixels'), bytes.includes(EXIF_POSITION)], [true, false]);
    const body = { message: { attachments: [{ mediaId: media['mediaId'], name }] } };
    await ana.requestOk(`POST /v1/conversations/direct:${ana.userId}/messages`, { body });
  });

  it('serves no file that the scanner rejects', async () => {
    const bad = await shown(Buffer.from('a VIRUS'), 'application/zip');
    assert.deepEqual([bad['state'], bad['url']], ['failed', undefined]);
    const body = { message: { attachments: [{ mediaId: bad['mediaId'] }] } };
    const sent = await ana.request(`POST /v1/conversations/direct:${ana.userId}/messages`, {
      body,
    });
    assert.equal(sent.body['reason'], 'MEDIA_UNKNOWN', 'clients must not wait for it');
    assert.equal((await shown(Buffer.from('a flower'), 'application/zip'))['state'], 'ready');
  });
});
