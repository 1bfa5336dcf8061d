/** The error for a quarantined conversation or account. Clients retry its reason with backoff. */
import { ParleyError } from './errors.ts';

const RETRY_MS = 5000;

export function quarantinedError(subject: 'conversation' | 'account'): ParleyError {
  return new ParleyError(
    'BACKEND_UNAVAILABLE',
    `this ${subject} is quarantined after an internal error: ask your admin to run parley quarantine list`,
    { cause: 'quarantined' },
    { retryAfterMs: RETRY_MS },
  );
}

export function isQuarantinedError(error: unknown): boolean {
  return error instanceof ParleyError && error.details['cause'] === 'quarantined';
}

/** For `catch`, where a read of several conversations or accounts skips a quarantined one. */
export function ignoreQuarantined(error: unknown): undefined {
  if (!isQuarantinedError(error)) throw error;
}

/** Whether a worker must repeat its command later, because of a quarantine or because the command was recently discarded. */
export function isDelayedByQuarantine(error: unknown): boolean {
  return (
    isQuarantinedError(error) ||
    (error instanceof ParleyError && error.details['cause'] === 'discarded')
  );
}
