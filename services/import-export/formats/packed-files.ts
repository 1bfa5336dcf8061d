/** Recognizes archives and compressed files that the import cannot open. */
import { ParleyError } from '../../../core/errors.ts';
import type { Archive } from './archive.ts';

/** Each entry has the format's name, the offset of its signature, and the signature's bytes in hexadecimal. */
const SIGNATURES: readonly (readonly [string, number, string])[] = [
  ['a zip inside a zip or folder', 0, '504b0304'],
  ['a gzip file', 0, '1f8b'],
  ['a bzip2 file', 4, '314159265359'],
  ['an xz file', 0, 'fd377a585a00'],
  ['a Zstandard file', 0, '28b52ffd'],
  ['a 7-Zip archive', 0, '377abcaf271c'],
  ['a RAR archive', 0, '526172211a07'],
  ['a tar archive', 257, '757374617200'],
  ['a tar archive', 257, '7573746172202000'],
];
const HEAD_BYTES = 265;
const FILES_MAX = 20;

/** Rejects with BAD_FIELD if any of the first few files is an archive that needs to be unpacked. */
export async function rejectPackedFiles(archive: Archive): Promise<void> {
  for (const path of [...archive.files.keys()].slice(0, FILES_MAX)) {
    const head = await readHead(archive, path);
    for (const [format, offset, hex] of SIGNATURES)
      if (head.toString('hex', offset).startsWith(hex))
        throw new ParleyError(
          'BAD_FIELD',
          `${path} is ${format}, which the import cannot open: unpack it and import the result`,
        );
  }
}

async function readHead(archive: Archive, path: string): Promise<Buffer> {
  let head = Buffer.alloc(0);
  for await (const chunk of await archive.open(path)) {
    head = Buffer.concat([head, chunk.subarray(0, HEAD_BYTES)]);
    if (head.length >= HEAD_BYTES) break;
  }
  return head;
}
