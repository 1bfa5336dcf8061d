/** Stores accounts' 2FA factors and recovery codes. Each method is atomic, regardless of which node calls it. */
import type { UserId } from '../../../../core/ids.ts';

export const FACTOR_KINDS = ['totp', 'passkey'] as const;
export type FactorKind = (typeof FACTOR_KINDS)[number];

export interface TotpSecret {
  readonly kind: 'totp';
  /** In base32, as authenticator apps expect. */
  readonly secret: string;
}

export interface PasskeySecret {
  readonly kind: 'passkey';
  readonly credentialId: string;
  /** Encoded as base64url. */
  readonly publicKey: string;
  readonly transports: readonly string[];
}

export interface FactorRow {
  /** A UUID. */
  readonly factorId: string;
  readonly userId: UserId;
  readonly name: string;
  readonly proof: TotpSecret | PasskeySecret;
  /** For TOTP, the counter of the last code used. For a passkey, its last signature counter. */
  readonly counter: number;
  readonly createTimeMs: number;
  readonly useTimeMs: number | undefined;
  /** This flag is set on all of the account's passkeys whenever the password changes, in case an attacker added one of them. */
  readonly needsPassword?: boolean;
}

export interface FactorStore {
  /** Oldest first. */
  listFactors(userId: UserId): Promise<readonly FactorRow[]>;
  findPasskey(credentialId: string): Promise<FactorRow | undefined>;
  /** Returns false if the passkey is already registered. */
  insertFactor(row: FactorRow): Promise<boolean>;
  /** Returns false if this counter value or a later one was already used. Passkeys without a counter always report 0. */
  useFactor(factorId: string, counter: number, timeMs: number): Promise<boolean>;
  /** Clears `needsPassword`. */
  confirmPasskey(factorId: string): Promise<void>;
  /** Returns false if the user does not have a factor with this ID. */
  removeFactor(userId: UserId, factorId: string): Promise<boolean>;
  /** Replaces the previous codes. An empty list just deletes them. */
  setRecoveryCodes(userId: UserId, codes: readonly string[]): Promise<void>;
  /** Returns false if the code is invalid or already used. */
  consumeRecoveryCode(userId: UserId, code: string): Promise<boolean>;
  countRecoveryCodes(userId: UserId): Promise<number>;
}
