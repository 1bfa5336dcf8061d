/** Starts NATS JetStream on loopback, with file streams that are synced before every acknowledgement. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { MeasuredServer } from './fleet.ts';
import { getProcessTree } from '../../tests/harness/machine.ts';
import { NatsClient } from './nats-client.ts';
import type { NatsSetup } from './nats-setups.ts';

export interface NatsServer extends MeasuredServer {
  readonly ports: readonly number[];
  /** Returns the subject of a conversation. Consecutive conversations are stored in different streams. */
  getSubject(conversation: number): string;
  /** Creates a consumer that pushes the conversation's messages to the user. Without receipts, its position is not stored. */
  addConsumer(user: string, conversation: number, hasReceipts: boolean): Promise<void>;
  stop(): Promise<void>;
}

const ATTEMPTS_MAX = 60;
const RETRY_MS = 250;
const RESPONSE_MS = 2000;

/** Earlier versions sync replicated streams twice or not at all, so their results are not comparable. */
export function getNatsVersion(): string {
  const version = runNatsVersion();
  if (/v(1\.|2\.(\d|1[0-4])\.)/.test(version))
    throw new TypeError(`${version} is too old: see bench/README.md to install 2.15 or later`);
  return version;
}

function runNatsVersion(): string {
  try {
    return execFileSync('nats-server', ['--version'], { encoding: 'utf8' }).trim();
  } catch (cause) {
    throw new TypeError('nats-server is not on the PATH: see bench/README.md to install it', {
      cause,
    });
  }
}

export async function startNats(
  nodes: number,
  streams: number,
  setup: NatsSetup,
): Promise<NatsServer> {
  const root = mkdtempSync(join(tmpdir(), 'parley-bench-nats-'));
  const routePorts = await findFreePorts(2 * nodes);
  const ports = routePorts.splice(0, nodes);
  const routes = routePorts.map((port) => `nats://127.0.0.1:${port}`);
  for (const [i, port] of ports.entries()) {
    const config = {
      server_name: `node-${i}`,
      listen: `127.0.0.1:${port}`,
      jetstream: { store_dir: join(root, `node-${i}`), sync_interval: 'always' },
      ...(nodes > 1 && {
        cluster: { name: 'bench', listen: `127.0.0.1:${routePorts[i]}`, routes },
      }),
    };
    writeFileSync(join(root, `${i}.conf`), JSON.stringify(config, undefined, 2));
  }
  // With a common parent, the servers are measured as one process tree.
  const script = 'for file in *.conf; do nats-server --config "$file" & done; wait';
  const parent = spawn('sh', ['-c', script], { cwd: root, stdio: 'ignore' });
  const exited = once(parent, 'exit');
  const stop = async (): Promise<void> => {
    if (parent.pid !== undefined)
      for (const pid of getProcessTree(parent.pid).slice(1)) process.kill(pid, 'SIGKILL');
    await exited;
    rmSync(root, { recursive: true, force: true });
  };
  const [port = 0] = ports;
  const getStream = (conversation: number): string => `chat${conversation % streams}`;
  const getSubject = (conversation: number): string => `${getStream(conversation)}.${conversation}`;
  try {
    for (const name of Array.from({ length: streams }, (_, i) => getStream(i)))
      await callApi(port, `STREAM.CREATE.${name}`, {
        name,
        subjects: [`${name}.>`],
        storage: 'file',
        num_replicas: nodes,
        allow_atomic: setup.usesBatches,
      });
  } catch (error) {
    await stop();
    throw error;
  }
  const addConsumer = (user: string, conversation: number, hasReceipts: boolean): Promise<void> =>
    callApi(port, `CONSUMER.DURABLE.CREATE.${getStream(conversation)}.${user}`, {
      stream_name: getStream(conversation),
      config: {
        durable_name: user,
        filter_subject: getSubject(conversation),
        deliver_subject: user,
        ...(hasReceipts ? { ack_policy: 'all', max_ack_pending: 10_000 } : { ack_policy: 'none' }),
        ...(!(hasReceipts && setup.syncsPositions) && { mem_storage: true, num_replicas: 1 }),
      },
    });
  return { pid: parent.pid, nodeUrls: [], ports, getSubject, addConsumer, stop };
}

/** Retries while the servers start and elect their leaders. */
async function callApi(port: number, method: string, request: object): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const client = new NatsClient({ onRow: () => undefined, closed: () => undefined });
    try {
      await client.connect(port, []);
      return await new Promise((done, fail) => {
        setTimeout(() => client.close(), RESPONSE_MS).unref();
        client.send(`$JS.API.${method}`, Buffer.from(JSON.stringify(request)), (outcome, text) =>
          outcome === 'commit' ? done() : fail(new TypeError(`NATS rejected ${method}: ${text}`)),
        );
      });
    } catch (error) {
      if (attempt === ATTEMPTS_MAX) throw error;
      await sleep(RETRY_MS);
    } finally {
      client.close();
    }
  }
}

async function findFreePorts(count: number): Promise<number[]> {
  const servers = Array.from({ length: count }, () => createServer().listen(0, '127.0.0.1'));
  await Promise.all(servers.map((server) => once(server, 'listening')));
  const ports = servers.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(servers.map((server) => once(server.close(), 'close')));
  return ports;
}
