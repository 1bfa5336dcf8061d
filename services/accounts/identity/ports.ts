/**
 * The identity service's dependencies: stores, password hashing and key wrapping. Each store method is atomic. Stores
 * convert backend failures to BACKEND_UNAVAILABLE.
 */
import type { DeviceId, SessionId, UserId } from '../../../core/ids.ts';
import type { BotStore } from './bot-store.ts';
import type { ClaimStore } from './claim-store.ts';
import type { ErasureStore } from './erasure-store.ts';
import type { PublicKeyStore, VaultStore } from './key-stores.ts';
import type { ReportStore } from './report-store.ts';
import type { FactorStore } from './sign-in/factor-store.ts';
import type { SignInStore } from './sign-in/sign-in-store.ts';
import type {
  ContactChange,
  DevicePush,
  DisabledFilter,
  LastSeenPrivacy,
  ProfileDetails,
  ReadsPrivacy,
  Revocation,
  Seen,
  ServiceToken,
  UserKind,
  UserRole,
  UserStatus,
} from './contract.ts';
import type { TimePosition } from '../../../core/time-pages.ts';

/** Encrypts small secrets with the key-encryption key. `unwrap` throws if the data was not encrypted with this key. */
export interface KeyWrap {
  wrap(bytes: Uint8Array): Uint8Array;
  unwrap(bytes: Uint8Array): Uint8Array;
}

/** Password hashing is deliberately slow and runs on dedicated threads. Calls reject with OVERLOADED if the queue is full. */
export interface PasswordHasher {
  hash(password: string): Promise<string>;
  verify(passwordHash: string, password: string): Promise<boolean>;
  stop(): Promise<void>;
}

export interface AccountRow {
  readonly userId: UserId;
  readonly username: string;
  /** Empty if the account cannot sign in with a password. */
  readonly passwordHash: string;
  readonly kind: UserKind;
  readonly displayName: string;
  readonly pictureMediaId: string;
  readonly pictureUrl: string;
  readonly status: UserStatus;
  /** May have expired: see `dropExpiredStatus`. */
  readonly statusText: string;
  readonly details: ProfileDetails;
  readonly hidesTimeZone: boolean;
  readonly readsPrivacy: ReadsPrivacy;
  readonly lastSeenPrivacy: LastSeenPrivacy;
  /** In the format defined in quiet-hours.ts, or '' if not set. */
  readonly quietHours: string;
  /** A bot's commands, in the format defined in bots.ts, or '' if it does not have any. */
  readonly commands: string;
  /** Determines whether the user is allowed to administer the server. */
  readonly role: UserRole;
  readonly createTimeMs: number;
  readonly updateTimeMs: number;
  readonly lastSeenTimeMs: number | undefined;
  /** Used as the ETag. Incremented on every change that the user makes. */
  readonly version: number;
  readonly isSuspended: boolean;
  /**
   * True if the user picked their own username. They could have picked a colleague's name, so single sign-on must not
   * use it to link accounts.
   */
  readonly isUsernameChosen?: boolean;
  /** Present only if an application manages the account. */
  readonly external?: ExternalProfile;
  /** True if an erasure removed `external`. */
  readonly wasAppUser?: boolean;
}

export interface ExternalProfile {
  /** The application's ID for the user. It can be an email address, so the audit log never contains it. */
  readonly id: string;
  /** A JSON object as text. */
  readonly custom: string;
  /** Absent for the default role. */
  readonly role?: string;
}

/** The account fields that users can change themselves. */
export type ProfileFields = Pick<
  AccountRow,
  | 'username'
  | 'displayName'
  | 'pictureMediaId'
  | 'pictureUrl'
  | 'status'
  | 'statusText'
  | 'details'
  | 'hidesTimeZone'
  | 'readsPrivacy'
  | 'lastSeenPrivacy'
  | 'quietHours'
>;

export interface ProfileWrite {
  readonly userId: UserId;
  readonly fields: ProfileFields;
  /** If true, `isUsernameChosen` is set permanently. */
  readonly isRenamed: boolean;
  /** The write succeeds only if the row still has this version. */
  readonly version: number;
  readonly timeMs: number;
}

/** `taken`: the username is in use. `no_code`: the sign-up code is unknown or used up. */
export type InsertOutcome = 'made' | 'taken' | 'no_code';

