/** Opens a thread's TLS connections to other nodes. Gateway threads load this file, so it must not import gRPC. */
import {
  connect,
  createSecureContext,
  type ConnectionOptions,
  type SecureContext,
  type TLSSocket,
} from 'node:tls';
import { ParleyError } from '../../core/errors.ts';
import type { Link } from '../../core/wire/link.ts';
import type { PemBundle } from '../../gateways/http/tls-certificate.ts';
import { parseHost, parsePort } from '../../platform/config/node-address.ts';
import { DIRECT, type Route } from './link-router.ts';
import { checkServerName } from './node-trust.ts';
import { LINK_PROTOCOL } from './tls-link.ts';
import { connectThroughRelay } from './tunnel.ts';

/** After the certificates change, existing Links are reconnected one at a time over this period. */
const RENEW_MS = 60_000;

export class LinkDialer {
  readonly #getAddress: (node: number) => string | undefined;
  /** Shared by all connections, because creating a context costs about as much as a handshake. */
  #secureContext: SecureContext;

  constructor(certificates: PemBundle, getAddress: (node: number) => string | undefined) {
    this.#secureContext = createSecureContext(certificates);
    this.#getAddress = getAddress;
  }

  assertKnown(node: number): void {
    if (this.#getAddress(node) === undefined)
      throw new ParleyError('SHARD_UNAVAILABLE', `node ${node} is not a member of the cluster`);
  }

  /** Returns a connecting socket for `dialTlsLink` or `probeSocket`. */
  connect({ to, via }: Route): TLSSocket {
    const target = { ...this.#getConnectOptions(to), ALPNProtocols: [LINK_PROTOCOL] };
    if (via === DIRECT) return connect(target);
    return connectThroughRelay({ to, target, relay: this.#getConnectOptions(via) });
  }

  /** Switches to the given certificates, and closes the open Links one at a time so that their owners reconnect. */
  renew(certificates: PemBundle, open: readonly Link[]): void {
    this.#secureContext = createSecureContext(certificates);
    const renewed = new ParleyError('SHARD_UNAVAILABLE', 'a certificate was renewed');
    for (const [i, link] of open.entries())
      setTimeout(() => link.close(renewed), (i * RENEW_MS) / open.length).unref();
  }

  #getConnectOptions(node: number): ConnectionOptions {
    const address = this.#getAddress(node) ?? '';
    const host = parseHost(address);
    return {
      secureContext: this.#secureContext,
      host,
      port: parsePort(address),
      checkServerIdentity: (_, { raw }) => checkServerName(raw, [host]),
    };
  }
}
