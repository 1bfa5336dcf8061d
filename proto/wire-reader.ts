/** Reads nested messages and text in place. A reader or a view for each of them costs more than decoding them. */
import { isUtf8 } from 'node:buffer';
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { DecodeError } from './decode-error.ts';

export class WireReader extends BinaryReader {
  /** The end of the current message. The base class checks every read against it. */
  declare len: number;
  readonly #buffer: Buffer;

  constructor(bytes: Uint8Array) {
    super(bytes);
    this.#buffer = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  }

  /** Reads a length prefix, and returns the offset at which the value ends. */
  readEnd(): number {
    const length = this.uint32();
    if (this.pos + length > this.len) throw new RangeError('premature EOF');
    return this.pos + length;
  }

  /** Reads values below 2^49, such as times and sequence numbers, without a bigint. Rounds values beyond 2^53. */
  readInt64(): number {
    const end = Math.min(this.pos + 7, this.len);
    for (let at = this.pos, value = 0, scale = 1; at < end; at++, scale *= 128) {
      const byte = this.#buffer[at] as number;
      value += (byte & 127) * scale;
      if (byte >= 128) continue;
      this.pos = at + 1;
      return value;
    }
    return Number(this.int64());
  }

  readText(path: string): string {
    const end = this.readEnd();
    const text = this.#buffer.toString(undefined, this.pos, end);
    // Invalid UTF-8 decodes to the replacement character.
    if (text.includes('\ufffd') && !isUtf8(this.#buffer.subarray(this.pos, end)))
      throw new DecodeError('bad-text', path);
    this.pos = end;
    return text;
  }
}
