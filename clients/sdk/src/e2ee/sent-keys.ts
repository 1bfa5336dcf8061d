/**
 * The `sent-keys` entry holds the recent part of every device's `keys/…` entry. A sender cannot read the entries that it
 * overwrites, so concurrent senders can erase each other's vault keys there. It can read its own copy in `sent-keys`, and
 * replaces all copies in one versioned write, so this entry accumulates the keys of all senders.
 */
import { fromBase64, toBase64 } from '../media/bytes.ts';
import { encodeJson } from './device-keys.ts';
import type { Bytes } from './suite.ts';
import type { VaultEntry } from './vault.ts';

export const SENT_KEYS = 'sent-keys';

/** `copies` maps device IDs to encrypted secrets. */
export function encodeSentKeys(copies: ReadonlyMap<string, Bytes>): Bytes {
  return encodeJson(Object.fromEntries([...copies].map(([id, sealed]) => [id, toBase64(sealed)])));
}

/** Returns the device's `keys/…` entry and its copy in `sent-keys`, if they exist. */
export function listKeyEntries(
  found: ReadonlyMap<string, VaultEntry>,
  deviceId: string,
): VaultEntry[] {
  const name = `keys/${deviceId}`;
  const sealed = findCopy(found.get(SENT_KEYS), deviceId);
  const copy = sealed && { name, version: 0, sealed };
  return [found.get(name), copy].filter((entry) => entry !== undefined);
}

/** Ignores a malformed entry, which a stolen device could otherwise use to block the rotation. */
function findCopy(entry: VaultEntry | undefined, deviceId: string): Bytes | undefined {
  if (entry === undefined) return undefined;
  try {
    const copies = JSON.parse(new TextDecoder().decode(entry.sealed)) as Record<string, unknown>;
    const copy = copies[deviceId];
    return typeof copy === 'string' ? fromBase64(copy) : undefined;
  } catch {
    return undefined;
  }
}
