/** UUIDs for requests and messages. Kept separate from ids.ts, because the sign-in code does not need the hash functions in that file. */
import type { HostPort } from '../host.ts';

const UUID_BYTES = 16;

/**
 * Returns a hyphenated version 7 UUID, which is random except for its creation time. The time lets an operator see how
 * long a message took to leave the device.
 */
export function newUuid(host: Pick<HostPort, 'randomBytes' | 'nowMs'>): string {
  const raw = host.randomBytes(UUID_BYTES);
  writeTime(raw, host.nowMs());
  raw[6] = ((raw[6] ?? 0) & 15) | 0x70;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return formatUuid(raw);
}

export function formatUuid(raw: Uint8Array): string {
  const hex = Array.from(raw, (byte) => byte.toString(16).padStart(2, '0')).join('');
  return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** Writes the time to the first 48 bits, as in a version 7 UUID. */
export function writeTime(raw: Uint8Array, timeMs: number): void {
  let rest = timeMs;
  for (let i = 5; i >= 0; i--) {
    raw[i] = rest;
    rest = Math.floor(rest / 256);
  }
}
