// @covers server/accounts services/accounts/identity services/accounts/access
// @no-rerun
import { join } from 'node:path';
import { ClusterProcess } from '../harness/cluster-process.ts';
import { describeRevocation } from './revocation-suite.ts';

describeRevocation('when access ends, with the event at another node', 'first', async (env) => {
  const cluster = await ClusterProcess.start(env);
  return {
    urls: cluster.nodes.map(({ url }) => url),
    dataDir: join(cluster.dataDir, 'node-1'),
    remove: () => cluster.remove(),
  };
});
