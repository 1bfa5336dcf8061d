// @requires git-history
// @no-rerun
// @covers cluster/membership/upgrade platform/database/migrations tools/releases
// @covers broker/conversation core/command storage-engine/ cluster/links proto/
/** Upgrades three nodes one at a time under load, following the procedure in docs/operate/upgrades.md. */
import assert from 'node:assert/strict';
import { after, describe, it } from 'mocha';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { LATEST_RELEASE as release } from '../../tools/releases.ts';
import { startLoad, createRandom, type Load } from '../system/crashes/nemesis-run.ts';
import { searchIndexed } from '../system/search/search-indexing.ts';
import type { ServerUnderTest } from '../harness/server-under-test.ts';
import { RollingCluster } from './rolling-cluster.ts';
import { PART_OF_WORD, SearchProbe } from './search-probe.ts';
import {
  SEND_INTERVAL_MS,
  HOLD,
  fetchFeatureLevel,
  waitForProgress,
  verifyLoad,
  startVersion,
  waitForNewestLevel,
  runDataset,
} from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease } from './versions.ts';

describe(`an upgrade of three nodes from ${release.name}`, () => {
  const cluster = new RollingCluster();
  const { nodes } = cluster;
  const random = createRandom(deriveSeed(21));
  let running: Load | undefined;
  let search: SearchProbe;

  after(async () => {
    await running?.stop();
    await cluster.remove();
  });

  /** Restarts the nodes one at a time. */
  async function change(
    these: readonly ServerUnderTest[],
    start: (node: ServerUnderTest) => Promise<void>,
  ): Promise<void> {
    for (const node of these) {
      await cluster.restart(node, start);
      await search.send(cluster.url);
      await waitForProgress(running ?? assert.fail('no load runs'));
      await search.check(nodes.map(({ url }) => url));
    }
  }

  it('loses nothing, and a held node can roll back until it finishes', async function () {
    // The test performs seven consecutive restarts under load.
    this.timeout(1_200_000);
    const released = await extractRelease(release.commit);
    await cluster.start(released);
    const { root } = cluster;
    const load = await startLoad({ server: cluster, random, everyMs: SEND_INTERVAL_MS });
    running = load;
    search = await SearchProbe.create(cluster.url);
    await search.send(cluster.url);
    await waitForProgress(load);
    await search.check([cluster.url]);
    const last = nodes[2] ?? assert.fail();

    await change(nodes, (node) => startVersion(node, CURRENT_VERSION, HOLD));
    for (const { url } of nodes) assert.equal(await fetchFeatureLevel(url), release.featureLevel);
    await change(nodes.slice(0, 2), (node) => startVersion(node, CURRENT_VERSION));
    await runDataset('fill', cluster.url, root);

    // The released version would stop a shard at the first entry that it cannot read. `change` checks that this does
    // not happen.
    await change([last], (node) => startVersion(node, released, HOLD));
    await runDataset('check', last.url, root);

    await change([last], (node) => startVersion(node, CURRENT_VERSION));
    for (const { url } of nodes) await waitForNewestLevel(url);
    await runDataset('check', cluster.url, root);
    await search.waitForAll(cluster.url, PART_OF_WORD);
    await verifyLoad(load, true);
    await searchIndexed(nodes, () => search.waitForAll(cluster.url, PART_OF_WORD));
  });
});