export interface AccountStore {
  /** Stores a team's layout and notification level for a user who has never signed in. Call this before opening a session. */
  applyTeamDefaults(userId: UserId): Promise<void>;
  /**
   * Atomically creates the account and consumes one use of the sign-up code. If both the name and the code are
   * rejected, `no_code` takes precedence. If `subject` is given, the new account is linked to that provider account,
   * and the result is `taken` if another account is already linked to it.
   */
  insertAccount(
    row: AccountRow,
    codeHash: Uint8Array | undefined,
    subject?: string,
  ): Promise<InsertOutcome>;
  findByUsername(username: string): Promise<AccountRow | undefined>;
  findAccounts(userIds: readonly UserId[]): Promise<readonly AccountRow[]>;
  /**
   * Returns the accounts whose username starts with the query, followed by those in which every query word is a prefix
   * of some part of the name (core/name-search.ts).
   */
  searchAccounts(query: string, limit: number): Promise<readonly AccountRow[]>;
  /** Returns the first page of searchable users, sorted by username. */
  listFirstAccounts(limit: number): Promise<readonly AccountRow[]>;
  updateProfile(write: ProfileWrite): Promise<AccountRow | 'stale' | 'taken'>;
  /** Returns false if the stored hash no longer equals `replaced`, which means that the password was changed concurrently. */
  setPasswordHash(
    userId: UserId,
    hashes: { readonly replaced: string; readonly passwordHash: string },
  ): Promise<boolean>;
  /** Filters the given users down to those who can be messaged. Guests are excluded. */
  filterExisting(userIds: readonly UserId[]): Promise<readonly UserId[]>;
  /**
   * Returns disabled and erased users. The filter either checks a given list of users or selects all users disabled
   * since a given time.
   */
  listDisabledUsers(filter: DisabledFilter): Promise<readonly UserId[]>;
  filterHidingReads(userIds: readonly UserId[]): Promise<readonly UserId[]>;
  /** Returns the users whose profile has changed since the given time, newest change first. */
  listChangedProfiles(
    sinceMs: number,
    limit: number,
    horizon?: number,
  ): Promise<readonly { readonly userId: UserId; readonly updateTimeMs: number }[]>;
  recordSeen(seen: readonly Seen[]): Promise<void>;
  insertSignupCode(codeHash: Uint8Array, uses: number, timeMs: number): Promise<void>;
  /** Consumes one use of the code. Returns false if it is unknown, revoked or used up. */
  consumeSignupCode(codeHash: Uint8Array, userId: UserId): Promise<boolean>;
}

export interface DeviceRow {
  readonly deviceId: DeviceId;
  readonly userId: UserId;
  readonly name: string;
  readonly platform: string;
  readonly createTimeMs: number;
  readonly updateTimeMs: number;
  readonly lastSeenTimeMs: number | undefined;
  /**
   * A registration expires along with the session that created it. The session ID is undefined if the registration was
   * stored by an older version.
   */
  readonly push:
    | (DevicePush & {
        readonly sessionId: SessionId | undefined;
        /** When that session expires. The store fills this in when it reads the row. */
        readonly expireTimeMs?: number;
      })
    | undefined;
  readonly version: number;
}

export interface DeviceStore {
  insertDevice(row: DeviceRow): Promise<void>;
  findDevice(userId: UserId, deviceId: DeviceId): Promise<DeviceRow | undefined>;
  listDevices(userId: UserId, after?: TimePosition): Promise<readonly DeviceRow[]>;
  /**
   * Returns undefined if the device was changed or removed concurrently. If any other device is registered with the
   * same push destination, that registration is removed, since it must belong to a previous owner.
   */
  updateDevice(row: DeviceRow, version: number): Promise<DeviceRow | undefined>;
  removeDevice(userId: UserId, deviceId: DeviceId): Promise<boolean>;
}

export interface SessionRow {
  readonly sessionId: SessionId;
  readonly userId: UserId;
  readonly deviceId: DeviceId;
  /** The sequence number of the currently valid refresh token. */
  readonly refreshCount: number;
  readonly rotateTimeMs: number;
  readonly refreshExpireTimeMs: number;
  readonly expireTimeMs: number;
  readonly createTimeMs: number;
  readonly lastSeenTimeMs: number;
  readonly isRevoked: boolean;
}

export interface ListedSession extends SessionRow {
  readonly deviceName: string;
  readonly platform: string;
}

export interface Rotation {
  readonly sessionId: SessionId;
  /** The token is only rotated if this is the current token number and the session has not been revoked or expired. */
  readonly refreshCount: number;
  readonly timeMs: number;
  readonly refreshTtlMs: number;
}

