/** The steps of admission that remain for a send or call on a live connection, which its hello has authenticated. */
import { ParleyError } from '../../core/errors.ts';
import type { Caller } from '../methods/caller.ts';
import { authorizeCall, needsRenewal } from '../roles/authorize.ts';
import type { MethodName } from '../methods/method-names.ts';
import { METHOD_RULES } from '../methods/method-table.ts';
import type { RateLimits } from './rate-limits.ts';
import { requireGranted, toCounterKey } from './request-rate.ts';
import type { GatewayContext } from '../methods/contract.ts';
import { getCallerApplication } from '../roles/confinement.ts';
import { countApplicationRequest, type ApplicationRateHost } from './application-rate.ts';

interface FrameHost extends ApplicationRateHost {
  readonly rates: Pick<RateLimits, 'live' | 'requests' | 'applications' | 'applicationUsers'>;
  readonly surroundings: Pick<GatewayContext, 'features' | 'getPolicy'>;
}

export function admitFrame(method: MethodName, caller: Caller, host: FrameHost): void {
  const rule = METHOD_RULES[method];
  const { rate, isRead } = rule;
  if (rate !== 'none')
    requireGranted(host.rates[rate].take(toCounterKey(caller.userId, rule), host.nowMs()));
  const application = getCallerApplication(caller);
  if (application !== undefined)
    countApplicationRequest(application, host, isRead ? { userId: caller.userId, isRead } : caller);
  // The client was already warned to renew its token and keeps trying, so it only has to retry the call.
  if (needsRenewal(caller, method)) {
    const text = 'the access token expired during a database outage: retry once it is renewed';
    throw new ParleyError('BACKEND_UNAVAILABLE', text, {}, { retryAfterMs: 1000 });
  }
  authorizeCall(method, caller, host.surroundings);
}
