/** A TCP proxy to a local port that can simulate a network failure between two nodes. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

/** `silent` discards all data without closing anything, and `reset` closes every connection. */
export type CutKind = 'silent' | 'reset';

export class CuttableProxy {
  readonly #port: number;
  readonly #server = createServer((caller) => this.#accept(caller));
  readonly #sockets = new Set<Socket>();
  #cut: CutKind | undefined;
  /** The number of connections so far. */
  accepted = 0;

  /** `port` is the destination. */
  constructor(port: number) {
    this.#port = port;
  }

  /** Resolves with the proxy's address. */
  async start(): Promise<string> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  cut(kind: CutKind): void {
    this.#cut = kind;
    for (const socket of this.#sockets)
      if (kind === 'reset') socket.destroy();
      else socket.unpipe().resume();
  }

  /** Only new connections work again. */
  restore(): void {
    this.#cut = undefined;
  }

  stop(): void {
    this.cut('reset');
    this.#server.close();
  }

  #accept(caller: Socket): void {
    this.accepted++;
    this.#track(caller);
    if (this.#cut === 'reset') return void caller.resetAndDestroy();
    if (this.#cut === 'silent') return void caller.resume();
    const target = this.#track(connect(this.#port, '127.0.0.1'));
    for (const [from, to] of [[caller, target] as const, [target, caller] as const])
      from.once('close', () => this.#cut ?? to.destroySoon()).pipe(to);
  }

  #track(socket: Socket): Socket {
    this.#sockets.add(socket);
    socket.setNoDelay(true).on('error', () => undefined);
    return socket.once('close', () => this.#sockets.delete(socket));
  }
}
