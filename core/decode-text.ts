/** Decodes the files that operators provide. */
import { ParleyError } from './errors.ts';
import { decodeStrictly, readByteOrderMark } from './portable/text/strict-decoder.ts';

export class EncodingError extends ParleyError {
  /** `place` names the file, and the line if it is known. */
  constructor(place: string) {
    super(
      'BAD_FIELD',
      `${place} is not valid UTF-8: the text is in another encoding, or damaged. Save it as UTF-8, for example with an editor or iconv`,
    );
  }
}

/** Throws an EncodingError that names the file and the line. The bytes start at `firstLine`. */
export function decodeText(bytes: Uint8Array, name: string, firstLine = 1): string {
  const text = decodeStrictly(bytes);
  if (text !== undefined) return text;
  const [valid = ''] = new TextDecoder(readByteOrderMark(bytes))
    .decode(bytes)
    .split(/[\0\ufffd]/, 1);
  const line = firstLine + (valid.match(/\r\n?|\n/g)?.length ?? 0);
  throw new EncodingError(`${name}, line ${line},`);
}

/**
 * Decodes a key or a certificate, with LF line endings. These formats are ASCII and their parsers detect damage, so
 * invalid bytes are dropped. A key must not stop opening because of a comment in another encoding.
 */
export function decodeKeyFile(bytes: Uint8Array): string {
  return new TextDecoder(getKeyEncoding(bytes))
    .decode(bytes)
    .replace(/[\0\ufffd]/g, '')
    .replace(/\r\n?/g, '\n');
}

/** Existing keys and secrets must keep their values, so these files can also be UTF-16 without a byte order mark. */
export function getKeyEncoding(bytes: Uint8Array): string | undefined {
  if (bytes.length < 2 || (bytes[0] === 0) === (bytes[1] === 0)) return readByteOrderMark(bytes);
  return bytes[0] === 0 ? 'utf-16be' : 'utf-16le';
}
