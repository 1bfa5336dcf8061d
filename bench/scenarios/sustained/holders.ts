/** Starts the processes that hold the users' sockets when the node does not: edges, or the benchmark's relays. */
import { fork, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { getNodeArguments, withLaunch } from '../../../tests/harness/checkout.ts';
import { fetchUwsNode } from '../../../tests/harness/uws-library.ts';
import { waitForReadyUrl } from '../../../tests/harness/ready-line.ts';
import { LOAD_SETTINGS } from '../../../tests/harness/settings.ts';
import type { ServerUnderLoad } from '../../load/server-process.ts';
import type { Children } from './children.ts';
import { FOLDER_VARIABLE } from './relay/link.ts';
import type { Endpoint } from './session.ts';

const RELAY = fileURLToPath(new URL('./relay/relay.ts', import.meta.url));
const STAND_IN = fileURLToPath(new URL('./relay/stand-in.ts', import.meta.url));
/** Linux gives clients the ports from 32768, so none of them takes the port of a node that is restarting. */
const [PORT_MIN, PORT_MAX] = [20_000, 32_000];

let nextPort = PORT_MIN + Math.floor(Math.random() * (PORT_MAX - PORT_MIN));

type Settings = Readonly<Record<string, string>>;

export interface HolderOptions {
  readonly count: number;
  readonly children: Children;
  /** Empty without TLS. */
  readonly tls: Settings;
}

/** `flags` are for the edges' Node. */
export async function startEdges(
  server: ServerUnderLoad,
  { count, children, tls }: HolderOptions,
  flags: readonly string[],
): Promise<Endpoint[]> {
  const { grpc } = await server.runJsonCommand<{ grpc: string }>(['status']);
  const env = {
    PARLEY_EDGE_UPSTREAMS: `grpc://${grpc}`,
    PARLEY_EDGE_TOKEN: await server.createServiceToken('edge'),
    ...tls,
  };
  const endpoints: Endpoint[] = [];
  while (endpoints.length < count) {
    const httpUrl = await withLaunch({ flags }, () =>
      waitForReadyUrl(children.add(spawnEdge(env))),
    );
    endpoints.push({
      httpUrl,
      webSocketUrl: new URL('/v1/ws', httpUrl.replace('http', 'ws')).href,
    });
  }
  return endpoints;
}

function spawnEdge(env: object): ChildProcess {
  return spawn(process.execPath, [...getNodeArguments('tools/parley.ts'), 'start'], {
    env: { ...process.env, ...LOAD_SETTINGS, PARLEY_ROLES: 'edge', ...env },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
}

/** Returns the relays' WebSocket URLs, and the settings with which a node uses them. They listen once it has started. */
export async function startRelays(
  folder: string,
  { count, children, tls }: HolderOptions,
): Promise<{ readonly urls: readonly string[]; readonly settings: Settings }> {
  const standIn = join(folder, 'uWebSockets.js');
  mkdirSync(standIn);
  writeFileSync(
    join(standIn, 'index.js'),
    `module.exports = require(${JSON.stringify(STAND_IN)});`,
  );
  const execPath = fetchUwsNode();
  const files = [tls['PARLEY_TLS_CERT_FILE'], tls['PARLEY_TLS_KEY_FILE']].flatMap((f) => f ?? []);
  const urls: string[] = [];
  for (const [i, port] of (await findFreePorts(count)).entries()) {
    const args = [join(folder, `${i}.sock`), String(port), ...files];
    const child = children.add(fork(RELAY, args, { execPath, execArgv: [] }));
    await Promise.race([once(child, 'message'), children.failure]);
    urls.push(`${files.length > 0 ? 'wss' : 'ws'}://127.0.0.1:${port}/v1/ws`);
  }
  return { urls, settings: { NODE_PATH: folder, [FOLDER_VARIABLE]: folder } };
}

/** Successive calls return different ports. */
export async function findFreePorts(count: number): Promise<number[]> {
  const ports: number[] = [];
  while (ports.length < count) {
    if (nextPort >= PORT_MAX) nextPort = PORT_MIN;
    const port = nextPort++;
    const probe = createServer().listen(port, '127.0.0.1');
    try {
      await once(probe, 'listening');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'EADDRINUSE') continue;
      throw error;
    }
    await once(probe.close(), 'close');
    ports.push(port);
  }
  return ports;
}
