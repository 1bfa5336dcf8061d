/** The names and intervals of key maintenance. `standby.ts` needs them without the cryptography. */
export const DAY_MS = 86_400_000;

export const RECORD = ['account'] as const;
export const RECOVERY = 'recovery';
export const RECOVERY_KEY = 'recovery-key';
/** The server writes this entry when devices are removed as a result of a password change or reset. */
export const ROTATE = 'rotate';
/** Contains the account key for as long as another device may replace it. */
export const UNUSED = 'unused';
/** Keeps two devices from replacing each other's unused keys at every start. */
export const UNUSED_KEPT_MS = 86_400_000;
/** See `vault-key-renewal.ts`. */
export const RENEWAL = 'renewal';
export const RENEW_MS: number = 90 * DAY_MS;
/** The server keeps only the newest packages. */
export const PACKAGES_MAX = 100;
export const CHECK_MS = 3_600_000;
export const RETRY_MS = 15_000;
/**
 * The vault entry for a device that is waiting to be linked contains its key and an HMAC. Once the device is linked,
 * the HMAC is replaced by a signature, which is longer.
 */
export const WAITING_ENTRY_BYTES = 64;

export function arePackagesLow(left: number, packagesMax: number): boolean {
  return left * 10 < packagesMax;
}
