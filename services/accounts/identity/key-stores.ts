/** The storage interfaces for keys and vaults. Each method is atomic. */
import type { DeviceId, UserId } from '../../../core/ids.ts';
import type { AccountKeys, ClaimedPackage, PutKeysRequest, VaultEntry } from './key-types.ts';

export interface KeysWrite extends PutKeysRequest {
  readonly userId: UserId;
  /** The uploading device, which is considered able to read encrypted conversations from now on. */
  readonly deviceId: DeviceId;
  readonly timeMs: number;
  /** The maximum number of packages to keep. Older ones are dropped. */
  readonly packagesMax: number;
  /** A package that was claimed after this time is not restored if it is uploaded again. */
  readonly claimsKeptSinceMs: number;
}

export interface KeysQuery {
  readonly userIds: readonly UserId[];
  /** The user whose packages are counted. */
  readonly callerId: UserId;
  readonly timeMs: number;
  /** Devices that have not been seen since this time are ignored. */
  readonly activeSinceMs: number;
}

export interface PublicKeyStore {
  /** Returns the number of remaining packages. If the account has a different key, returns `other-key` and does not change anything. */
  putKeys(put: KeysWrite): Promise<number | 'other-key'>;
  findKeys(query: KeysQuery): Promise<readonly AccountKeys[]>;
  /**
   * Claims one package from each user. If any user has run out of packages, nothing is claimed. That user is then
   * omitted from the result, and the other users' packages are empty. A package is also empty if another caller has
   * just claimed the last one.
   */
  claimPackages(userIds: readonly UserId[], timeMs: number): Promise<readonly ClaimedPackage[]>;
}

export interface EntryWrite extends VaultEntry {
  readonly userId: UserId;
  /** If set, the entry is deleted when this device is removed. */
  readonly deviceId: DeviceId | undefined;
  /** The size limit for all of the user's entries combined. */
  readonly bytesMax: number;
}

export interface EntriesQuery {
  readonly userId: UserId;
  /** If empty, all entries match. */
  readonly names: readonly string[];
  readonly prefix: string;
  /** The last name seen, or '' to start from the beginning. */
  readonly after: string;
  readonly limit: number;
  /** The maximum total size of the returned entries. At least one entry is always returned. */
  readonly bytesMax: number;
}

export interface VaultStore {
  /**
   * Writes the entry if its current version is `put.version` (0 if it does not exist) and the vault has room. Returns
   * the new version. An empty `sealed` deletes the entry.
   */
  putEntry(put: EntryWrite): Promise<number | undefined>;
  /** Determines why `put` failed. */
  diagnosePut(put: EntryWrite): Promise<{
    /** 0 if the entry does not exist. */
    readonly version: number;
    /** True if the entry already has the intended content. */
    readonly isWritten: boolean;
    readonly hasRoom: boolean;
  }>;
  /** Returns entries sorted by name. */
  listEntries(
    query: EntriesQuery,
  ): Promise<{ readonly entries: readonly VaultEntry[]; readonly hasMore: boolean }>;
}
