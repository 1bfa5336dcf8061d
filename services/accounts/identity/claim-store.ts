/** Stores the invitations of imported accounts. Each method is atomic. */
import type { UserId } from '../../../core/ids.ts';

/** See `Claim` in claims.proto. */
export interface ClaimRecord {
  readonly userId: UserId;
  readonly username: string;
  readonly displayName: string;
  readonly email: string;
  readonly state: 'arrived' | 'failed' | 'mailed' | 'linked' | 'revoked' | 'new';
  readonly mailTimeMs: number | undefined;
  readonly mailError: string;
}

export interface ClaimCode {
  readonly userId: UserId;
  readonly codeHash: Uint8Array;
  readonly timeMs: number;
}

export interface ClaimStore {
  /** Records that an import included the account. The address is stored only if the account is unclaimed and has none. */
  register(userId: UserId, email: string): Promise<void>;
  count(): Promise<{ readonly total: number; readonly arrived: number }>;
  list(after: UserId | undefined, limit: number): Promise<readonly ClaimRecord[]>;
  find(userId: UserId): Promise<ClaimRecord | undefined>;
  /** Returns false if the account has a password, uses single sign-on, or cannot sign in. */
  addCode(code: ClaimCode): Promise<boolean>;
  /**
   * Stores the code and returns the address to send it to. Returns undefined if there is no address, if another call is
   * sending, or if an email was sent after `mailedBeforeMs`.
   */
  beginMail(code: ClaimCode, mailedBeforeMs: number): Promise<string | undefined>;
  /** An `error` other than '' deletes the code. */
  endMail(code: ClaimCode, error: string): Promise<void>;
  /** Invalidates all of the account's codes. */
  revoke(userId: UserId, timeMs: number): Promise<void>;
  /** Also invalidates all of the account's codes. */
  setEmail(userId: UserId, email: string): Promise<void>;
  /** Deletes the address and the codes. Returns the address if the code that claimed the account was sent there. */
  finish(userId: UserId, codeHash: Uint8Array): Promise<string | undefined>;
}
