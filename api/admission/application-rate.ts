/** An application's per-minute limit. Its tokens are counted separately, so that users cannot lock out the backend. */
import type { ApplicationId } from '../../core/rules/application.ts';
import { retryError, type ParleyError } from '../../core/errors.ts';
import type { PolicyContext } from '../roles/confinement.ts';
import type { RateLimits } from './rate-limits.ts';

export interface ApplicationRateHost {
  readonly rates: Pick<RateLimits, 'applications' | 'applicationUsers'>;
  readonly surroundings: PolicyContext;
  nowMs(): number;
}

/** One user can use a tenth of the limit, so that a looping client does not block the other users. */
const USER_SHARES = 10;

/** Without a `userId`, the request is from the application's backend. */
export interface CountedRequest {
  readonly userId?: string | undefined;
  /** Typing updates have their own count, so that a preview cannot lock out its message. */
  readonly isTyping?: boolean;
  /** Reads have their own count too. */
  readonly isRead?: boolean;
}

/** Throws RATE_LIMITED. */
export function countApplicationRequest(
  application: ApplicationId,
  host: ApplicationRateHost,
  { userId, isTyping = false, isRead = false }: CountedRequest = {},
): void {
  const quota = host.surroundings.getPolicy(application)?.requestsPerMinute ?? 0;
  if (quota === 0) return;
  const nowMs = host.nowMs();
  const prefix = isRead ? 'reads by ' : '';
  if (userId !== undefined) {
    const share = Math.ceil(quota / USER_SHARES);
    const own = host.rates.applicationUsers.take(prefix + userId, nowMs, 1, share);
    if (!own.isGranted) throw rateLimitedError(`${prefix}each user`, share, own.resetMs);
  }
  const backend = isTyping ? 'typing updates' : 'its backend';
  const callers = prefix + (userId === undefined ? backend : 'all users');
  const total = host.rates.applications.take(`${application} ${callers}`, nowMs, 1, quota);
  if (!total.isGranted) throw rateLimitedError(callers, quota, total.resetMs);
}

function rateLimitedError(callers: string, quota: number, resetMs: number): ParleyError {
  return retryError(
    'RATE_LIMITED',
    `the application's limit of ${quota} requests per minute for ${callers} was reached: retry later, or have the operator raise the limit`,
    Math.ceil(resetMs),
  );
}
