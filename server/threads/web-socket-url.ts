/** The URLs advertised to clients, based on the host name that they used to reach this server. */
import { formatAddress } from '../../gateways/http/listen.ts';
import { WEBSOCKET_PATH } from '../../gateways/http/websocket-endpoint.ts';
import type { Config } from '../../platform/config/config-table.ts';

/** A `wsPort` of 0 means that WebSockets use the HTTP port. */
export type HttpAddress = Pick<
  Config,
  'host' | 'httpPort' | 'wsPort' | 'tlsCertFile' | 'publicUrl' | 'webSocketUrl'
>;

/**
 * Returns the configured URL if there is one. Otherwise, builds a URL for the fast port using the host name from the
 * request's Host header.
 */
export function getWebSocketUrl(host: string, address: HttpAddress): string {
  const { publicUrl, webSocketUrl, wsPort } = address;
  if (webSocketUrl !== '') return webSocketUrl;
  if (publicUrl !== '')
    return `${publicUrl.replace(/^http/, 'ws').replace(/\/$/, '')}${WEBSOCKET_PATH}`;
  const { host: origin, hostname, protocol } = new URL(getHttpUrl(host, address));
  const scheme = protocol.replace('http', 'ws');
  return `${scheme}//${wsPort === 0 ? origin : `${hostname}:${wsPort}`}${WEBSOCKET_PATH}`;
}

/** Returns the configured URL if there is one. Otherwise, builds a URL from the host name that the client used. */
export function getHttpUrl(host: string, address: Omit<HttpAddress, 'wsPort'>): string {
  if (address.publicUrl !== '') return address.publicUrl;
  const scheme = address.tlsCertFile === '' ? 'http' : 'https';
  // A Host header can contain arbitrary text.
  if (URL.canParse(`${scheme}://${host}`)) return new URL(`${scheme}://${host}`).origin;
  return `${scheme}://${formatAddress(address.host, address.httpPort)}`;
}

/** Returns the host name at which a listener can be reached from this machine. */
export function toReachableHost(host: string): string {
  return host === '0.0.0.0' || host === '::' ? 'localhost' : host;
}

/** A node's addresses. A node that does not serve users has only `url`, which serves its health endpoints. */
export interface Addresses {
  readonly url: string;
  readonly webSocketUrl: string;
  readonly grpc: string;
}

export function getAddresses(
  config: HttpAddress & { readonly grpcHost: string },
  ports: Pick<HttpAddress, 'httpPort' | 'wsPort'>,
  grpcPort: number,
): Addresses {
  const host = toReachableHost(config.host);
  const address = { ...config, ...ports, host, publicUrl: '', webSocketUrl: '' };
  return {
    url: getHttpUrl('', address),
    webSocketUrl: getWebSocketUrl('', address),
    grpc: formatAddress(toReachableHost(config.grpcHost), grpcPort),
  };
}
