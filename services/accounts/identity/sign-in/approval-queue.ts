/** The applicant's side of sign-up by approval. */
import type { Clock } from '../../../../core/clock.ts';
import { ParleyError } from '../../../../core/errors.ts';
import { encodeUuid, newRawId } from '../../../../core/ids.ts';
import type { AuditLog } from '../../audit/contract.ts';
import type {
  PgSignupRequests,
  Applicant,
  ApplicantKey,
  SignupRequest,
} from './pg-signup-requests.ts';
import type { Origin } from '../contract.ts';
import { getPublicAddress } from './signup-policy.ts';

interface ApprovalQueueOptions {
  readonly store: PgSignupRequests;
  readonly audit: Pick<AuditLog, 'enqueue'>;
  readonly clock: Clock;
}

const WAITING_MAX = 1_000;
const PER_ADDRESS_MAX = 20;
const WAITING_MS = 30 * 86_400_000;

export class ApprovalQueue {
  readonly #options: ApprovalQueueOptions;

  constructor(options: ApprovalQueueOptions) {
    this.#options = options;
  }

  find(key: ApplicantKey): Promise<SignupRequest | undefined> {
    return this.#options.store.find(key);
  }

  /**
   * Returns the new request, or an earlier request with the same key, which can be another person's. Rejects with
   * SIGNUP_CLOSED if the queue is full.
   */
  async add(applicant: Applicant, origin: Origin): Promise<SignupRequest> {
    const { store, audit, clock } = this.#options;
    const createTimeMs = clock.nowMs();
    const requestId = encodeUuid(newRawId(createTimeMs));
    const request = { ...applicant, requestId, createTimeMs, isRejected: false };
    const outcome = await store.insert(request, {
      address: getPublicAddress(origin),
      perAddressMax: PER_ADDRESS_MAX,
      waitingMax: WAITING_MAX,
      expireTimeMs: createTimeMs + WAITING_MS,
    });
    if (outcome === 'duplicate') return (await store.find(applicant)) ?? throwJustDecided();
    if (outcome === 'queue_full') throw queueFullError(WAITING_MAX, 'on this server');
    if (outcome === 'address_full') throw queueFullError(PER_ADDRESS_MAX, 'from your network');
    audit.enqueue({
      act: 'sign-up.requested',
      by: '',
      from: origin.address,
      about: requestId,
      outcome: 'done',
    });
    return request;
  }
}

/** Reveals the request's state, so the caller must have authenticated the applicant. */
export function notApprovedError({ isRejected }: SignupRequest): ParleyError {
  return isRejected
    ? new ParleyError(
        'NOT_ADMITTED',
        'an admin rejected your sign-up: ask an admin for an invitation',
        { approval: 'rejected' },
      )
    : new ParleyError(
        'NOT_ADMITTED',
        'your sign-up is waiting for approval by an admin: sign in later',
        { approval: 'waiting' },
      );
}

function queueFullError(limit: number, scope: string): ParleyError {
  return new ParleyError(
    'SIGNUP_CLOSED',
    `the limit of ${limit} unapproved sign-ups ${scope} is reached: retry after an admin has reviewed them, or ask an admin for an invitation`,
    { approval: 'full', limit: String(limit) },
  );
}

function throwJustDecided(): never {
  throw new ParleyError(
    'STEP_EXPIRED',
    'an earlier sign-up was just approved or has expired: sign in, or sign up again',
  );
}
