/** Connects libraries that are built on node:http, such as the S3 client, to the outbound proxy. */
import { Agent as HttpAgent, type ClientRequestArgs } from 'node:http';
import { Agent as HttpsAgent, type AgentOptions } from 'node:https';
import type { Duplex } from 'node:stream';
import { findProxy, getOutboundProxy, openTunnel } from './proxy.ts';
import { stripBrackets } from './proxy-settings.ts';

interface Agents {
  readonly httpAgent: HttpAgent;
  readonly httpsAgent: HttpsAgent;
}

type ConnectCallback = (error: unknown, stream?: Duplex) => void;

/** The default of the S3 client. */
const SOCKETS_MAX = 50;

/** Returns undefined without a proxy, so that the library keeps its own agents. */
export function createProxyAgents(tls: AgentOptions = {}): Agents | undefined {
  return getOutboundProxy() === undefined ? undefined : createAgents(tls);
}

/** The agents use the proxy if there is one. */
export function createAgents(tls: AgentOptions = {}): Agents {
  const options = { keepAlive: true, maxSockets: SOCKETS_MAX };
  return {
    httpAgent: addTunnels(new HttpAgent(options)),
    httpsAgent: addTunnels(new HttpsAgent({ ...options, ...tls })),
  };
}

function addTunnels<T extends HttpAgent>(agent: T): T {
  const connect = agent.createConnection.bind(agent) as (to: object) => Duplex;
  return Object.assign(agent, {
    createConnection: (to: ClientRequestArgs, done: ConnectCallback): Duplex | undefined => {
      const [host, port] = [stripBrackets(to.host ?? ''), Number(to.port)];
      const proxy = findProxy(host, port);
      if (proxy === undefined) return connect(to);
      openTunnel(proxy, host, port)
        .then((socket) => (agent instanceof HttpsAgent ? connect({ ...to, socket }) : socket))
        .then((stream) => done(null, stream), done);
      return undefined;
    },
  });
}
