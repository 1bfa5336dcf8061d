/** Test helper: admission for a running gateway, or for a gRPC port. */
import { Admission, type AdmissionOptions } from '../../api/admission/admission.ts';
import { RateLimits } from '../../api/admission/rate-limits.ts';
import { REAL_CLOCK, REAL_TIMERS } from '../../platform/system/real-time.ts';
import { DEFAULT_LIMITS } from './default-limits.ts';
import type { RunningGateway } from './running-gateway.ts';
import { ApplicationWork } from '../../api/admission/application-work.ts';

export const unavailable = (): Promise<never> =>
  Promise.reject(new Error('not part of this fixture'));

function createApplicationWork(): ApplicationWork {
  const limits = { ...DEFAULT_LIMITS, rateLimits: 'off', applicationWorkRate: 1 } as const;
  return new ApplicationWork({ limits, clock: REAL_CLOCK, timers: REAL_TIMERS });
}

export function createBackendAdmission(
  options: Partial<AdmissionOptions> = {},
  requestRate: number = DEFAULT_LIMITS.requestRate,
): Admission {
  return new Admission({
    verifyToken: unavailable,
    serverApi: { authorizeServerCall: unavailable, handleServerCall: unavailable },
    rates: new RateLimits({ ...DEFAULT_LIMITS, requestRate }, REAL_CLOCK),
    countApplication: () => undefined,
    applicationWork: createApplicationWork(),
    clock: REAL_CLOCK,
    ...options,
  });
}

export function createGatewayAdmission(
  { gateway, identity }: RunningGateway,
  options: Partial<AdmissionOptions> = {},
): Admission {
  const { rates, work, surroundings: context } = gateway;
  const users = { verifier: identity, context, work, onCaller: () => undefined };
  return createBackendAdmission({ rates, users, ...options });
}
