/**
 * A connection to a standalone Redis, a Redis Cluster, or the Redis that a Sentinel points to, depending on the URL. It
 * never reconnects. Instead, the owner opens a new connection after a disconnect, so that failovers, topology changes
 * and restarts are all handled the same way.
 */
import { isIP } from 'node:net';
import {
  createClient,
  createCluster,
  ErrorReply,
  RootNodesUnavailableError,
  TimeoutError,
} from 'redis';
import { REAL_TIMERS } from '../system/real-time.ts';

export interface RedisConnection {
  /** Runs a script whose keys all share one hash tag. Rejects if the deadline passes. */
  eval(script: string, options: { keys: string[]; arguments: string[] }): Promise<unknown>;
  evalSha(sha: string, options: { keys: string[]; arguments: string[] }): Promise<unknown>;
  hmGet(key: string, fields: string[]): Promise<(string | null)[]>;
  /** Returns the same connection with another deadline, or with none for 0. */
  withCommandOptions(options: { timeout: number }): RedisConnection;
  destroy(): void;
}

interface Connectable extends RedisConnection {
  on(event: 'error', listener: (error: unknown) => void): unknown;
  connect(): Promise<unknown>;
}

type Client = ReturnType<typeof buildClient>;

interface FirstHop {
  readonly client: Client;
  /** `standalone`, `cluster` or `sentinel`. Undefined if the server does not report its mode. */
  readonly mode: string | undefined;
}

const CONNECT_MS = 2000;
const ANSWER_MS = 1000;

const COMMON = {
  RESP: 2,
  disableOfflineQueue: true,
  disableClientInfo: true,
  maintNotifications: 'disabled',
  // The timeout also applies to in-flight commands, because a server can hang without closing the connection.
  commandOptions: { timeout: ANSWER_MS, rejectInFlight: true },
} as const;
const SOCKET = { connectTimeout: CONNECT_MS, reconnectStrategy: false } as const;

/**
 * Calls `broken` when the connection is lost. Rejects if it cannot connect. The user, password and database in the URL
 * apply to Redis. The query string can set `sentinelUsername`, `sentinelPassword` and `sentinelMaster`.
 */
export async function openRedis(
  url: string,
  broken: (error: unknown) => void,
  connectMs: number = CONNECT_MS,
): Promise<RedisConnection> {
  const target = new URL(url);
  const { client: first, mode } = await connectFirst(target, connectMs);
  let next: Connectable | undefined;
  try {
    if (mode === 'cluster') next = await connectWithTimeout(buildClusterClient(target), connectMs);
    else if (mode === 'sentinel')
      next = await connectWithTimeout(buildClient(await resolveMaster(first, target)), connectMs);
    else {
      const database = Number(target.pathname.slice(1));
      if (database !== 0) await first.select(database);
      next = first;
    }
    next.on('error', broken);
    return next;
  } finally {
    if (next !== first) first.destroy();
  }
}

/** Connects to the host in the URL without selecting a database, because Sentinel does not have databases. */
async function connectFirst(target: URL, connectMs: number): Promise<FirstHop> {
  const connectAs = async (username: string, password: string): Promise<FirstHop> => {
    const url = Object.assign(new URL(target), { username, password, pathname: '' });
    const client = await connectWithTimeout(buildClient(url), connectMs);
    try {
      return { client, mode: await detectMode(client) };
    } catch (error) {
      client.destroy();
      throw error;
    }
  };
  const option = (name: string): string => encodeURIComponent(getUrlOption(target, name) ?? '');
  if (option('sentinelPassword') !== '')
    return connectAs(option('sentinelUsername'), option('sentinelPassword'));
  try {
    return await connectAs(target.username, target.password);
  } catch (error) {
    if (!(error instanceof ErrorReply) || target.password === '') throw error;
    // A Sentinel that is not password-protected rejects the Redis credentials, so try again without them.
    const anonymous = await connectAs('', '').catch(() => undefined);
    if (anonymous?.mode === 'sentinel') return anonymous;
    anonymous?.client.destroy();
    throw error;
  }
}

