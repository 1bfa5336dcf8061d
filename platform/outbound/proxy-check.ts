/** Checks the outbound proxy for `parley doctor`, without sending a request to any destination. */
import {
  diagnoseNetworkError,
  ProxyError,
  type Diagnosis,
} from '../../core/monitoring/diagnosis.ts';
import { toParleyError } from '../../core/errors.ts';
import { findProxy, isLoginRejected, openTunnel } from './proxy.ts';
import { getPort, parseProxyUrl, stripBrackets } from './proxy-settings.ts';
import { openConnection, REAL_NETWORK } from './public-address.ts';

export interface ProxyDestination {
  readonly url: string;
  /** False if the client checks the host's addresses, and so gives the proxy an address instead of the name. */
  readonly allowsPrivate: boolean;
}

/** Requests a tunnel to the proxy itself. A proxy may deny that tunnel, which still shows that it is running. */
export async function checkProxy(url: string): Promise<Diagnosis | undefined> {
  const proxy = parseProxyUrl(url);
  if (proxy === undefined) return undefined;
  try {
    (await openTunnel(proxy, proxy.host, proxy.port)).destroy();
    return undefined;
  } catch (error) {
    if (!(error instanceof ProxyError)) throw error;
    const { status, diagnosis } = error;
    return status === undefined || isLoginRejected(status) ? diagnosis : undefined;
  }
}

/** Returns undefined if the tunnel opens, or if the host bypasses the proxy. */
export async function checkTunnel(to: ProxyDestination): Promise<Diagnosis | undefined> {
  const url = new URL(to.url);
  const [host, port] = [stripBrackets(url.hostname), getPort(url)];
  if (findProxy(host, port) === undefined) return undefined;
  const rules = { ...REAL_NETWORK, allowsPrivate: to.allowsPrivate };
  try {
    (await openConnection(host, port, false, rules)).destroy();
    return undefined;
  } catch (error) {
    const { cause, fix } = diagnoseNetworkError(error) ?? {
      cause: toParleyError(error).message,
      fix: 'correct the URL',
    };
    const byName = `; if only the proxy can resolve ${host}, or it allows only names, add the name to PARLEY_OUTBOUND_PROXY_PUBLIC_HOSTS`;
    return { cause, fix: to.allowsPrivate ? fix : fix + byName };
  }
}
