/** How a node authenticates to NATS, and the subjects that it may use. */
import { createHmac } from 'node:crypto';
import type { NatsConnection } from '@nats-io/transport-node';
import type { PemBundle } from '../../../gateways/http/tls-certificate.ts';

/** The name in a NATS server's certificate. It is not a node's name, so the certificate cannot open a Link. */
export const NATS_SERVER_NAME = 'parley-nats';
const CONNECT_MS = 5000;
const PING_MS = 1000;
const PINGS_MISSED_MAX = 3;

export interface NatsAccess {
  readonly urls: readonly string[];
  readonly node: number;
  readonly password: string;
}

/** `urls` is PARLEY_LINKS_NATS_URL, and `secret` is the content of the key file. */
export function createNatsAccess(
  urls: readonly string[],
  node: number,
  secret: Uint8Array,
): NatsAccess {
  return { urls, node, password: deriveNatsPassword(secret, node) };
}

export function deriveNatsPassword(secret: Uint8Array, node: number): string {
  return createHmac('sha256', secret).update(`parley.nats.password.v1.${node}`).digest('hex');
}

export function formatNatsUser(node: number): string {
  return `node-${node}`;
}

/** `inbox` identifies one connection of the receiving node. */
export function formatSubject(to: number | '*', inbox: string, from: number | '*'): string {
  return `parley.${to}.${inbox}.${from}`;
}

/** The connection never reconnects, because its owner must know when messages may have been lost. */
export async function connectNats(
  url: string,
  { node, password }: NatsAccess,
  certificates: PemBundle,
): Promise<NatsConnection> {
  const { connect } = await import('@nats-io/transport-node');
  // The client passes `servername` on to Node, although its types omit the option.
  const tls = { ...certificates, servername: NATS_SERVER_NAME };
  const connection = await connect({
    servers: url,
    user: formatNatsUser(node),
    pass: password,
    tls,
    reconnect: false,
    ignoreClusterUpdates: true,
    timeout: CONNECT_MS,
    pingInterval: PING_MS,
    maxPingOut: PINGS_MISSED_MAX,
  });
  if (connection.info?.tls_verify === true && connection.info.auth_required === true)
    return connection;
  await connection.close();
  throw new Error('the server does not require a client certificate and a password');
}
