/** Node IDs have 16 bits. Formats keep their one-byte form as long as every ID in them fits. */

export const NODE_ID_MAX = 65_535;
/** The highest ID of the one-byte form. */
export const BYTE_NODE_ID_MAX = 255;

/** The record flag for a list of u16 values. Without it, each ID is a u8. */
const WIDE_FLAG = 1;

interface NodeIdsHeader {
  readonly flags: number;
  readonly count: number;
}

/** Returns the header fields and the payload of a record in which these IDs precede `rest`. */
export function prependNodeIds(
  ids: readonly number[],
  rest: Uint8Array,
): NodeIdsHeader & { readonly payload: Uint8Array } {
  const isWide = ids.some((id) => id > BYTE_NODE_ID_MAX);
  const list = isWide ? ids.flatMap((id) => [id & 255, id >>> 8]) : ids;
  const payload = new Uint8Array(list.length + rest.length);
  payload.set(list);
  payload.set(rest, list.length);
  return { flags: isWide ? WIDE_FLAG : 0, count: ids.length, payload };
}

/** Reverses `prependNodeIds`. `rest` is a view into the payload. */
export function splitNodeIds(
  payload: Uint8Array,
  { flags, count }: NodeIdsHeader,
): { readonly ids: readonly number[]; readonly rest: Uint8Array } {
  if ((flags & WIDE_FLAG) === 0)
    return { ids: [...payload.subarray(0, count)], rest: payload.subarray(count) };
  const read = (i: number): number => (payload[2 * i] ?? 0) | ((payload[2 * i + 1] ?? 0) << 8);
  return {
    ids: Array.from({ length: count }, (_, i) => read(i)),
    rest: payload.subarray(2 * count),
  };
}
