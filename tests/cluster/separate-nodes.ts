/** Cluster nodes that are started individually with their own settings, as on separate machines. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { findFreePort } from '../../core/testing/free-port.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../platform/postgres/embedded-postgres.ts';
import { REAL_RANDOM } from '../../platform/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { ServerUnderTest } from '../harness/server-under-test.ts';

/** Long enough for five nodes to start at once on a busy machine. */
const START_MS_MAX = 180_000;

interface SeparateNodesOptions {
  /** Adds a node that only sends notifications. */
  readonly hasWorker?: boolean;
  /** Settings for all nodes. */
  readonly env?: Readonly<Record<string, string>>;
}

export class SeparateNodes {
  readonly #root: string = mkdtempSync(join(tmpdir(), 'parley-apart-'));
  readonly #postgres: EmbeddedPostgres;
  readonly brokers: ServerUnderTest[] = [];
  readonly gateways: ServerUnderTest[] = [];
  /** The worker node (node 6), if one was requested. */
  worker: ServerUnderTest | undefined;
  readonly #options: SeparateNodesOptions;

  constructor(options: SeparateNodesOptions = {}) {
    this.#options = options;
    const dataDir = join(this.#root, 'accounts');
    mkdirSync(dataDir);
    this.#postgres = new EmbeddedPostgres({ dataDir });
  }

  /** Starts three brokers (nodes 1 to 3) and two gateways (nodes 4 and 5). */
  async start(): Promise<void> {
    const url = formatPostgresUrl(await this.#postgres.start());
    const keyFile = join(this.#root, 'key');
    openKeyFile(keyFile, { isDataDirectoryNew: true, random: REAL_RANDOM });
    const addresses: string[] = [];
    const { hasWorker = false, env = {} } = this.#options;
    for (const node of [1, 2, 3, 4, 5, ...(hasWorker ? [6] : [])])
      addresses.push(`${node}=127.0.0.1:${await findFreePort()}`);
    const all = {
      ...env,
      PARLEY_KEY_FILE: keyFile,
      PARLEY_CLUSTER_NODES: addresses.slice(0, 3).join(','),
      PARLEY_CLUSTER_GATEWAYS: addresses.slice(3).join(','),
    };
    for (const node of [1, 2, 3])
      this.brokers.push(
        new ServerUnderTest({
          env: { ...all, PARLEY_NODE_ID: String(node), PARLEY_ROLES: 'broker' },
        }),
      );
    for (const node of [4, 5]) {
      const port = await findFreePort();
      const own = {
        PARLEY_NODE_ID: String(node),
        PARLEY_ROLES: 'gateway',
        PARLEY_POSTGRES_URL: url,
        PARLEY_HTTP_PORT: String(port),
        PARLEY_GATEWAY_URL: `http://127.0.0.1:${port}`,
        PARLEY_REGION: node === 4 ? 'east' : 'west',
      };
      this.gateways.push(new ServerUnderTest({ env: { ...all, ...own } }));
    }
    const own = { PARLEY_NODE_ID: '6', PARLEY_ROLES: 'worker', PARLEY_POSTGRES_URL: url };
    if (hasWorker) this.worker = new ServerUnderTest({ env: { ...all, ...own } });
    const started = [...this.brokers, ...this.gateways, ...(this.worker ? [this.worker] : [])];
    await Promise.all(started.map((node) => node.start({}, START_MS_MAX)));
  }

  async remove(): Promise<void> {
    await Promise.all([...this.gateways.map((node) => node.remove()), this.worker?.remove()]);
    await Promise.all(this.brokers.map((node) => node.remove()));
    await this.#postgres.stop();
    rmSync(this.#root, { recursive: true, force: true });
  }
}
