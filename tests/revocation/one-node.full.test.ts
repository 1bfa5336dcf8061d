// @gate
// @no-rerun
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { describeRevocation } from './revocation-suite.ts';

describeRevocation('when access ends, on one node', 'all', async (env) => {
  const server = new ServerUnderTest({ env });
  try {
    await server.start({}, 120_000);
  } catch (error) {
    await server.remove();
    throw error;
  }
  return { urls: [server.url], dataDir: server.dataDir, remove: () => server.remove() };
});
