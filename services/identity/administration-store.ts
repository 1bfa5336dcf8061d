/**
 * What the operator's commands need of the accounts beside the stores of the service itself. Lists come
 * in pages: the first `limit` behind `after`, which is a key as the list itself shows it ('' = from the
 * beginning). Each method is one atomic step.
 */
import type { SessionId, UserId } from '../../core/ids.ts';
import type { ServiceToken, UserRole } from './contract.ts';
import type { ListedSession } from './ports.ts';

export interface Page {
  readonly after: string;
  readonly limit: number;
}

export interface UserPage {
  /** Behind this user; undefined = from the beginning. */
  readonly after: UserId | undefined;
  readonly limit: number;
  /** Part of a name, folded as `foldName` does; '' = all. */
  readonly search: string;
  readonly disabledOnly: boolean;
}

/** A user as the operator sees it. */
export interface UserRecord {
  readonly userId: UserId;
  readonly username: string;
  readonly displayName: string;
  readonly createTimeMs: number;
  readonly lastSeenTimeMs: number | undefined;
  readonly disableTimeMs: number | undefined;
  readonly role: UserRole;
}

/** What the files of a user take. */
export interface FileUse {
  readonly usedBytes: number;
  /** Undefined = the operator gave this user no other quota than everybody. */
  readonly ownBytesMax: number | undefined;
  readonly isGuest: boolean;
}

/** A code for PARLEY_SIGNUP=invite, without the code. */
export interface InviteRecord {
  /** The beginning of the code's hash: names it and does not give it away. */
  readonly inviteId: string;
  /** Undefined: made by a version that did not keep it. */
  readonly uses: number | undefined;
  readonly usesLeft: number;
  readonly createTimeMs: number;
  readonly revokeTimeMs: number | undefined;
}

export interface AdministrationStore {
  countUsers(): Promise<{ readonly total: number; readonly disabled: number }>;
  /** People of whom some device has renewed its sign-in since then, as each does that is in use. */
  countActive(sinceMs: number): Promise<number>;
  findUser(by: { userId: UserId } | { username: string }): Promise<UserRecord | undefined>;
  /** In the order in which they signed up. */
  listUsers(page: UserPage): Promise<readonly UserRecord[]>;
  /** Disables the account from `timeMs` on, or enables it if undefined. False: nothing changed. */
  setDisabled(userId: UserId, timeMs: number | undefined): Promise<boolean>;
  /** False: the user had this role before. */
  setRole(userId: UserId, role: UserRole, timeMs: number): Promise<boolean>;
  fileUse(userId: UserId): Promise<FileUse>;
  /** Undefined = what holds for everybody. */
  setQuota(userId: UserId, bytesMax: number | undefined): Promise<void>;
  /** The live ones, newest sign-in first. */
  listSessions(
    userId: UserId,
    page: { readonly after: SessionId | undefined; readonly limit: number },
    timeMs: number,
  ): Promise<readonly ListedSession[]>;
  /** Newest first. */
  listInvites(page: Page): Promise<readonly InviteRecord[]>;
  findInvite(inviteId: string): Promise<InviteRecord | undefined>;
  /** False: it was revoked before, or there is none. */
  revokeInvite(inviteId: string, timeMs: number): Promise<boolean>;
  /** Oldest first. */
  listServiceTokens(page: Page): Promise<readonly ServiceToken[]>;
}
