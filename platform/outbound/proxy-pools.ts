/** Creates undici connection pools that use the outbound proxy. Import it on demand, because undici is large. */
import { createRequire } from 'node:module';
import type * as Undici from 'undici';
import { findProxy, openTunnel } from './proxy.ts';
import { getPort, stripBrackets } from './proxy-settings.ts';

type PoolOptions = Omit<Undici.Pool.Options, 'connect'> & {
  readonly connect: Undici.buildConnector.BuildOptions;
};

const NODE_DISPATCHER = Symbol.for('undici.globalDispatcher.1');
const { Agent, buildConnector, Dispatcher1Wrapper, Pool } = loadUndici();

/** On Node 22, loading undici replaces the dispatcher of Node's `fetch`, which would undo NODE_USE_ENV_PROXY. */
function loadUndici(): typeof Undici {
  const original: unknown = Reflect.get(globalThis, NODE_DISPATCHER);
  const require = createRequire(import.meta.url);
  const undici = require('undici') as typeof Undici;
  if (original !== undefined) Reflect.set(globalThis, NODE_DISPATCHER, original);
  return undici;
}

export function createPool(origin: string, options: PoolOptions): Undici.Pool {
  const url = new URL(origin);
  if (findProxy(stripBrackets(url.hostname), getPort(url)) === undefined)
    return new Pool(origin, options);
  const { connect, allowH2 = true } = options;
  return new Pool(origin, { ...options, connect: createConnector({ ...connect, allowH2 }) });
}

/** The wrapper is for Node's `fetch`, which is built on an older undici. */
export function createFetchDispatcher(): Undici.Dispatcher {
  return new Dispatcher1Wrapper(new Agent({ connect: createConnector({ allowH2: false }) }));
}

function createConnector(
  options: Undici.buildConnector.BuildOptions,
): Undici.buildConnector.connector {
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
