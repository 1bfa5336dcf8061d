/** Storage for the users that an application manages. */
import type { ApplicationId } from '../../../../core/application.ts';
import type { DeviceId, SessionId, UserId } from '../../../../core/ids.ts';
import type { AccountRow, ExternalProfile, SessionRow } from '../ports.ts';

export interface AppUser extends AccountRow {
  readonly external: ExternalProfile;
}

export interface SessionRequest {
  /** The application's name for the device. */
  readonly device: string;
  /** The session to create if the device has none. Its device ID is used only if the device is new. */
  readonly fresh: SessionRow;
  /** A session that expires before this time is not reused. */
  readonly validUntilMs: number;
}

export interface UserQuery {
  readonly after?: UserId | undefined;
  readonly terms: readonly string[];
  readonly limit: number;
}

export interface AppUserStore {
  /** Returns false while older nodes may be running. They would neither restrict these users nor erase their data. */
  prepare(areNodesUpgraded: () => Promise<boolean>): Promise<boolean>;
  find(application: ApplicationId, externalIds: readonly string[]): Promise<readonly AppUser[]>;
  /** Returns every user who has the terms, and possibly others, in the order of their IDs. */
  listCandidates(application: ApplicationId, query: UserQuery): Promise<readonly AppUser[]>;
  /** Returns the users that were inserted, skipping those whose external ID is taken. */
  insert(application: ApplicationId, users: readonly AppUser[]): Promise<readonly AppUser[]>;
  /** Locks the users, applies `change` and returns the results. A user that `change` returns as is is not written. */
  update(
    application: ApplicationId,
    externalIds: readonly string[],
    change: (user: AppUser) => AppUser,
  ): Promise<readonly AppUser[]>;
  /** Extends or creates the device's session. Returns undefined if the user is disabled or deleted. */
  openSession(request: SessionRequest): Promise<SessionRow | undefined>;
  listDeviceSessions(userId: UserId, device: string): Promise<readonly SessionId[]>;
  /** Returns the user's devices, except the `kept` most recently used. */
  listExcessDevices(userId: UserId, kept: number): Promise<readonly DeviceId[]>;
  /** Invalidates the application JWTs that were issued up to this time. */
  revokeJwts(
    application: ApplicationId,
    externalIds: readonly string[],
    timeMs: number,
  ): Promise<void>;
  isJwtRevoked(
    application: ApplicationId,
    externalId: string,
    issueTimeMs: number,
  ): Promise<boolean>;
  pruneJwtRevocations(beforeMs: number): Promise<void>;
}
