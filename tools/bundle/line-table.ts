/**
 * A line table maps positions in a bundle to source lines. Unlike a source map, it can be searched on disk, so a lookup
 * neither stalls a thread nor keeps memory.
 *
 * The file holds a record count, the sorted records, and the source paths, each ending in a newline. A record is four
 * 32-bit numbers: the line and column in the bundle, the offset of the path, and the source line. Positions start at 1.
 */
import { closeSync, openSync, readSync } from 'node:fs';

const HEADER_BYTES = 4;
const RECORD_BYTES = 16;
const PATH_BYTES_MAX = 1024;
const BASE64 = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
const COMMA = 44;

/** Converts the `mappings` and `sources` of a source map (ECMA-426). */
export function encodeLineTable(mappings: string, sources: readonly string[]): Buffer {
  const digits = Int8Array.from({ length: 128 }, (_, at) =>
    BASE64.indexOf(String.fromCharCode(at)),
  );
  const paths = sources.map((path) => Buffer.from(`${path}\n`));
  let pathBytes = 0;
  const offsets = paths.map(({ length }) => (pathBytes += length) - length);
  const words = [0];
  // The column in the bundle, the source, its line, its column and the name. Each is relative to its previous value.
  const fields = new Int32Array(5);
  for (const [line, text] of mappings.split(';').entries()) {
    fields[0] = 0;
    for (let at = 0; at < text.length; at++) {
      at = addSegment(fields, text, at, digits);
      const offset = offsets[fields[1] ?? 0] ?? 0;
      const sourceLine = (fields[2] ?? 0) + 1;
      if (words.at(-1) !== sourceLine || words.at(-2) !== offset)
        words.push(line + 1, fields[0] + 1, offset, sourceLine);
    }
  }
  words[0] = (words.length - 1) / 4;
  // All supported platforms are little-endian.
  return Buffer.concat([new Uint8Array(Uint32Array.from(words).buffer), ...paths]);
}

/** Adds the variable-length numbers of the segment at `start` to `fields`, and returns where the segment ends. */
function addSegment(fields: Int32Array, text: string, start: number, digits: Int8Array): number {
  let at = start;
  for (let field = 0; at < text.length && text.charCodeAt(at) !== COMMA; field++) {
    let value = 0;
    for (let shift = 0, digit = 32; digit >= 32; shift += 5) {
      digit = digits[text.charCodeAt(at++)] ?? 0;
      value |= (digit & 31) << shift;
    }
    fields[field] = (fields[field] ?? 0) + (value & 1 ? -(value >>> 1) : value >>> 1);
  }
  return at;
}

/** Returns `path:line`, or undefined for a position before the first source. Throws if the table cannot be read. */
export function findSourceLine(table: URL, line: number, column: number): string | undefined {
  const file = openSync(table, 'r');
  try {
    const read = (position: number, length: number): Buffer => {
      const bytes = Buffer.alloc(length);
      return bytes.subarray(0, readSync(file, bytes, 0, length, position));
    };
    const count = read(0, HEADER_BYTES).readUInt32LE();
    let found: Buffer | undefined;
    for (let low = 0, high = count; low < high;) {
      const middle = (low + high) >>> 1;
      const record = read(HEADER_BYTES + middle * RECORD_BYTES, RECORD_BYTES);
      if ((record.readUInt32LE(0) - line || record.readUInt32LE(4) - column) > 0) high = middle;
      else [found, low] = [record, middle + 1];
    }
    if (found === undefined) return undefined;
    const paths = read(HEADER_BYTES + count * RECORD_BYTES + found.readUInt32LE(8), PATH_BYTES_MAX);
    return `${paths.toString('utf8', 0, paths.indexOf('\n'))}:${found.readUInt32LE(12)}`;
  } finally {
    closeSync(file);
  }
}
