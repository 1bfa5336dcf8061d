/** UUIDs for requests and messages. Kept separate from ids.ts, because the sign-in code does not need the hash functions in that file. */
import { ID_BYTES, writeTimeAndVersion } from '../../../../core/portable/id-format.ts';
import type { HostPort } from '../host.ts';

/**
 * Returns a hyphenated version 7 UUID, which is random except for its creation time. The time lets an operator see how
 * long a message took to leave the device.
 */
export function newUuid(host: Pick<HostPort, 'randomBytes' | 'nowMs'>): string {
  const raw = host.randomBytes(ID_BYTES);
  writeTimeAndVersion(raw, host.nowMs(), 7);
  return formatUuid(raw);
}

export function formatUuid(raw: Uint8Array): string {
  const hex = Array.from(raw, (byte) => byte.toString(16).padStart(2, '0')).join('');
  return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
