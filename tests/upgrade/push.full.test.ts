// @requires git-history
// @no-rerun
// @covers services/push
/** Push notifications continue when their shards pass between a released version and this version. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'mocha';
import { LATEST_RELEASE } from '../../tools/releases.ts';
import { PUSH_TRAFFIC_ENV, PushTraffic } from '../system/push/push-traffic.ts';
import { RollingCluster } from './rolling-cluster.ts';
import { startVersion, waitForNewestLevel } from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

describe(`push notifications during a rolling upgrade from ${LATEST_RELEASE.name}`, () => {
  const cluster = new RollingCluster();
  const traffic = new PushTraffic(cluster);
  after(async () => {
    await traffic.close();
    await cluster.remove();
  });

  it('all arrive, keep exact badges, and are retracted by the new version', async function () {
    // The test performs three consecutive restarts under load.
    this.timeout(1_200_000);
    await cluster.start(await extractRelease(LATEST_RELEASE.commit), PUSH_TRAFFIC_ENV);
    await traffic.start(500);
    await traffic.waitForProgress();
    for (const node of cluster.nodes) {
      await cluster.restart(node, () => startVersion(node, CURRENT_VERSION));
      await traffic.waitForProgress();
      // Workers of both versions now share the counts.
      if (node === cluster.nodes[0]) await traffic.checkBadgesInPause();
    }
    for (const { url } of cluster.nodes) await waitForNewestLevel(url);
    await traffic.waitForProgress();
    await traffic.stop();
    await traffic.checkBadges();
    await traffic.readAll();
    await traffic.checkBadges();
    const { length } = traffic.listRepeated();
    process.stdout.write(`NOTE ${length} of ${traffic.incoming.length} notifications repeated\n`);
    assert.deepEqual(traffic.service.refused, []);
  });
});
