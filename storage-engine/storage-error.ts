/** Errors thrown by the storage engine. Each has a reason, a problem type, and a message that explains what to do. */
import { ParleyError, type ErrorDetails } from '../core/errors.ts';
import type { StorageProblem } from './contract.ts';

/** The reason is CORRUPT_ENTRY if the problem is `corrupt`, and BACKEND_UNAVAILABLE otherwise. */
export function storageError(
  problem: StorageProblem,
  message: string,
  details: ErrorDetails = {},
  cause?: unknown,
): ParleyError {
  return new ParleyError(
    problem === 'corrupt' ? 'CORRUPT_ENTRY' : 'BACKEND_UNAVAILABLE',
    message,
    { problem, ...details },
    cause === undefined ? {} : { cause },
  );
}

/** Converts an operating system error for `path` to a storage error. Call this where the error is caught. */
export function diskError(operation: string, path: string, cause: unknown): ParleyError {
  if (cause instanceof ParleyError) return cause;
  const code = getErrno(cause);
  if (code === 'ENOSPC' || code === 'EDQUOT')
    return storageError(
      'disk_full',
      `no space left while writing ${path}; free some space and start again`,
      { path, operation, code },
      cause,
    );
  return storageError(
    'io',
    `${operation} of ${path} failed (${code}); check the disk and its permissions`,
    { path, operation, code },
    cause,
  );
}

export function isDiskFull(thrown: unknown): boolean {
  return thrown instanceof ParleyError && thrown.details['problem'] === 'disk_full';
}

export function getErrno(cause: unknown): string {
  return cause instanceof Error && 'code' in cause && typeof cause.code === 'string'
    ? cause.code
    : 'unknown';
}
