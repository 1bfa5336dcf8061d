/** Tracks the sockets of a port that no user depends on, so that a node near its open-file limit does not reject users for them. */
import type { EventEmitter } from 'node:events';
import type { Clock } from '../../core/clock.ts';

interface Use {
  requests: number;
  idleSinceMs: number;
  readonly close: () => void;
}

/** A client that is sending a series of requests would have its next request reset. */
const IDLE_MS_MIN = 1000;

export class SocketUsage {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** The HTTP/1.1 sockets and HTTP/2 sessions that have sent a request. */
  readonly #uses = new Map<EventEmitter, Use>();
  #openCount = 0;
  #webSocketCount = 0;
  readonly #onClose = (): void => {
    this.#openCount--;
  };
  readonly #onWebSocketClose = (): void => {
    this.#webSocketCount--;
  };

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** The number of sockets that have not sent their first request. */
  get pendingCount(): number {
    return Math.max(0, this.#openCount - this.#webSocketCount - this.#uses.size);
  }

  recordAccept(socket: EventEmitter): void {
    this.#openCount++;
    socket.on('close', this.#onClose);
  }

  recordUpgrade(socket: EventEmitter): void {
    this.#uses.delete(socket);
    this.#webSocketCount++;
    socket.on('close', this.#onWebSocketClose);
  }

  /** The request lasts until `response` closes. `close` closes the connection. */
  recordRequest(connection: EventEmitter, response: EventEmitter, close: () => void): void {
    const known = this.#uses.get(connection);
    const use = known ?? { requests: 0, idleSinceMs: 0, close };
    if (known === undefined) {
      this.#uses.set(connection, use);
      connection.on('close', () => this.#uses.delete(connection));
    }
    use.requests++;
    response.on('close', () => {
      use.requests--;
      use.idleSinceMs = this.#clock.monotonicMs();
    });
  }

  /** Closes the connections that are waiting for another request. */
  closeIdle(): void {
    const untilMs = this.#clock.monotonicMs() - IDLE_MS_MIN;
    for (const use of this.#uses.values())
      if (use.requests === 0 && use.idleSinceMs <= untilMs) use.close();
  }
}
