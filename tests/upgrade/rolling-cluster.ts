/** Nodes with every role behind a load balancer. Each node can restart with another version. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fetchMetric } from '../harness/metrics-page.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { deriveSeed } from '../../core/testing/test-seed.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { createRandom } from '../system/crashes/nemesis-run.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';
import { buildSettings, startVersion, WAIT_MS } from './upgrade-steps.ts';
import type { Version } from './versions.ts';

const SHARDS = 4;
const ENTRIES_IN_FLIGHT = 50;

export class RollingCluster {
  readonly nodes: ServerUnderTest[] = [];
  root = '';
  postgresUrl = '';
  readonly #serving = new Set<ServerUnderTest>();
  readonly #random = createRandom(deriveSeed(22));
  #postgres: EmbeddedPostgres | undefined;

  /** The address of a random serving node. */
  get url(): string {
    return [...this.#serving][Math.floor(this.#random() * this.#serving.size)]?.url ?? '';
  }

  async start(
    version: Version,
    settings: Readonly<Record<string, string>> = {},
    ids: readonly number[] = [1, 2, 3],
  ): Promise<void> {
    const { nodes } = this;
    this.root = mkdtempSync(join(tmpdir(), 'parley-upgrade-'));
    this.#postgres = new EmbeddedPostgres({ dataDir: this.root });
    this.postgresUrl = formatPostgresUrl(await this.#postgres.start());
    const addresses: string[] = [];
    for (const node of ids) addresses.push(`${node}=127.0.0.1:${await findFreePort()}`);
    const env = {
      ...buildSettings(),
      PARLEY_SHARDS: String(SHARDS),
      PARLEY_POSTGRES_URL: this.postgresUrl,
      PARLEY_KEY_FILE: join(this.root, 'key'),
      PARLEY_CLUSTER_NODES: addresses.join(','),
      ...settings,
    };
    openKeyFile(env.PARLEY_KEY_FILE, { isDataDirectoryNew: true, random: REAL_RANDOM });
    for (const node of ids) {
      const own = { PARLEY_NODE_ID: String(node), PARLEY_HTTP_PORT: String(await findFreePort()) };
      nodes.push(new ServerUnderTest({ env: { ...env, ...own } }));
    }
    await Promise.all(nodes.map((node) => startVersion(node, version)));
    for (const node of nodes) this.#serving.add(node);
    await waitForCatchUp(nodes);
  }

  async restart(
    node: ServerUnderTest,
    start: (node: ServerUnderTest) => Promise<void>,
  ): Promise<void> {
    this.#serving.delete(node);
    assert.equal(await node.stop(), 0, node.log);
    await start(node);
    this.#serving.add(node);
    await waitForCatchUp(this.nodes);
  }

  kill(node: ServerUnderTest): Promise<void> {
    this.#serving.delete(node);
    return node.kill();
  }

  async remove(): Promise<void> {
    await Promise.all(this.nodes.map((node) => node.remove()));
    await this.#postgres?.stop();
    rmSync(this.root, { recursive: true, force: true });
  }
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
      (await overAll('shards_led')) === Number(nodes[0]?.settings['PARLEY_SHARDS']) &&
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
