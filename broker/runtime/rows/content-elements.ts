/** Counts the fields of an encoded message body without decoding it. A reader pays for each field that it converts. */
import type { DescMessage } from '@bufbuild/protobuf';
import { ContentSchema } from '../../../proto/gen/parley/v1/content_pb.ts';

/** The nested messages of a message, indexed by field number. */
type Nesting = (Nesting | undefined)[];

const VARINT = 0;
const FIXED_64 = 1;
const DELIMITED = 2;
/** No valid body is this deep, but the store does not validate bodies. */
const DEPTH_MAX = 16;
const CONTENT = buildNesting(ContentSchema, new Map());

function buildNesting(type: DescMessage, built: Map<DescMessage, Nesting>): Nesting {
  const nesting: Nesting = [];
  built.set(type, nesting);
  for (const { number, message } of type.fields)
    if (message !== undefined) nesting[number] = built.get(message) ?? buildNesting(message, built);
  return nesting;
}

export function countContentElements(body: Uint8Array): number {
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
  return countFields(CONTENT, body.length, 0);
}
