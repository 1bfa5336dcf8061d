/** The request and response types for end-to-end encryption keys and an account's vault. */
import type { UserId } from '../../core/ids.ts';

export interface PutKeysRequest {
  /** Ed25519. */
  readonly accountKey: Uint8Array;
  readonly packages: readonly Uint8Array[];
  /** If empty, the existing package is kept. */
  readonly lastPackage: Uint8Array;
  /** Allows replacing the account key with a different one. The previous packages are deleted, and other devices must upload keys again. */
  readonly replace: boolean;
}

/** The public information about an account that has keys. */
export interface AccountKeys {
  readonly userId: UserId;
  readonly accountKey: Uint8Array;
  /** True if every recently active device has uploaded keys. */
  readonly ready: boolean;
  /** When the account key was first uploaded. */
  readonly sinceTimeMs: number;
  /** The number of remaining packages. Reported only to the account itself, and 0 for everyone else. */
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
  /** An alternative to `names`. */
  readonly prefix: string;
  readonly pageToken: string;
}

export interface VaultPage {
  readonly entries: readonly VaultEntry[];
  /** Empty on the last page. */
  readonly nextPageToken: string;
}
