import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { describe, it } from 'mocha';
import { ZipFile } from 'yazl';
import { MIB } from '../../../core/units.ts';
import type { FileStore } from '../../media/ports.ts';
import { openArchiveSource, type Archive } from '../formats/archive.ts';
import { StoredArchive } from './stored-archive.ts';

function createZip(files: readonly Buffer[], compress: boolean): Promise<Buffer> {
  const zip = new ZipFile();
  for (const [i, bytes] of files.entries()) zip.addBuffer(bytes, String(i), { compress });
  zip.end();
  return buffer(zip.outputStream);
}

function openStored(zip: Buffer): Promise<Archive> {
  const store: Pick<FileStore, 'read'> = {
    async *read(_, range) {
      yield Buffer.from(zip.subarray(range?.from, range?.until));
    },
  };
  const file = { key: 'export', uploadId: '', sizeBytes: zip.length };
  return openArchiveSource(new StoredArchive(store, file, 'export.zip', MIB), () => undefined);
}

describe('a zip in the file store', () => {
  for (const compress of [false, true])
    it(`returns ${compress ? 'deflated' : 'stored'} files intact while concurrent reads evict each other's blocks`, async () => {
      const sizes = [0, 1, MIB + 1, ...Array<number>(compress ? 1 : 16).fill(MIB / 2)];
      const files = sizes.map((size) => randomBytes(size));
      const archive = await openStored(await createZip(files, compress));
      await archive.verify?.(() => undefined);
      await Promise.all(
        files.map(async (bytes, i) =>
          assert.ok(bytes.equals(await buffer(await archive.open(String(i))))),
        ),
      );
    });

  it('rejects a file that inflates to more or less than its declared size', async () => {
    const zip = await createZip([Buffer.alloc(5000)], true);
    const sizeAt = zip.lastIndexOf('PK\u0001\u0002') + 24;
    for (const declared of [0, 4999, 5001]) {
      zip.writeUInt32LE(declared, sizeAt);
      await assert.rejects(
        buffer(await (await openStored(zip)).open('0')),
        /shorter than declared|too many bytes|Buffer larger than/,
      );
    }
  });
});
