/**
 * The database operations for sign-in methods other than a plain password. Each operation is atomic across all nodes.
 * Personally identifying data is encrypted at rest or stored as a keyed hash.
 */
import type { UserId } from '../../../../core/ids.ts';

export interface StepStore {
  insertStep(ticketHash: Uint8Array, step: object, expireTimeMs: number): Promise<void>;
  /** Counts an attempt. Returns undefined if the step does not exist, has expired or has reached `triesMax`. */
  tryStep(ticketHash: Uint8Array, triesMax: number, timeMs: number): Promise<object | undefined>;
  /** If several callers complete a step concurrently, this returns true for only one of them. */
  consumeStep(ticketHash: Uint8Array): Promise<boolean>;
  /** Deletes steps that expired before the given time. */
  pruneSteps(timeMs: number): Promise<void>;
}

export interface SignInStore extends StepStore {
  /** Returns the user linked to this provider account. */
  findProviderAccount(subject: string): Promise<UserId | undefined>;
  /** Returns false if either the subject or the account is already linked. */
  linkProviderAccount(subject: string, userId: UserId): Promise<boolean>;
  /** Returns false if the account was not linked. */
  unlinkProviderAccounts(userId: UserId): Promise<boolean>;
  hasProviderAccount(userId: UserId): Promise<boolean>;

  findEmail(userId: UserId): Promise<string | undefined>;
  /** Passing undefined removes the account's address. */
  setEmail(userId: UserId, email: string | undefined): Promise<void>;
  /** Several accounts can share an address. */
  findUsersByEmail(email: string, limit: number): Promise<readonly UserId[]>;
}
