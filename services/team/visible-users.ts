/** Applies the gateways' rule for profiles on the main thread, so that an export names the same users as the API. */
import { perform } from '../../api/routines/routine.ts';
import { PolicyCache } from '../../api/methods/policy-cache.ts';
import { filterVisibleUsers } from '../../api/policy/visible-users.ts';
import {
  type RoutineDependencies,
  runRoutine,
} from '../../platform/broker-client/routine-runner.ts';
import type { PolicyContext } from '../../api/roles/confinement.ts';
import { resolveCaller } from '../../api/methods/caller.ts';

export async function listVisibleUsers(
  deps: RoutineDependencies & PolicyContext,
  viewerId: string,
  userIds: readonly string[],
): Promise<readonly string[]> {
  const viewer = resolveCaller(viewerId, []);
  const appRole = await runRoutine(perform({ ask: 'app-role', user: viewer.user }), deps);
  const context = {
    getPolicy: deps.getPolicy,
    policyCache: new PolicyCache(),
    isShardUnavailable: () => false,
    get shardCount() {
      return deps.broker.shardCount;
    },
  };
  const caller = { ...viewer, appRole };
  return runRoutine(filterVisibleUsers(userIds, ['view_profiles'], caller, context), deps);
}
