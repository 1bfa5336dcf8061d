/** A TCP proxy whose connections share one slow link with a deep queue in each direction, like a mobile network. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';

const PACKET_BYTES = 1400;
/** How much of one connection's data can wait in the queue. */
const WINDOW_BYTES = 100_000;

export class SlowNetwork {
  url = '';
  bytesPerMs: number = Infinity;
  roundTripMs = 0;
  /** The bytes that have crossed the link from clients. */
  sentBytes = 0;
  /** Closes every connection each time that clients have sent this much. */
  disconnectEveryBytes: number = Infinity;
  disconnects = 0;
  readonly #sockets = new Set<Socket>();
  readonly #vanished = new WeakSet<Socket>();
  #server: Server | undefined;

  async start(target: string): Promise<this> {
    const [up, down] = [{ freeMs: 0 }, { freeMs: 0 }];
    this.#server = createServer({ noDelay: true }, (client) => {
      const server = connect(Number(new URL(target).port), '127.0.0.1').setNoDelay();
      this.#relay(client, server, up, (bytes) => this.#countSent(bytes));
      this.#relay(server, client, down);
    });
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    this.url = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return this;
  }

  /** Silences the open connections without closing them. New connections work. */
  vanish(): void {
    for (const socket of this.#sockets) this.#vanished.add(socket);
  }

  stop(): void {
    for (const socket of this.#sockets) socket.destroy();
    this.#server?.close();
  }

  #countSent(bytes: number): void {
    this.sentBytes += bytes;
    if (this.sentBytes < (this.disconnects + 1) * this.disconnectEveryBytes) return;
    this.disconnects++;
    for (const socket of this.#sockets) socket.destroy();
  }

  #relay(
    from: Socket,
    to: Socket,
    link: { freeMs: number },
    count?: (bytes: number) => void,
  ): void {
    const queue: Buffer[] = [];
    let unsent = Buffer.alloc(0);
    const transmit = (): void => {
      if (this.#vanished.has(from) || to.destroyed) return;
      if (from.destroyed && unsent.length + queue.length === 0) to.end();
      while (unsent.length > 0 && queue.length * PACKET_BYTES < WINDOW_BYTES) {
        const packet = unsent.subarray(0, PACKET_BYTES);
        unsent = unsent.subarray(PACKET_BYTES);
        queue.push(packet);
        const nowMs = performance.now();
        link.freeMs = Math.max(link.freeMs, nowMs) + packet.length / this.bytesPerMs;
        setTimeout(deliver, link.freeMs - nowMs + this.roundTripMs / 2);
      }
    };
    const deliver = (): void => {
      const packet = queue.shift() ?? '';
      to.write(packet);
      count?.(packet.length);
      transmit();
    };
    this.#sockets.add(from);
    from.on('error', () => undefined).on('close', transmit);
    from.on('data', (chunk: Buffer) => {
      unsent = Buffer.concat([unsent, chunk]);
      transmit();
    });
  }
}
