/**
 * Tunnels a TLS connection between two nodes through a third node. The caller opens a TLS connection to the relay with
 * TUNNEL_PROTOCOL and names the target in the server name (SNI). The relay opens a TCP connection to the target's node
 * port and copies bytes in both directions. The caller and the target then run their usual handshake end to end, so the
 * target authorizes the caller exactly as it does on a direct connection.
 */
import { connect as connectTcp, type Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { parseHost, parsePort } from '../../platform/config/node-address.ts';

/** The ALPN name of this protocol. */
export const TUNNEL_PROTOCOL = 'parley-tunnel/1';

const TUNNELS_MAX = 1024;
/** A relayed Link is never quiet, so a tunnel that is idle for this long is broken. */
const IDLE_MS_MAX = 5000;

interface TunnelOptions {
  /** The target's node ID. */
  readonly to: number;
  readonly relay: ConnectionOptions;
  readonly target: ConnectionOptions;
}

/** Returns a connecting socket to the target. The socket fails if either hop fails. */
export function connectThroughRelay({ to, relay, target }: TunnelOptions): TLSSocket {
  const outer = connect({ ...relay, ALPNProtocols: [TUNNEL_PROTOCOL], servername: `node-${to}` });
  outer.setNoDelay(true);
  // The stream pair holds the inner handshake until the outer handshake has finished.
  const [near, far] = duplexPair();
  const inner = connect({ ...target, socket: near });
  outer.once('secureConnect', () => far.pipe(outer).pipe(far));
  // The cause is wrapped, so that a problem with the relay's certificate is not attributed to the target.
  outer.on('error', (cause) => inner.destroy(new Error('the relay failed', { cause })));
  outer.once('close', () => far.end().resume());
  far.on('error', () => outer.destroy());
  inner.once('close', () => outer.destroy());
  return inner;
}

/** The relay's side of the tunnels. */
export class TunnelRelay {
  readonly #getAddress: (node: number) => string | undefined;
  #open = 0;

  /** `getAddress` returns undefined for any node that is not a valid target. */
  constructor(getAddress: (node: number) => string | undefined) {
    this.#getAddress = getAddress;
  }

  /** The caller's certificate must already have been verified. */
  accept(caller: TLSSocket): void {
    const [, node] = /^node-(\d{1,5})$/.exec(String(caller.servername)) ?? [];
    const address = node === undefined ? undefined : this.#getAddress(Number(node));
    if (address === undefined || this.#open >= TUNNELS_MAX) return void caller.destroy();
    this.#open++;
    caller.once('close', () => this.#open--);
    const target = connectTcp({ host: parseHost(address), port: parsePort(address) });
    forward(caller, target);
    forward(target, caller);
  }
}

/** `pipe` stops reading while the destination is full, so the relay buffers little and backpressure reaches the sender. */
function forward(from: Socket, to: Socket): void {
  from.setNoDelay(true);
  from.setTimeout(IDLE_MS_MAX, () => from.destroy());
  from.on('error', () => to.destroy());
  from.once('close', () => (to.connecting ? to.destroy() : to.destroySoon()));
  from.pipe(to);
}
