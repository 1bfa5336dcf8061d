/** Three broker-only nodes, which is the smallest cluster of real processes. */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fetchMetric } from '../harness/metrics-page.ts';
import { findFreePort } from '../../core/testing/free-port.ts';
import { waitFor } from '../../core/testing/wait-for.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';

export const SHARDS = 4;
export const WAIT_MS = 120_000;

export class ThreeBrokers {
  readonly #root: string = mkdtempSync(join(tmpdir(), 'parley-brokers-'));
  readonly #nodes: ServerUnderTest[] = [];
  /** Settings that a server needs to open the data of these nodes. */
  readonly dataSettings: Readonly<Record<'PARLEY_KEY_FILE' | 'PARLEY_SHARDS', string>> = {
    PARLEY_KEY_FILE: join(this.#root, 'key'),
    PARLEY_SHARDS: String(SHARDS),
  };

  /** Resolves with nodes 1 to 3 once the cluster has been bootstrapped and each node holds all shards. */
  async bootstrap(): Promise<readonly [ServerUnderTest, ServerUnderTest, ServerUnderTest]> {
    const { dataSettings } = this;
    openKeyFile(dataSettings.PARLEY_KEY_FILE, { isDataDirectoryNew: true, random: REAL_RANDOM });
    const ports = [await findFreePort(), await findFreePort(), await findFreePort()];
    const all = {
      ...dataSettings,
      PARLEY_CLUSTER_NODES: ports.map((port, i) => `${i + 1}=127.0.0.1:${port}`).join(','),
      PARLEY_ROLES: 'broker',
    };
    const node = (id: number): ServerUnderTest =>
      new ServerUnderTest({ env: { ...all, PARLEY_NODE_ID: String(id) } });
    const nodes = [node(1), node(2), node(3)] as const;
    this.#nodes.push(...nodes);
    await startNodes(...nodes);
    const isFounded = ({ dataDir }: ServerUnderTest): boolean =>
      !existsSync(join(dataDir, 'founding'));
    await waitFor(() => nodes.every(isFounded), 'the cluster to be founded', {
      timeoutMs: WAIT_MS,
    });
    const hasAll = async (): Promise<boolean> =>
      (await sumMetric(nodes, 'parley_store_shards_lacking')) === 0;
    await waitFor(hasAll, 'all to hold everything', { timeoutMs: WAIT_MS });
    return nodes;
  }

  async remove(): Promise<void> {
    await Promise.all(this.#nodes.map((node) => node.remove()));
    rmSync(this.#root, { recursive: true, force: true });
  }
}

/** Starts the nodes, and waits until they lead all shards. */
export async function startNodes(...nodes: readonly ServerUnderTest[]): Promise<void> {
  await Promise.all(nodes.map((node) => node.start({}, WAIT_MS)));
  await waitForLeaders(...nodes);
}

export function waitForLeaders(...nodes: readonly ServerUnderTest[]): Promise<boolean> {
  const leadAll = async (): Promise<boolean> =>
    (await sumMetric(nodes, 'parley_store_shards_led')) === SHARDS;
  return waitFor(leadAll, 'leaders of all shards', { timeoutMs: WAIT_MS });
}

async function sumMetric(nodes: readonly ServerUnderTest[], metric: string): Promise<number> {
  const each = await Promise.all(nodes.map(({ url }) => fetchMetric(url, metric)));
  return each.reduce((sum, value) => sum + value, 0);
}