export interface SessionStore {
  insertSession(row: SessionRow): Promise<void>;
  rotate(rotation: Rotation): Promise<SessionRow | undefined>;
  /** Atomically increments an active session's refresh count by two, regardless of its current value. */
  skipToken(rotation: Omit<Rotation, 'refreshCount'>): Promise<SessionRow | undefined>;
  findSession(sessionId: SessionId): Promise<SessionRow | undefined>;
  /** Returns the user's active sessions, most recently used first. */
  listSessions(
    userId: UserId,
    timeMs: number,
    after?: TimePosition,
  ): Promise<readonly ListedSession[]>;
  /** Counts the sessions that have not been pruned. */
  countSessions(userId: UserId): Promise<{ readonly total: number; readonly revoked: number }>;
  /** Revokes the user's matching active sessions and returns them. */
  revoke(match: RevokeMatch, timeMs: number): Promise<readonly Revocation[]>;
  listPendingRevocations(limit: number): Promise<readonly Revocation[]>;
  markAnnounced(sessionIds: readonly SessionId[], timeMs: number): Promise<void>;
  listRevokedSince(timeMs: number, horizon?: number): Promise<readonly Revocation[]>;
  /** Deletes sessions that expired before the given time, except those whose revocation has not been published yet. */
  prune(expiredBeforeMs: number): Promise<void>;
}

export interface RevokeMatch {
  readonly userId: UserId;
  readonly sessionId?: SessionId;
  readonly deviceId?: DeviceId;
  readonly exceptSessionId?: SessionId;
}

export type KeyKind = 'sign' | 'refresh';

export interface StoredKey {
  readonly keyId: string;
  readonly kind: KeyKind;
  readonly wrapped: Uint8Array;
  /** The Ed25519 public key (`x` in its JWK). Empty for the refresh key. */
  readonly publicKey: string;
  readonly createTimeMs: number;
}

export interface KeyStore {
  listKeys(): Promise<readonly StoredKey[]>;
  /**
   * Does nothing if a key with that ID already exists, so if two nodes start at the same time, only one of them inserts
   * its key.
   */
  insertKey(key: StoredKey): Promise<void>;
}

export interface ServiceTokenStore {
  insertServiceToken(token: ServiceToken, hash: Uint8Array): Promise<void>;
  findServiceToken(hash: Uint8Array): Promise<ServiceToken | undefined>;
  listServiceTokens(): Promise<readonly ServiceToken[]>;
  revokeServiceToken(tokenId: string, timeMs: number): Promise<ServiceToken | undefined>;
}

/**
 * Stores one row for each (user, contact) pair. A removed contact is retained for a while so that devices can sync the
 * removal.
 */
export interface ContactStore {
  /**
   * Writes the contact and marks it as not yet sent to the log. The new row's timestamp is always later than the
   * previous row's. Returns `full` if the user has too many contacts.
   */
  setContact(change: ContactChange, countMax: number): Promise<ContactChange | 'full'>;
  /**
   * Records that this row has been written to the log. The row stays marked as unsent if another call for the same pair
   * of users is still pending.
   */
  markSettled(change: ContactChange): Promise<void>;
  /** Returns the rows that were written before the given time and have not been sent to the log yet. */
  listUnsettled(beforeMs: number, limit: number): Promise<readonly ContactChange[]>;
  /** Records that the row's current state has been written to the log. Does nothing if the row has changed since. */
  markAllSettled(change: ContactChange): Promise<void>;
  listContacts(ownerId: UserId, page: ContactsQuery): Promise<readonly KeyedContact[]>;
  /** Returns all rows between the user and these other users, in both directions. */
  listBetween(userId: UserId, others: readonly UserId[]): Promise<readonly ContactChange[]>;
  listChangedContacts(
    sinceMs: number,
    limit: number,
    horizon?: number,
  ): Promise<readonly ContactChange[]>;
  /** Deletes contacts that were removed before the given time. */
  pruneContacts(endedBeforeMs: number): Promise<void>;
}

export interface ContactsQuery {
  /**
   * Selects the contacts that have changed since this time, including removed contacts. If undefined, selects all
   * current contacts.
   */
  readonly sinceMs: number | undefined;
  /** The hex key of the last contact seen, or '' to start from the beginning. */
  readonly after: string;
  readonly limit: number;
}

export interface KeyedContact extends ContactChange {
  readonly key: string;
}

export interface RoleStore {
  /** Returns false if the user already had this role. */
  setRole(userId: UserId, role: UserRole, timeMs: number): Promise<boolean>;
}

export interface IdentityStores {
  readonly accounts: AccountStore;
  readonly claims: ClaimStore;
  readonly contacts: ContactStore;
  readonly reports: ReportStore;
  readonly devices: DeviceStore;
  readonly sessions: SessionStore;
  readonly keys: KeyStore;
  readonly serviceTokens: ServiceTokenStore;
  readonly bots: BotStore;
  readonly publicKeys: PublicKeyStore;
  readonly vaults: VaultStore;
  readonly signIn: SignInStore;
  readonly factors: FactorStore;
  readonly administration: RoleStore;
  readonly erasures: ErasureStore;
}
