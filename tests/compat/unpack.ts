/** Unpacks an archive from this directory using only Node. */
import {
  chmodSync,
  closeSync,
  createReadStream,
  ftruncateSync,
  mkdirSync,
  openSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { constants, createBrotliDecompress } from 'node:zlib';

const BLOCK_BYTES = 512;
/** The number of bytes to read at a time. All-zero chunks are written as sparse holes, because a fresh log is mostly zeros. */
const PIECE_BYTES = 128 * BLOCK_BYTES;
const ZEROS = Buffer.alloc(PIECE_BYTES);

/** The ustar header of a file or directory. */
interface Entry {
  readonly name: string;
  readonly mode: number;
  readonly bytes: number;
  readonly isDirectory: boolean;
}

export async function unpack(archive: string, into: string): Promise<void> {
  const params = { [constants.BROTLI_DECODER_PARAM_LARGE_WINDOW]: 1 };
  const unpacked = createReadStream(archive).pipe(createBrotliDecompress({ params }));
  const read = createReader(unpacked);
  for (;;) {
    const entry = parseEntry(await read(BLOCK_BYTES));
    if (entry === undefined) break;
    const path = join(into, entry.name);
    if (entry.isDirectory) mkdirSync(path, { recursive: true });
    else await writeFile(path, entry.bytes, read);
    chmodSync(path, entry.mode);
  }
  unpacked.destroy();
}

async function writeFile(path: string, bytes: number, read: Read): Promise<void> {
  const file = openSync(path, 'wx');
  for (let at = 0; at < bytes; at += PIECE_BYTES) {
    const left = Math.min(PIECE_BYTES, bytes - at);
    const piece = await read(Math.ceil(left / BLOCK_BYTES) * BLOCK_BYTES);
    if (!piece.equals(ZEROS.subarray(0, piece.length))) writeSync(file, piece, 0, left, at);
  }
  ftruncateSync(file, bytes);
  closeSync(file);
}

/** Returns undefined for a block of zeros, which marks the end of the archive. */
function parseEntry(head: Buffer): Entry | undefined {
  const text = (from: number, bytes: number): string =>
    head.toString('latin1', from, from + bytes).replace(/\0.*/s, '');
  if (head[0] === 0) return undefined;
  const prefix = text(345, 155);
  return {
    name: prefix === '' ? text(0, 100) : `${prefix}/${text(0, 100)}`,
    mode: Number.parseInt(text(100, 8), 8),
    bytes: Number.parseInt(text(124, 12), 8),
    isDirectory: text(156, 1) === '5',
  };
}

type Read = (bytes: number) => Promise<Buffer>;

function createReader(stream: AsyncIterable<Buffer>): Read {
  const pieces = stream[Symbol.asyncIterator]();
  let left: Buffer = Buffer.alloc(0);
  return async (bytes) => {
    const parts = [left];
    for (let have = left.length; have < bytes;) {
      const next: IteratorResult<Buffer, undefined> = await pieces.next();
      if (next.done === true) throw new RangeError('the archive ends too early');
      parts.push(next.value);
      have += next.value.length;
    }
    const all = parts.length === 1 ? left : Buffer.concat(parts);
    left = all.subarray(bytes);
    return all.subarray(0, bytes);
  };
}
