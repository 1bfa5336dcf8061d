import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { Readable } from 'node:stream';
import { after, beforeEach, afterEach, describe, it } from 'mocha';
import { readPart, writePart } from './part-file.ts';

const SECRET = new Uint8Array(32).fill(7);
/** Larger than a single read, and not a multiple of the block size. */
const CONTENT = Buffer.from(Array.from({ length: 700_001 }, (_, i) => (i * 7 + (i >> 8)) % 251));
const ABOUT = { sizeBytes: CONTENT.length, sha256: createHash('sha256').update(CONTENT).digest() };

describe('a file part on disk', () => {
  const folder = mkdtempSync(join(tmpdir(), 'parley-part-'));
  let file: FileHandle;

  beforeEach(async () => {
    file = await open(join(folder, 'part'), 'w+');
  });
  afterEach(() => file.close());
  after(() => rmSync(folder, { recursive: true }));

  const cut = (size: number): AsyncIterable<Uint8Array> =>
    Readable.from(
      Array.from({ length: Math.ceil(CONTENT.length / size) }, (_, i) =>
        CONTENT.subarray(i * size, (i + 1) * size),
      ),
    );
  const read = (from: number, until: number): Promise<Buffer> =>
    buffer(readPart(file, SECRET, { from, until }));

  it('reads back any byte range as written, regardless of how the input was chunked', async () => {
    for (const size of [65_536, 50_001, CONTENT.length]) {
      await file.close();
      file = await open(join(folder, 'part'), 'w+');
      await writePart(file, SECRET, ABOUT, cut(size));
      for (const [from, until] of [
        [0, CONTENT.length],
        [65_535, 65_537],
        [262_144, 700_001],
        [700_000, 800_000],
        [5, 5],
      ] as const)
        assert.ok((await read(from, until)).equals(CONTENT.subarray(from, until)), `${from}`);
    }
  });

  it('is not returned if any bit has changed', async () => {
    await writePart(file, SECRET, ABOUT, cut(65_536));
    const { buffer: byte } = await file.read(Buffer.alloc(1), 0, 1, 400_000);
    await file.write(Buffer.from([byte.readUInt8() ^ 1]), 0, 1, 400_000);
    assert.ok((await read(0, 65_536)).length > 0);
    await assert.rejects(read(0, CONTENT.length), { reason: 'CORRUPT_ENTRY' });
  });

  it('is rejected if the disk accepts only some of its bytes', async () => {
    const full = new Proxy(file, {
      get: (_, name) =>
        name === 'writev' ? () => Promise.resolve({ bytesWritten: 64 }) : () => Promise.resolve(),
    });
    await assert.rejects(writePart(full, SECRET, ABOUT, cut(65_536)), { code: 'ENOSPC' });
  });
});
