/** Creates undici connection pools that use the outbound proxy. Import it on demand, because undici is large. */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { Agent, buildConnector, EnvHttpProxyAgent, Pool, type Dispatcher } from 'undici';
import { findProxy, getOutboundProxy, openTunnel } from './proxy.ts';
import { openConnection, type AddressRules } from './public-address.ts';
import { getPort, stripBrackets } from './proxy-settings.ts';

type PoolOptions = Omit<Pool.Options, 'connect'> & {
  readonly connect: buildConnector.BuildOptions;
};

type GuardedPoolOptions = PoolOptions & {
  readonly connect: { readonly timeout: number; readonly keepAliveInitialDelay: number };
};

export function createPool(origin: string, options: PoolOptions): Pool {
  const url = new URL(origin);
  if (findProxy(stripBrackets(url.hostname), getPort(url)) === undefined)
    return new Pool(origin, options);
  const { connect, allowH2 = true } = options;
  return new Pool(origin, { ...options, connect: createConnector({ ...connect, allowH2 }) });
}

/** Creates an HTTP/1.1 pool for a user-supplied origin. Every new connection is checked against the rules. */
export function createGuardedPool(
  origin: string,
  options: GuardedPoolOptions,
  rules: AddressRules,
): Pool {
  const url = new URL(origin);
  const isTls = url.protocol === 'https:';
  const { timeout, keepAliveInitialDelay } = options.connect;
  const open = async (): Promise<Socket> => {
    const socket = (await openConnection(
      stripBrackets(url.hostname),
      getPort(url),
      isTls,
      rules,
    )) as Socket;
    try {
      if (isTls || socket.connecting)
        await once(socket, isTls ? 'secureConnect' : 'connect', {
          signal: AbortSignal.timeout(timeout),
        });
      return socket.setNoDelay().setKeepAlive(true, keepAliveInitialDelay);
    } catch (thrown) {
      socket.destroy();
      throw thrown;
    }
  };
  return new Pool(origin, {
    ...options,
    connect: (_, done) =>
      void open().then(
        (socket) => done(null, socket),
        (error: Error) => done(error, null),
      ),
  });
}

/** Returns undefined unless Node's `fetch` would follow HTTPS_PROXY and Parley has no proxy of its own. */
export function createEnvProxyPool(options: PoolOptions): Dispatcher | undefined {
  const { NODE_USE_ENV_PROXY: setting, NODE_OPTIONS: flags = '' } = process.env;
  const isOn =
    setting === '1' || [...process.execArgv, ...flags.split(' ')].includes('--use-env-proxy');
  return isOn && getOutboundProxy() === undefined ? new EnvHttpProxyAgent(options) : undefined;
}

export function createFetchDispatcher(): Dispatcher {
  return new Agent({ allowH2: false, connect: createConnector({ allowH2: false }) });
}

function createConnector(options: buildConnector.BuildOptions): buildConnector.connector {
  const connect = buildConnector(options);
  return (to, done) => {
    const [host, port] = [stripBrackets(to.hostname), getPort(to)];
    const proxy = findProxy(host, port);
    if (proxy === undefined) return connect(to, done);
    openTunnel(proxy, host, port)
      .then((httpSocket) =>
        to.protocol === 'https:' ? connect({ ...to, httpSocket }, done) : done(null, httpSocket),
      )
      .catch((error: Error) => done(error, null));
  };
}
