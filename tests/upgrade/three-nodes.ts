/** Upgrades three nodes one at a time under load, following the procedure in docs/operate/upgrades.md. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, it } from 'mocha';
import { fetchMetric } from '../../bench/fleet.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import type { Release } from '../../tools/releases.ts';
import { startLoad, createRandom, type Load } from '../system/nemesis-run.ts';
import { searchIndexed } from '../system/search-indexing.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';
import { PART_OF_WORD, SearchProbe, WORD } from './search-probe.ts';
import {
  SEND_INTERVAL_MS,
  HOLD,
  WAIT_MS,
  fetchFeatureLevel,
  waitForProgress,
  verifyLoad,
  buildSettings,
  startVersion,
  waitForNewestLevel,
  runDataset,
} from './upgrade-steps.ts';
import { CURRENT_VERSION, extractRelease, type Version } from './versions.ts';

const SHARDS = 4;
const ENTRIES_IN_FLIGHT = 50;

export function testThreeNodeUpgrade(release: Release): void {
  const nodes: ServerUnderTest[] = [];
  const serving = new Set<ServerUnderTest>();
  const random = createRandom(deriveSeed(21));
  /** A load balancer that sends each connection to a random serving node. */
  const loadBalancer = {
    get url(): string {
      return [...serving][Math.floor(random() * serving.size)]?.url ?? '';
    },
  };
  let root = '';
  let postgres: EmbeddedPostgres | undefined;
  let running: Load | undefined;
  let search: SearchProbe;

  after(async () => {
    await running?.stop();
    await Promise.all(nodes.map((node) => node.remove()));
    await postgres?.stop();
    rmSync(root, { recursive: true, force: true });
  });

  async function found(version: Version): Promise<void> {
    root = mkdtempSync(join(tmpdir(), 'parley-upgrade-'));
    postgres = new EmbeddedPostgres({ dataDir: root });
    const addresses: string[] = [];
    for (const node of [1, 2, 3]) addresses.push(`${node}=127.0.0.1:${await findFreePort()}`);
    const env = {
      ...buildSettings(),
      PARLEY_SHARDS: String(SHARDS),
      PARLEY_POSTGRES_URL: formatPostgresUrl(await postgres.start()),
      PARLEY_KEY_FILE: join(root, 'key'),
      PARLEY_CLUSTER_NODES: addresses.join(','),
    };
    openKeyFile(env.PARLEY_KEY_FILE, { isDataDirectoryNew: true, random: REAL_RANDOM });
    for (const node of [1, 2, 3]) {
      const own = { PARLEY_NODE_ID: String(node), PARLEY_HTTP_PORT: String(await findFreePort()) };
      nodes.push(new ServerUnderTest({ env: { ...env, ...own } }));
    }
    await Promise.all(nodes.map((node) => startVersion(node, version)));
    for (const node of nodes) serving.add(node);
    await waitForCatchUp(nodes);
  }

  /** Restarts the nodes one at a time. */
  async function change(
    these: readonly ServerUnderTest[],
    start: (node: ServerUnderTest) => Promise<void>,
  ): Promise<void> {
    for (const node of these) {
      serving.delete(node);
      assert.equal(await node.stop(), 0, node.log);
      await start(node);
      serving.add(node);
      await waitForCatchUp(nodes);
      await search.send(loadBalancer.url);
      await waitForProgress(running ?? assert.fail('no load runs'));
      // The old index is only kept up to date while an old node is running, so a node that is rolled back has to catch
      // up first.
      if (node.command !== CURRENT_VERSION) await search.waitForAll(node.url, WORD);
      await search.check(nodes.map(({ url }) => url));
    }
  }

  it('loses nothing, and a held node can roll back until it finishes', async function () {
    // The test performs seven consecutive restarts under load.
    this.timeout(1_200_000);
    const released = await extractRelease(release.commit);
    await found(released);
    const load = await startLoad({ server: loadBalancer, random, everyMs: SEND_INTERVAL_MS });
    running = load;
    search = await SearchProbe.create(loadBalancer.url);
    await search.send(loadBalancer.url);
    await waitForProgress(load);
    await search.check([loadBalancer.url]);
    const last = nodes[2] ?? assert.fail();

    await change(nodes, (node) => startVersion(node, CURRENT_VERSION, HOLD));
    for (const { url } of nodes) assert.equal(await fetchFeatureLevel(url), release.featureLevel);
    await change(nodes.slice(0, 2), (node) => startVersion(node, CURRENT_VERSION));
    await runDataset('fill', loadBalancer.url, root);

    // The released version would stop a shard at the first entry that it cannot read. `change` checks that this does
    // not happen.
    await change([last], (node) => startVersion(node, released, HOLD));
    await runDataset('check', last.url, root);

    await change([last], (node) => startVersion(node, CURRENT_VERSION));
    for (const { url } of nodes) await waitForNewestLevel(url);
    await runDataset('check', loadBalancer.url, root);
    await search.waitForAll(loadBalancer.url, PART_OF_WORD);
    await verifyLoad(load, true);
    await searchIndexed(nodes, () => search.waitForAll(loadBalancer.url, PART_OF_WORD));
  });
}

/** Waits until every shard has a leader and all nodes have caught up, apart from in-flight entries. */
async function waitForCatchUp(nodes: readonly ServerUnderTest[]): Promise<void> {
  const overAll = async (name: string): Promise<number> => {
    const each = await Promise.all(
      nodes.map(({ url }) => fetchMetric(url, `parley_store_${name}`)),
    );
    return each.reduce((sum, value) => sum + value, 0);
  };
  const isLevel = async (): Promise<boolean> => {
    assert.equal(await overAll('shards_stopped'), 0);
    assert.equal(await overAll('state_differences_total'), 0);
    return (
      (await overAll('shards_led')) === SHARDS &&
      (await overAll('peer_links_down')) === 0 &&
      (await overAll('follower_lag_entries')) <= ENTRIES_IN_FLIGHT
    );
  };
  // Require two consecutive successful checks, because the first may have run before a restart took effect.
  let streak = 0;
  await waitFor(
    async () => {
      streak = (await isLevel()) ? streak + 1 : 0;
      return streak >= 2;
    },
    'nodes to be level',
    { timeoutMs: WAIT_MS, intervalMs: 200 },
  );
}
