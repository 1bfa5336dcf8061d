/** Counts the fields of an encoded message without decoding it. A reader pays for each field that it converts. */
import type { DescMessage } from '@bufbuild/protobuf';

/** The nested messages of a message, indexed by field number. */
type Nesting = (Nesting | undefined)[];

/** An element takes up at least this much of a page, so a page of 512 KiB has at most 16,384 elements. */
export const ELEMENT_BYTES = 32;

const VARINT = 0;
const FIXED_64 = 1;
const DELIMITED = 2;
/** No valid body is this deep, but the store does not validate bodies. */
const DEPTH_MAX = 16;
const nestings = new Map<DescMessage, Nesting>();

function getNesting(type: DescMessage): Nesting {
  const known = nestings.get(type);
  if (known !== undefined) return known;
  const nesting: Nesting = [];
  nestings.set(type, nesting);
  for (const { number, message } of type.fields)
    if (message !== undefined) nesting[number] = getNesting(message);
  return nesting;
}

export function countElements(type: DescMessage, body: Uint8Array): number {
  let at = 0;
  const readVarint = (): number => {
    let value = 0;
    for (let shift = 0; ; shift += 7) {
      const byte = body[at++] ?? 0;
      if (shift < 28) value |= (byte & 127) << shift;
      if (byte < 128) return value;
    }
  };
  const countFields = (nesting: Nesting, end: number, depth: number): number => {
    let count = 0;
    for (; at < end; count++) {
      const tag = readVarint();
      const wire = tag & 7;
      if (wire === VARINT) readVarint();
      else if (wire === DELIMITED) {
        const length = readVarint();
        const fieldEnd = Math.min(at + length, end);
        const nested = nesting[tag >>> 3];
        if (nested !== undefined && depth < DEPTH_MAX)
          count += countFields(nested, fieldEnd, depth + 1);
        at = Math.max(at, fieldEnd);
      } else at += wire === FIXED_64 ? 8 : 4;
    }
    return count;
  };
  return countFields(getNesting(type), body.length, 0);
}
