/** Errors and failures. Each has a reason from the protocol's table (reasons.ts). */
import type { WireError } from './contract.ts';
import { REASONS, type Reason } from '../../../../core/portable/reasons.ts';

export class ClientError extends Error {
  readonly reason: Reason;
  readonly retryAfterMs: number;
  readonly metadata: Readonly<Record<string, string>>;

  constructor(
    reason: Reason,
    message: string,
    more: {
      retryAfterMs?: number;
      metadata?: Readonly<Record<string, string>>;
      cause?: unknown;
    } = {},
  ) {
    super(message, more);
    this.name = 'ClientError';
    this.reason = reason;
    this.retryAfterMs = more.retryAfterMs ?? 0;
    this.metadata = more.metadata ?? {};
  }
}

/**
 * Reasons that are final even though they are not marked "fix", because the target was deleted, never existed, has
 * expired or is permanently closed. The other reasons marked "never" (a block, a role, a membership, a quota) describe
 * conditions that can change, so the same request may be accepted later.
 */
const FINAL: ReadonlySet<Reason> = new Set<Reason>([
  'SENDER_MISMATCH',
  'USER_UNKNOWN',
  'MESSAGE_UNKNOWN',
  'MEDIA_UNKNOWN',
  'INVITE_UNKNOWN',
  'TOPIC_UNKNOWN',
  'CONVERSATION_CLOSED',
  'TARGET_DELETED',
  'EDIT_WINDOW_PASSED',
  'INVITE_EXPIRED',
  'ENCRYPTION_MISMATCH',
  'ENCRYPTED_NO_SEARCH',
]);

/** Whether a request that was rejected for this reason could still succeed if it is retried as is. */
export function canStillSucceed(reason: Reason): boolean {
  return REASONS[reason].retry !== 'fix' && !FINAL.has(reason);
}

/** Whether the request should be retried automatically, either after a delay or with new credentials. */
export function shouldRetryLater(reason: Reason): boolean {
  const { retry } = REASONS[reason];
  return retry === 'wait' || retry === 'backoff' || retry === 'sign_in';
}

/** Maps any reason that this version does not recognize to INVARIANT, so that the request is retried later. */
export function toKnownReason(reason: string | undefined): Reason {
  return reason !== undefined && Object.hasOwn(REASONS, reason) ? (reason as Reason) : 'INVARIANT';
}

/** Every error from the server has a reason, so an error without one comes from a proxy. */
export function toClientError(wire: WireError): ClientError {
  if (wire.reason === undefined)
    return new ClientError(
      'BACKEND_UNAVAILABLE',
      'a proxy responded instead of the server: try again',
    );
  return new ClientError(toKnownReason(wire.reason), wire.message ?? wire.reason ?? '', wire);
}

/** Asserts an invariant. A violation is a bug in this code, never a network or server failure. */
export function invariant(condition: boolean, name: string): asserts condition {
  if (!condition) throw new ClientError('INVARIANT', `broken invariant: ${name}`);
}

export function featureDisabledError(what: string): ClientError {
  return new ClientError('FEATURE_DISABLED', `${what} is not supported in this version`);
}

/** Whether retrying the same request is pointless. */
export function isPermanentError(error: unknown): boolean {
  const { retry } = REASONS[getReason(error)];
  return retry === 'never' || retry === 'fix';
}

export function getReason(error: unknown): Reason {
  return error instanceof ClientError ? error.reason : 'INVARIANT';
}

/** Omits empty metadata, as the server does. */
export function toRejection(error: unknown): WireError & { readonly reason: Reason } {
  const hasMetadata = error instanceof ClientError && Object.keys(error.metadata).length > 0;
  return hasMetadata ? error : { reason: getReason(error) };
}

/** Returns the retry delay that the server requested, or 0 if it did not specify one. */
export function getRetryAfterMs(error: unknown): number {
  return error instanceof ClientError ? error.retryAfterMs : 0;
}
