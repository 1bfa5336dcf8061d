/**
 * Page tokens encode where the next page of a list starts. A token is bound to its caller and query, so a token from
 * another list is rejected instead of being misread as a position in this one.
 *
 * A token contains a u8 version, the u32 FNV-1a hash of the query, and the position in the list's own format.
 */
import { ByteReader, ByteWriter } from '../bytes.ts';
import { ParleyError } from '../errors.ts';

const VERSION = 1;
const HEAD_BYTES = 5;

/** The values that a token is bound to: the list name, the caller and the arguments. */
export type TokenScope = readonly (string | number | Uint8Array)[];

export function encodePageToken(question: TokenScope, place: Uint8Array): string {
  const out = new ByteWriter(HEAD_BYTES + place.length);
  const bytes = out.u8(VERSION).u32(hashScope(question)).raw(place).finish();
  return Buffer.from(bytes).toString('base64url');
}

/** Returns the position. Throws BAD_PAGE_TOKEN if the token belongs to a different query. */
export function decodePageToken(
  text: string,
  question: TokenScope,
  placeBytes: number,
): Uint8Array {
  const bytes = Buffer.from(text, 'base64url');
  const isWhole = bytes.length === HEAD_BYTES + placeBytes && bytes[0] === VERSION;
  const input = new ByteReader(bytes, 1);
  if (!isWhole || input.u32() !== hashScope(question))
    throw new ParleyError(
      'BAD_PAGE_TOKEN',
      'the page token does not belong to this list: keep the other arguments the same as for the first page, or start again without a token',
      { field: 'pageToken' },
    );
  return input.rest();
}

function hashScope(question: TokenScope): number {
  let hash = 0x811c9dc5;
  const add = (byte: number): void => {
    hash = Math.imul(hash ^ byte, 0x01000193) >>> 0;
  };
  for (const part of question) {
    const bytes = part instanceof Uint8Array ? part : Buffer.from(String(part));
    for (const byte of bytes) add(byte);
    add(bytes.length);
  }
  return hash;
}