/** A user with `-@dangerous` is not allowed to run INFO, and Redis versions before 6 do not support HELLO. */
async function detectMode(client: Client): Promise<string | undefined> {
  const reply = await client
    .info('server')
    .catch((error: unknown) => ignoreDenied(error) ?? client.sendCommand(['HELLO', '2']))
    .catch(ignoreDenied);
  // Valkey names this INFO field `server_mode`.
  return /(?:_mode:|"mode",")(\w+)/.exec(JSON.stringify(reply ?? ''))?.[1];
}

function ignoreDenied(error: unknown): undefined {
  if (error instanceof ErrorReply && /^(NOPERM|ERR unknown command)/.test(error.message))
    return undefined;
  throw error;
}

async function connectWithTimeout<T extends Connectable>(
  connection: T,
  connectMs: number,
): Promise<T> {
  // A cluster client reports why a node failed only in this event.
  let cause: unknown;
  connection.on('error', (error) => (cause ??= error));
  let isLate = false;
  // A server may accept the connection and never respond.
  const late = REAL_TIMERS.after(connectMs, () => {
    isLate = true;
    connection.destroy();
  });
  try {
    // Destroying the client does not abort a TLS handshake, but the library's own timeout does.
    await connection.connect();
    return connection;
  } catch (error) {
    connection.destroy();
    if (error instanceof RootNodesUnavailableError) error.cause = cause;
    throw isLate ? new TimeoutError() : error;
  } finally {
    late.cancel();
  }
}

// oxlint-disable-next-line typescript/explicit-function-return-type
function buildClient(url: URL) {
  return createClient({ ...COMMON, url: url.href, socket: buildSocketOptions(url) });
}

/**
 * Returns a new object each time, because the library writes the host and port into it. The server name is set because
 * some providers route by SNI.
 */
function buildSocketOptions({
  protocol,
  hostname,
}: Pick<URL, 'protocol' | 'hostname'>): typeof SOCKET & { servername?: string } {
  const isName = isIP(hostname) === 0 && !hostname.startsWith('[');
  return { ...SOCKET, ...(protocol === 'rediss:' && isName && { servername: hostname }) };
}

/** Connections to the other cluster nodes use the user, password and TLS setting from this URL. */
// oxlint-disable-next-line typescript/explicit-function-return-type
function buildClusterClient(url: URL) {
  const { protocol, username, password } = url;
  const socket = protocol === 'rediss:' ? ({ ...SOCKET, tls: true } as const) : SOCKET;
  return createCluster({
    RESP: 2,
    // Otherwise the cluster client's default would override the options of the per-node clients.
    commandOptions: COMMON.commandOptions,
    rootNodes: [{ url: url.href, socket: buildSocketOptions(url) }],
    // The library adds these options to a node's socket, and offers no other way to set its server name.
    nodeAddressMap: (address) => {
      const colon = address.lastIndexOf(':');
      const [host, port] = [address.slice(0, colon), Number(address.slice(colon + 1))];
      return { host, port, ...buildSocketOptions({ protocol, hostname: host }) };
    },
    defaults: {
      ...COMMON,
      socket,
      ...(username !== '' && { username: decodeURIComponent(username) }),
      ...(password !== '' && { password: decodeURIComponent(password) }),
    },
  });
}

/** Returns the URL with the address of the master that the Sentinel monitors. */
async function resolveMaster(sentinel: Client, url: URL): Promise<URL> {
  const all: readonly (readonly string[])[] = await sentinel.sendCommand(['SENTINEL', 'MASTERS']);
  const field = (fields: readonly string[], name: string): string =>
    fields[fields.indexOf(name) + 1] ?? '';
  const wanted = getUrlOption(url, 'sentinelMaster');
  const [fields, other] = all.filter((one) => wanted === null || field(one, 'name') === wanted);
  if (fields === undefined || other !== undefined) {
    const names = all.map((one) => field(one, 'name')).join(', ') || 'no master';
    throw new TypeError(`the Sentinel monitors ${names}`);
  }
  const host = field(fields, 'ip');
  const hostname = isIP(host) === 6 ? `[${host}]` : host;
  return Object.assign(new URL(url), { hostname, port: field(fields, 'port') });
}

/** `+` is treated as a literal plus sign, as it is in the URL's password. */
function getUrlOption({ search }: URL, name: string): string | null {
  return new URLSearchParams(search.replaceAll('+', '%2B')).get(name);
}
