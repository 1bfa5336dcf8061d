import { toDataView } from '../../../core/bytes.ts';

/** Returns a row of the given size with only its length field set. */
export function createBlankRow(bytes: number, filled = 0): Uint8Array {
  const row = new Uint8Array(bytes).fill(filled);
  toDataView(row).setUint32(0, bytes, true);
  return row;
}
