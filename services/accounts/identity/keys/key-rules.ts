/** Validates the format of keys and vault entries. Each error identifies the offending field. */
import { ParleyError } from '../../../../core/errors.ts';

/** Throws PAYLOAD_TOO_LARGE if the value exceeds `bytesMax`. */
export function checkSize(bytes: Uint8Array, bytesMax: number, field: string): void {
  if (bytes.length > bytesMax)
    throw new ParleyError('PAYLOAD_TOO_LARGE', `${field} is larger than ${bytesMax} bytes`, {
      field,
    });
}
