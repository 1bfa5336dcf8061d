/** The unencrypted header of a vault entry: `1` (1) · vault key number (4) · nonce (12). */
export const VAULT_ENTRY_VERSION = 1;
export const VAULT_NONCE_BYTES = 12;
export const VAULT_HEAD_BYTES: number = 1 + 4 + VAULT_NONCE_BYTES;
/** An entry of this size fits in a frame even when it is encoded as JSON. */
export const VAULT_ENTRY_BYTES_MAX: number = 190 * 1024;
/** This entry holds the only copy of the published key packages' private keys. */
export const PACKAGES = 'packages';

/** Returns the number of the vault key that encrypted the entry, or 0 if the entry is too short. */
export function readKeyNumber(sealed: Uint8Array): number {
  if (sealed.length < VAULT_HEAD_BYTES) return 0;
  return new DataView(sealed.buffer, sealed.byteOffset).getUint32(1);
}

/** Whether `next` is encrypted with an older vault key than `stored`. Data in another format is never older. */
export function usesOlderKey(next: Uint8Array, stored: Uint8Array): boolean {
  if (next[0] !== VAULT_ENTRY_VERSION || stored[0] !== VAULT_ENTRY_VERSION) return false;
  const number = readKeyNumber(next);
  // A reset wraps around to 0 if a stolen device has written the highest number.
  return number > 0 && number < readKeyNumber(stored);
}
