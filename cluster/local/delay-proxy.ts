/** A TCP proxy that simulates the distance between two regions. It adds latency, but neither loss nor jitter. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { LOOPBACK } from './node-ports.ts';

/** The proxy stops reading from a connection while this much of its data is in transit. */
const WINDOW_BYTES = 4 * 1024 * 1024;
const SOCKET_OPTIONS = { allowHalfOpen: true, noDelay: true };

export class DelayProxy {
  readonly #server = createServer(SOCKET_OPTIONS);
  readonly #sockets = new Set<Socket>();
  readonly #oneWayMs: number;

  private constructor(roundTripMs: number) {
    this.#oneWayMs = Math.ceil(roundTripMs / 2);
  }

  /** Listens on a free loopback port, and forwards to the loopback port `target`. */
  static async start(target: number, roundTripMs: number): Promise<DelayProxy> {
    const proxy = new DelayProxy(roundTripMs);
    proxy.#server.on('connection', (client) => {
      const server = connect({ host: LOOPBACK, port: target, ...SOCKET_OPTIONS });
      proxy.#forward(client, server);
      proxy.#forward(server, client);
    });
    await once(proxy.#server.listen(0, LOOPBACK), 'listening');
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  stop(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #forward(from: Socket, to: Socket): void {
    let bytesInTransit = 0;
    // Timers with the same duration fire in order, which preserves the order of the data.
    const delay = (deliver: () => void): void => void setTimeout(deliver, this.#oneWayMs);
    this.#sockets.add(from);
    from.on('error', () => undefined);
    from.on('data', (chunk: Buffer) => {
      bytesInTransit += chunk.length;
      if (bytesInTransit > WINDOW_BYTES) from.pause();
      delay(() =>
        to.write(chunk, () => {
          bytesInTransit -= chunk.length;
          if (bytesInTransit <= WINDOW_BYTES) from.resume();
        }),
      );
    });
    from.once('end', () => delay(() => to.end()));
    from.once('close', () => {
      this.#sockets.delete(from);
      delay(() => to.destroySoon());
    });
  }
}
