/** Three nodes that simulate three machines, each with its own network, disk and power supply. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { LOAD_SETTINGS } from '../../bench/server-process.ts';
import { EmbeddedPostgres, formatPostgresUrl } from '../../server/postgres/embedded-postgres.ts';
import { REAL_RANDOM } from '../../services/system/real-time.ts';
import { openKeyFile } from '../../storage-engine/key-file.ts';
import { buildInterposer, type Interposer } from '../system/power-cut.ts';
import { ServerUnderTest } from '../system/server-under-test.ts';
import { getAddress, MachineNetwork } from './machine-network.ts';

const NUMBERS = [1, 2, 3];
const HTTP_PORT = 8080;
const NODE_PORT = 8082;
/** Long enough for three nodes to start at once on a busy machine. */
const START_MS_MAX = 180_000;

export class Machine {
  readonly id: number;
  readonly url: string;
  readonly server: ServerUnderTest;
  readonly power: Interposer;

  constructor(id: number, server: ServerUnderTest) {
    this.id = id;
    this.url = `http://${getAddress(id)}:${HTTP_PORT}`;
    this.server = server;
    this.power = buildInterposer(server.dataDir, server.root);
  }

  start(): Promise<void> {
    return this.server.start(this.power.env, START_MS_MAX);
  }
}

export class Machines {
  readonly #root: string = mkdtempSync(join(tmpdir(), 'parley-machines-'));
  readonly #postgres = new EmbeddedPostgres({ dataDir: join(this.#root, 'accounts') });
  readonly network: MachineNetwork = new MachineNetwork();
  readonly nodes: Machine[] = [];
  #turn = 0;

  /** Returns the nodes' URLs in round-robin order, like a load balancer without health checks. */
  get url(): string {
    return this.nodes[this.#turn++ % this.nodes.length]?.url ?? '';
  }

  /** The accounts database is accessed through a socket in its directory, so it is reachable from every network. */
  async start(env: Readonly<Record<string, string>>): Promise<void> {
    await this.network.start(NUMBERS);
    mkdirSync(join(this.#root, 'accounts'));
    const keyFile = join(this.#root, 'key');
    openKeyFile(keyFile, { isDataDirectoryNew: true, random: REAL_RANDOM });
    const all = {
      ...LOAD_SETTINGS,
      PARLEY_LOG_LEVEL: 'info',
      PARLEY_HOST: '0.0.0.0',
      PARLEY_HTTP_PORT: String(HTTP_PORT),
      PARLEY_KEY_FILE: keyFile,
      PARLEY_POSTGRES_URL: formatPostgresUrl(await this.#postgres.start()),
      PARLEY_CLUSTER_NODES: NUMBERS.map((id) => `${id}=${getAddress(id)}:${NODE_PORT}`).join(','),
      ...env,
    };
    for (const id of NUMBERS) {
      const own = { ...all, PARLEY_NODE_ID: String(id) };
      const server = new ServerUnderTest({ env: own, within: this.network.getCommandPrefix(id) });
      this.nodes.push(new Machine(id, server));
    }
    await Promise.all(this.nodes.map((node) => node.start()));
  }

  async remove(): Promise<void> {
    await Promise.all(this.nodes.map(({ server }) => server.kill()));
    await Promise.all(this.nodes.map(({ server }) => server.remove()));
    await this.#postgres.stop();
    this.network.stop();
    rmSync(this.#root, { recursive: true, force: true });
  }
}
