import { toDataView } from '../../../core/bytes.ts';

/** A row of `bytes` bytes in which only the length is set. */
export function createBlankRow(bytes: number, filled = 0): Uint8Array {
  const row = new Uint8Array(bytes).fill(filled);
  toDataView(row).setUint32(0, bytes, true);
  return row;
}
