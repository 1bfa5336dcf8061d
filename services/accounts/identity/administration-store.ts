/**
 * The additional account storage operations that operator commands need, beyond what the service's own stores provide.
 * List methods are paginated: they return up to `limit` items following the key `after` ('' to start from the
 * beginning). Each method is atomic.
 */
import type { SessionId, UserId } from '../../../core/ids.ts';
import type { AppReference } from './app-users/app-user-rules.ts';
import type { ServiceToken, UserRole } from './contract.ts';
import type { ListedSession } from './ports.ts';

export interface Page {
  readonly after: string;
  readonly limit: number;
}

export interface UserPage {
  /** Start after this user, or from the beginning if undefined. */
  readonly after: UserId | undefined;
  readonly limit: number;
  /** Part of a name, folded with `foldName`. An empty string matches all users. */
  readonly search: string;
  readonly disabledOnly: boolean;
  readonly unclaimedOnly?: boolean;
  /** Ignored if there are too many names to decrypt. */
  readonly sortByName?: boolean;
}

export type UserSelector = { userId: UserId } | { username: string } | AppReference;

/** The operator's view of a user. */
export interface UserRecord {
  readonly userId: UserId;
  readonly username: string;
  readonly displayName: string;
  readonly createTimeMs: number;
  readonly lastSeenTimeMs: number | undefined;
  readonly disableTimeMs: number | undefined;
  readonly role: UserRole;
  /** Present only if an application manages the account. */
  readonly externalId?: string;
  /** Present only for an active imported account that has not been claimed. */
  readonly unclaimed?: boolean;
}

/** How much file storage a user is using. */
export interface StorageUsage {
  readonly usedBytes: number;
  /** Undefined if the user has the default quota. */
  readonly ownBytesMax: number | undefined;
  readonly isGuest: boolean;
}

/** An invite for PARLEY_SIGNUP=invite, without its code. */
export interface InviteRecord {
  /** A prefix of the code's hash, which identifies the code without revealing it. */
  readonly inviteId: string;
  /** Undefined if the invite was created by a version that did not record this. */
  readonly uses: number | undefined;
  readonly usesLeft: number;
  readonly createTimeMs: number;
  readonly revokeTimeMs: number | undefined;
}

export interface AdministrationStore {
  countUsers(): Promise<{ readonly total: number; readonly disabled: number }>;
  /** Counts the users who have a device that has refreshed its session since `sinceMs`. All active devices refresh their sessions. */
  countActive(sinceMs: number): Promise<number>;
  findUser(by: UserSelector): Promise<UserRecord | undefined>;
  /** Lists users in sign-up order by default. */
  listUsers(page: UserPage): Promise<readonly UserRecord[]>;
  /** Disables the account as of `timeMs`, or enables it if undefined. Returns false if nothing changed. */
  setDisabled(userId: UserId, timeMs: number | undefined): Promise<boolean>;
  /** Returns false if the user already had this role. */
  setRole(userId: UserId, role: UserRole, timeMs: number): Promise<boolean>;
  getStorageUsage(userId: UserId): Promise<StorageUsage>;
  /** An undefined value restores the default quota. */
  setQuota(userId: UserId, bytesMax: number | undefined): Promise<void>;
  /** Lists active sessions, most recent sign-in first. */
  listSessions(
    userId: UserId,
    page: { readonly after: SessionId | undefined; readonly limit: number },
    timeMs: number,
  ): Promise<readonly ListedSession[]>;
  /** Newest first. */
  listInvites(page: Page & { readonly withoutClaims?: boolean }): Promise<readonly InviteRecord[]>;
  findInvite(inviteId: string): Promise<InviteRecord | undefined>;
  /** Returns false if the invite was already revoked or does not exist. */
  revokeInvite(inviteId: string, timeMs: number): Promise<boolean>;
  /** Oldest first. */
  listServiceTokens(page: Page): Promise<readonly ServiceToken[]>;
}
