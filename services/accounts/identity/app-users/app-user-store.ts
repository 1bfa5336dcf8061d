/** The stored form of the users that an application manages. */
import type { UserId } from '../../../../core/ids.ts';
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
