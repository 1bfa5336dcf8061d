/** Holds the outbound proxy of this process, and opens CONNECT tunnels through it. */
import { request } from 'node:http';
import { connect as connectTcp, isIP, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { getEnvironmentData, setEnvironmentData } from 'node:worker_threads';
import {
  diagnoseNetworkError,
  diagnoseTimeout,
  ProxyError,
  type Diagnosis,
} from '../../core/monitoring/diagnosis.ts';
import {
  isHostName,
  parseDomainRule,
  parseHostRule,
  parseProxyUrl,
  type ProxyAddress,
  type ProxySettings,
} from './proxy-settings.ts';

const DATA_KEY = 'parley.outboundProxy';
const TUNNEL_MS = 10_000;
const KEEP_ALIVE_MS = 60_000;

/** Call this before creating clients. Threads that start later inherit the settings, but child processes do not. */
export function setOutboundProxy(settings: ProxySettings | undefined): void {
  setEnvironmentData(DATA_KEY, settings);
}

export function getOutboundProxy(): ProxySettings | undefined {
  return getEnvironmentData(DATA_KEY) as ProxySettings | undefined;
}

/** Returns undefined if the connection must be direct. */
export function findProxy(host: string, port: number): ProxyAddress | undefined {
  const settings = getOutboundProxy();
  if (settings === undefined) return undefined;
  const isBypassed = settings.bypass.some((rule) => parseHostRule(rule)?.(host, port));
  return isBypassed ? undefined : parseProxyUrl(settings.url);
}

/** Whether the operator has declared that this host name resolves only to public addresses. */
export function isDeclaredPublic(host: string, port: number): boolean {
  // A proxy could truncate a malformed name, or stop at a delimiter, and so drop the declared domain.
  if (!isHostName(host)) return false;
  const domains = getOutboundProxy()?.publicHosts ?? [];
  return domains.some((domain) => parseDomainRule(domain)?.(host, port));
}

/** Resolves with a cleartext connection to the host. Rejects with ProxyError. */
export function openTunnel(
  proxy: ProxyAddress,
  host: string,
  port: number,
  deadlineMs: number = TUNNEL_MS,
): Promise<Socket> {
  const authority = `${isIP(host) === 6 ? `[${host}]` : host}:${port}`;
  const { authorization } = proxy;
  return new Promise((resolve, reject) => {
    const outgoing = request({
      method: 'CONNECT',
      path: authority,
      headers: {
        host: authority,
        connection: 'keep-alive',
        ...(authorization !== '' && { 'proxy-authorization': authorization }),
      },
      createConnection: () => connectToProxy(proxy),
    });
    const fail = ({ cause, fix }: Diagnosis, status?: number): void => {
      clearTimeout(timer);
      outgoing.destroy();
      reject(new ProxyError({ cause: `the outbound proxy failed: ${cause}`, fix }, status));
    };
    const timer = setTimeout(() => fail(diagnoseTimeout(deadlineMs)), deadlineMs);
    outgoing.on('error', (error) => fail(diagnoseConnection(error)));
    outgoing.on('connect', ({ statusCode = 0 }, socket) => {
      // The socket can fail before the caller has added its own listener.
      socket.on('error', () => undefined);
      if (statusCode < 200 || statusCode > 299) {
        socket.destroy();
        return fail(diagnoseStatus(statusCode), statusCode);
      }
      clearTimeout(timer);
      resolve(socket.setNoDelay().setKeepAlive(true, KEEP_ALIVE_MS));
    });
    outgoing.end();
  });
}

function connectToProxy({ host, port, isTls }: ProxyAddress): Socket {
  if (!isTls) return connectTcp({ host, port });
  return connectTls({ host, port, ...(isIP(host) === 0 && { servername: host }) });
}

function diagnoseConnection(error: Error): Diagnosis {
  const known = diagnoseNetworkError(error);
  return {
    cause: known?.cause ?? 'its response is not HTTP',
    fix: `${known?.fix ?? 'use an HTTP proxy'} (PARLEY_OUTBOUND_PROXY_URL)`,
  };
}

/** The proxy's own text is never reported, because it can quote the credentials. */
function diagnoseStatus(status: number): Diagnosis {
  if (isLoginRejected(status))
    return {
      cause: `it requires other credentials (HTTP ${status})`,
      fix: 'check the user and password in PARLEY_OUTBOUND_PROXY_URL; only basic authentication is supported',
    };
  const bypass = 'or add the host to PARLEY_OUTBOUND_PROXY_BYPASS';
  return status < 500
    ? {
        cause: `it denied the connection (HTTP ${status})`,
        fix: `allow CONNECT to this host and port on the proxy, ${bypass}`,
      }
    : {
        cause: `it cannot reach the host (HTTP ${status})`,
        fix: `check the host, the port and the proxy’s log, ${bypass}`,
      };
}

/** Tinyproxy answers a wrong password with 401. */
export function isLoginRejected(status: number | undefined): boolean {
  return status === 401 || status === 407;
}
