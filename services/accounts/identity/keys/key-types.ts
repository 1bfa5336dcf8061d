/** The request and response types for end-to-end encryption keys and an account's vault. */
import type { UserId } from '../../../../core/ids.ts';

export interface PutKeysRequest {
  /** An Ed25519 key. */
  readonly accountKey: Uint8Array;
  readonly packages: readonly Uint8Array[];
  /** If empty, the existing package is kept. */
  readonly lastPackage: Uint8Array;
  /**
   * If true, the account key can be replaced with a different one. The existing packages are then deleted, and other
   * devices must upload their keys again.
   */
  readonly replace: boolean;
  /** If not empty, this account key is replaced, but only if it was never used. */
  readonly replaceUnusedKey?: Uint8Array | undefined;
}

/** The public information about an account that has keys. */
export interface AccountKeys {
  readonly userId: UserId;
  readonly accountKey: Uint8Array;
  /** True if every recently active device has uploaded keys, or can be linked while the keys are not stranded. */
  readonly ready: boolean;
  /** Set if neither a signed-in device nor a recovery key has the keys. */
  readonly stranded?: true;
  /** Set if the most recently used signed-in device does not have the keys. */
  readonly locked?: true;
  /** When the account key was first uploaded. */
  readonly sinceTimeMs: number;
  /** The number of remaining packages. Only reported to the account's owner. Everyone else sees 0. */
  readonly packages: number;
}

export interface ClaimedPackage {
  readonly userId: UserId;
  readonly package: Uint8Array;
}

export interface VaultEntry {
  readonly name: string;
  /** Increases by one on each write. */
  readonly version: number;
  readonly sealed: Uint8Array;
}

export interface GetVaultRequest {
  readonly names: readonly string[];
  /** Selects entries by name prefix, as an alternative to `names`. */
  readonly prefix: string;
  readonly pageToken: string;
}

export interface VaultPage {
  readonly entries: readonly VaultEntry[];
  /** Empty on the last page. */
  readonly nextPageToken: string;
}
