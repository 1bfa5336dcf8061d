/** The server under load, either started in a separate process with a fresh directory or specified by URL. */
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { getLaunch, getNodeArguments } from '../../tests/harness/checkout.ts';
import { copyFolder, measureDiskBytes } from '../../tests/harness/machine.ts';
import type { Cluster } from '../../tests/harness/cluster-process.ts';
import { LOAD_SETTINGS } from '../../tests/harness/settings.ts';
import { ServerUnderTest } from '../../tests/harness/server-under-test.ts';
import { execParley } from '../../tests/harness/cli.ts';

export interface ServerUnderLoad {
  readonly url: string;
  /** One WebSocket URL per node, using the faster port if available. */
  readonly webSocketUrls: readonly string[];
  /** The HTTP address of each node, used to read its metrics. */
  readonly nodeUrls: readonly string[];
  /** Undefined if the server was started externally, in which case its resource usage is unknown. */
  readonly pid: number | undefined;
  readonly readyMs: number;
  /** Undefined if the server was started externally. */
  readonly dataDir?: string;
  /** Undefined if the server is a single node or was started externally. */
  readonly cluster?: Cluster;
  /** Returns the size on disk, in bytes, of the message state and of the size-limited WAL. */
  bytesOnDisk(): { readonly state: number; readonly wal: number };
  /**
   * Stops the server with this signal and restarts it in the same directory. Returns the time in milliseconds until it
   * prints its ready line.
   */
  restart(signal: 'SIGTERM' | 'SIGKILL'): Promise<number>;
  /** Returns a token for another service with this scope. For an externally started server, returns the token in TOKEN. */
  createServiceToken(scope: string): Promise<string>;
  /** Returns the --json output of an operator command. Requires a server started by the benchmark. */
  runJsonCommand<T>(command: readonly string[]): Promise<T>;
  stop(): Promise<void>;
}

export interface StartedServer extends ServerUnderLoad {
  readonly dataDir: string;
  /** Stops the server but keeps its files until `stop`. */
  shutDown(): Promise<void>;
}

export async function attachServer(url: string): Promise<ServerUnderLoad> {
  return {
    url,
    webSocketUrls: [await fetchWebSocketUrl(url)],
    nodeUrls: [url],
    pid: undefined,
    readyMs: 0,
    bytesOnDisk: () => ({ state: 0, wal: 0 }),
    restart: () => Promise.reject(new TypeError('cannot restart an external server: omit --url')),
    createServiceToken: readEnvToken,
    runJsonCommand: rejectCommand,
    stop: () => Promise.resolve(),
  };
}

export function readEnvToken(): Promise<string> {
  const token = process.env['TOKEN'];
  if (token !== undefined) return Promise.resolve(token);
  return Promise.reject(new TypeError('set TOKEN to a service token of that server'));
}

export function rejectCommand(): Promise<never> {
  return Promise.reject(new TypeError('commands require a single node that the benchmark started'));
}

/**
 * `env` overrides the default settings. Password hashing is set to a low cost, because the benchmark does not measure
 * account operations. `template` is a folder with the data directory and key file to start from.
 */
export async function startServer(
  env: Readonly<Record<string, string>> = {},
  parent: string = tmpdir(),
  template?: string,
): Promise<StartedServer> {
  const server = new ServerUnderTest({ defaults: LOAD_SETTINGS, env, parent, printsLog: true });
  const directory = server.dataDir;
  server.command = [getLaunch().node, ...getNodeArguments('server/main.ts')];
  if (template !== undefined) copyFolder(template, server.root);
  const measureStart = async (): Promise<number> => {
    const began = performance.now();
    await server.start();
    return Math.round(performance.now() - began);
  };
  const readyMs = await measureStart();
  const runJsonCommand = async <T>(command: readonly string[]): Promise<T> => {
    const { stdout } = await execParley([...command, '--json', '--data-dir', directory]);
    return JSON.parse(stdout) as T;
  };
  const { url } = server;
  return {
    url,
    webSocketUrls: [await fetchWebSocketUrl(url)],
    nodeUrls: [url],
    get pid() {
      return server.pid;
    },
    dataDir: directory,
    readyMs,
    bytesOnDisk: () => measureStoreBytes(directory),
    restart: async (signal) => {
      await (signal === 'SIGKILL' ? server.kill() : server.stop());
      return measureStart();
    },
    createServiceToken: async (scope) => {
      const made = ['token', 'create', '--name', 'bench', '--scope', scope];
      return (await runJsonCommand<{ readonly text: string }>(made)).text;
    },
    runJsonCommand,
    shutDown: async () => {
      await server.stop();
    },
    stop: () => server.remove(),
  };
}

/** Returns the size in bytes of a node's message state and of its log. */
export function measureStoreBytes(dataDir: string): {
  readonly state: number;
  readonly wal: number;
} {
  const all = measureDiskBytes(join(dataDir, 'store-0'));
  const wal = measureDiskBytes(join(dataDir, 'store-0', 'wal'));
  return { state: all - wal, wal };
}

async function fetchWebSocketUrl(url: string): Promise<string> {
  const response = await fetch(new URL('/v1/meta', url));
  const meta: unknown = await response.json();
  if (
    typeof meta === 'object' &&
    meta !== null &&
    'webSocketUrl' in meta &&
    typeof meta.webSocketUrl === 'string'
  )
    return meta.webSocketUrl;
  return new URL('/v1/ws', url).href.replace('http', 'ws');
}
