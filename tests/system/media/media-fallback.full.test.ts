// @covers services/media
/** Tests how the real file processing subprocess behaves after a crash and on its last attempt. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, before, describe, it } from 'mocha';
import { newId } from '../../../core/ids.ts';
import { EXIF_POSITION, heicWithGps } from '../../../core/testing/geotagged.ts';
import { createProcessRunner } from '../../../services/media/process-runner.ts';
import { DirectoryStore } from '../../../services/media/adapters/directory-store.ts';
import { toFileRef, toRenditionRef } from '../../../services/media/file-names.ts';
import type { MediaRow } from '../../../services/media/media-tables.ts';
import type { ProcessPort } from '../../../services/media/processing.ts';
import { SignedLinks } from '../../../services/media/signed-links.ts';

describe('the process that prepares an image', () => {
  const photo = heicWithGps();
  const secret = randomBytes(32);
  const row: MediaRow = {
    mediaId: newId('med', Date.now(), (count) => randomBytes(count)),
    ...{ uploaderId: '', requestId: '', uploadId: '', name: '', createTimeMs: 0, renditions: [] },
    ...{ kind: 'image', mimeType: 'image/heic', sizeBytes: photo.length, sha256: undefined },
    ...{ state: 'processing', encrypted: false },
  };
  let directory: string;
  let files: DirectoryStore;

  function runner(scan: string): ProcessPort {
    const key = secret.toString('base64');
    return createProcessRunner({ store: { directory, secret: key, linkKey: key }, scan }, 0);
  }

  async function store(media: typeof row, bytes: Buffer): Promise<void> {
    const file = toFileRef(media);
    const sha256 = createHash('sha256').update(bytes).digest();
    const part = { number: 1, sizeBytes: bytes.length, sha256 };
    await files.begin(file.key);
    await files.put(file, part, bytes);
    await files.finish(file, [part]);
  }

  before(async () => {
    directory = mkdtempSync(join(tmpdir(), 'parley-fallback-'));
    files = new DirectoryStore({ directory, secret, links: new SignedLinks(secret) });
    await store(row, photo);
  });
  after(() => rmSync(directory, { recursive: true }));

  it('reports distinct causes for a crash, a failing scanner and a missing file', async () => {
    const missing = { ...row, mediaId: newId('med', Date.now(), (count) => randomBytes(count)) };
    const results = [
      await runner('kill -KILL $PPID')(row, 'fallback'),
      await runner('exit 2')(row, 'first'),
      await runner('')(missing, 'fallback'),
    ];
    assert.deepEqual(
      results.map(({ outcome, cause }) => `${outcome}: ${cause}`),
      [
        'interrupted: the process was killed, probably because the server ran out of memory: give the server more memory',
        'unscanned: the virus scanner failed with exit code 2',
        'postponed: file not found',
      ],
    );
  });

  it('uses the verdict of a scanner that stops reading early', async () => {
    // The file must not fit in the pipe.
    const bytes = Buffer.concat([photo, Buffer.alloc(1024 * 1024)]);
    const large = { ...row, mediaId: newId('med', Date.now()), sizeBytes: bytes.length };
    await store(large, bytes);
    const { outcome } = await runner('exec 0<&-; sleep 0.2; exit 1')(large, 'first');
    assert.equal(outcome, 'rejected');
  });

  it('accepts a file only if the scanner has read all of it', async () => {
    const scanBytes = (count: number) => runner(`dd bs=1 count=${count} # comment`)(row, 'scan');
    const { outcome, cause } = await scanBytes(photo.length - 1);
    assert.match(`${outcome}: ${cause}`, /^unscanned: .*StreamMaxLength/);
    assert.equal((await scanBytes(photo.length)).outcome, 'done');
  });

  it('removes the location in the last attempt too', async () => {
    const { outcome, renditions } = await runner('')(row, 'fallback');
    const [copy] = renditions;
    assert.ok(outcome === 'unconverted' && copy?.name === 'original');
    const bytes = await buffer(files.read(toRenditionRef(row, copy)));
    assert.deepEqual([bytes.length, bytes.includes(EXIF_POSITION)], [photo.length, false]);
  });
});
