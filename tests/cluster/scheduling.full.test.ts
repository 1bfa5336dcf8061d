// @group cluster
// @no-rerun
// @covers services/team/scheduling
/** The schedule workers of three nodes compete for the same items. */
import assert from 'node:assert/strict';
import { describe, it } from 'mocha';
import type { ClusterProcess } from '../harness/cluster-process.ts';
import { IS_SOAK } from '../../core/testing/soak.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { ScheduleUser } from '../harness/users/schedule-user.ts';
import { useSharedCluster } from './shared-cluster.ts';

describe('scheduled messages in a cluster', () => {
  let cluster: ClusterProcess;
  useSharedCluster((started) => (cluster = started));

  it('are sent once and in order', async () => {
    const target = { url: cluster.nodes[0]?.url ?? '' };
    const user = await new ScheduleUser(target).signIn('signUp');
    const groups = await Promise.all([1, 2, 3, 4].map(() => user.createGroup()));
    const texts = Array.from({ length: 31 }, (_, i) => `message ${i}`);
    for (const [i, text] of texts.entries()) {
      // An item that is already due wakes the worker of the node that receives it.
      target.url = cluster.nodes[i % 3]?.url ?? '';
      await Promise.all(groups.map((group) => user.schedule(group, text, 1)));
    }
    // Only the soak tier kills a node, because the others then wait 30 seconds for its claims.
    if (IS_SOAK) {
      const node = cluster.nodes[0] ?? assert.fail();
      await cluster.kill(node);
      target.url = (await cluster.waitForRestart(node)).url;
    }
    await waitFor(async () => (await user.list()).length === 0, 'the sends', { timeoutMs: 90_000 });
    for (const group of groups) assert.deepEqual(await user.readTexts(group), texts);
  });
});
