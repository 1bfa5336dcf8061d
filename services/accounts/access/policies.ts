/** Gives the API the applications' policies, without their secrets. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import type { Logger } from '../../../core/monitoring/observe.ts';
import type { ApplicationPolicy, PolicyLookup } from '../../../core/rules/permissions.ts';
import type { Application, ApplicationDirectory } from '../applications/contract.ts';

export function createPolicyLookup(applications: Pick<ApplicationDirectory, 'get'>): PolicyLookup {
  return (id) => toPolicy(applications.get(id));
}

/** A policy is undefined if its application was deleted. */
export type PolicyChanges = ReadonlyMap<ApplicationId, ApplicationPolicy | undefined>;

/**
 * Resolves once the gateway threads have the current policies, and keeps them up to date. Simultaneous changes share
 * one call, because there can be more applications than calls in flight.
 */
export async function copyPolicies(
  applications: Pick<ApplicationDirectory, 'list' | 'subscribe'>,
  gateway: { setPolicies(changes: PolicyChanges): Promise<void> },
  log: Logger,
): Promise<void> {
  const changes = new Map<ApplicationId, ApplicationPolicy | undefined>();
  const flush = (): void => {
    gateway
      .setPolicies(new Map(changes))
      .catch((error: unknown) =>
        log.warn('the gateway was not notified of a policy change', { cause: String(error) }),
      );
    changes.clear();
  };
  applications.subscribe((id, current) => {
    if (changes.size === 0) queueMicrotask(flush);
    changes.set(id, toPolicy(current));
  });
  await gateway.setPolicies(new Map(applications.list().map((one) => [one.id, toPolicy(one)])));
}

function toPolicy(application: Application | undefined): ApplicationPolicy | undefined {
  if (application === undefined) return undefined;
  const { isConfined, grants, disabledFeatures, staff, requestsPerMinute, sendHook } = application;
  return {
    isConfined,
    grants,
    disabledFeatures,
    staff,
    requestsPerMinute,
    hasSendHook: sendHook !== undefined,
  };
}
