/**
 * Operational errors, meaning any failure that is not a bug in the code. Each has one of the 16 Connect/gRPC codes and
 * a stable reason from the shared table (proto/parley/v1/errors.proto). The message is for humans and is never parsed.
 * It never contains message content, tokens or passwords.
 */
import { REASONS, type Code, type Reason, type ReasonRule } from './portable/reasons.ts';

export type { Code, Reason, ReasonRule };

/** Additional details that accompany an error reason, such as `field`, `lastAccepted`, `epoch`, `first` or `leader`. */
export type ErrorDetails = Readonly<Record<string, string | number>>;

interface ErrorOptions {
  readonly cause?: unknown;
  readonly retryAfterMs?: number;
}

export class ParleyError extends Error {
  readonly code: Code;
  readonly reason: Reason;
  readonly details: ErrorDetails;
  readonly retryAfterMs: number | undefined;

  constructor(
    reason: Reason,
    message: string,
    details: ErrorDetails = {},
    options: ErrorOptions = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'ParleyError';
    this.code = REASONS[reason].code;
    this.reason = reason;
    this.details = details;
    this.retryAfterMs = options.retryAfterMs;
  }
}

/** Transient store errors, most of which clear once there is a new leader. Gateways retry them. */
export const TRANSIENT_REASONS: ReadonlySet<Reason> = new Set<Reason>([
  'SHARD_UNAVAILABLE',
  'NOT_LEADER',
  'MOVED',
  'COMMIT_UNKNOWN',
]);

/** Returns the error for an invalid request field. The details name the field, so that a form can mark it. */
export function fieldError(field: string, message: string): ParleyError {
  return new ParleyError('BAD_FIELD', message, { field });
}

/** Returns an error that tells the caller how long to wait before a retry. */
export function retryError(reason: Reason, message: string, retryAfterMs = 1000): ParleyError {
  return new ParleyError(reason, message, {}, { retryAfterMs });
}

/** Returns an error that keeps the original failure as its cause. */
export function wrapError(reason: Reason, message: string, cause: unknown): ParleyError {
  return new ParleyError(reason, message, {}, { cause });
}

export function getReasonRule(reason: Reason): ReasonRule {
  return REASONS[reason];
}

export function isReason(text: string): text is Reason {
  return Object.hasOwn(REASONS, text);
}

/**
 * Converts any value caught at a boundary to a ParleyError. An existing ParleyError is returned as is. Anything else is
 * wrapped in an INVARIANT error with the original as its cause, so that details do not leak to the caller.
 */
export function toParleyError(thrown: unknown): ParleyError {
  if (thrown instanceof ParleyError) return thrown;
  return new ParleyError('INVARIANT', 'internal server error', {}, { cause: thrown });
}

/** Returns a rejection handler that ignores errors with one of the reasons, and rethrows all others. */
export function ignoreReason(...reasons: readonly Reason[]): (thrown: unknown) => undefined {
  return (thrown) => {
    if (!(thrown instanceof ParleyError && reasons.includes(thrown.reason))) throw thrown;
  };
}

/** Returns the message of any thrown value. */
export function toErrorMessage(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}

/** Returns the code of a system or library error, such as `ENOENT` or an SQLSTATE. */
export function getErrorCode(thrown: unknown): string | undefined {
  return thrown instanceof Error && 'code' in thrown ? String(thrown.code) : undefined;
}
