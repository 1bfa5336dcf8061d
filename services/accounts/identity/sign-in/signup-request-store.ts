/** Stores the sign-ups that wait for an admin's approval. An applicant has no account until then. */
import type { AccountRow } from '../ports.ts';

export interface Applicant extends Pick<AccountRow, 'username' | 'displayName' | 'passwordHash'> {
  /** A verified address, or ''. */
  readonly email: string;
  readonly language: string;
  /** The identity at the SSO provider, if the applicant has no password. */
  readonly subject?: string;
}

/** The subject identifies an SSO applicant, and the username identifies any other. */
export type ApplicantKey = Pick<Applicant, 'username' | 'subject'>;

export interface SignupRequest extends Applicant {
  /** A UUID that sorts by creation time. */
  readonly requestId: string;
  readonly createTimeMs: number;
  readonly isRejected: boolean;
}

export interface QueueTerms {
  /** The applicant's public IP address, or '' if no limit per address applies. */
  readonly address: string;
  readonly perAddressMax: number;
  readonly waitingMax: number;
  readonly expireTimeMs: number;
}

export type QueueOutcome = 'queued' | 'duplicate' | 'queue_full' | 'address_full';

export interface SignupRequestStore {
  insert(request: SignupRequest, terms: QueueTerms): Promise<QueueOutcome>;
  find(key: ApplicantKey): Promise<SignupRequest | undefined>;
  /** Returns the waiting requests, oldest first. */
  list(after: string | undefined, limit: number): Promise<readonly SignupRequest[]>;
  countWaiting(): Promise<number>;
  /** Atomically replaces a waiting request with the first of the candidate accounts whose username is free. */
  approve(
    requestId: string,
    listCandidates: (request: SignupRequest) => readonly AccountRow[],
  ): Promise<
    { readonly request: SignupRequest; readonly account: AccountRow } | 'unknown' | 'taken'
  >;
  /** Returns the number of requests that were still waiting. */
  reject(requestIds: readonly string[], expireTimeMs: number): Promise<number>;
  prune(nowMs: number): Promise<void>;
}
