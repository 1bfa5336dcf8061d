/** Callers choose their own request IDs, so two callers can choose the same one. */
import { isZero } from '../../core/bytes.ts';
import { ParleyError } from '../../core/errors.ts';
import { decodeUuid, hashTo16Bytes } from '../../core/ids.ts';
import type { Caller } from './caller.ts';

/** Returns a UUID in version 7 format that only this user's retries share. Use it to deduplicate in shared state. */
export function scopeRequestId(requestId: string, { user }: Caller): Uint8Array {
  const chosen = decodeUuid(requestId);
  if (chosen === undefined || isZero(chosen))
    throw new ParleyError('BAD_ID', 'requestId must be a UUID', { field: 'requestId' });
  const raw = hashTo16Bytes(Uint8Array.of(...user, ...chosen));
  raw[6] = ((raw[6] ?? 0) & 15) | 0x70;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return raw;
}
