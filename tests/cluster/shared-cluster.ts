/**
 * A single cluster shared by all test files in `@group cluster`. It is started by the first file that needs it and torn
 * down by the last one.
 */
import { after, before } from 'mocha';
import { ClusterProcess } from '../harness/cluster-process.ts';

const shared = { users: 0, cluster: undefined as Promise<ClusterProcess> | undefined };

/** Call this inside `describe`. `use` receives the cluster before the tests run. Tests must leave all of its nodes running. */
export function useSharedCluster(use: (cluster: ClusterProcess) => void): void {
  shared.users++;
  before(async () => {
    shared.cluster ??= ClusterProcess.start();
    use(await shared.cluster);
  });
  after(async () => {
    if (--shared.users === 0) await (await shared.cluster)?.remove();
  });
}
