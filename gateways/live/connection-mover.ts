/** Asks some of a gateway's clients to reconnect, one at a time, so that a load balancer can spread them over the nodes. */
import type { Clock, Timer, Timers } from '../../core/clock.ts';
import { counter, type MetricSample } from '../../core/monitoring/observe.ts';
import type { ConnectionSet } from './connection-set.ts';

interface ConnectionMoverOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly timers: Timers;
}

export class ConnectionMover {
  readonly #options: ConnectionMoverOptions;
  readonly #connections: ConnectionSet;
  #timer: Timer | undefined;
  /** The fraction of a move that the last round left over. */
  #remainder = 0;
  #movedCount = 0;

  constructor(connections: ConnectionSet, options: ConnectionMoverOptions) {
    this.#connections = connections;
    this.#options = options;
  }

  /** Moves this thread's share of the node's count. Replaces any moves that are still scheduled. */
  move(nodeCount: number, withinMs: number): void {
    this.cancel();
    const { size, nodeSize } = this.#connections;
    const share = this.#remainder + (nodeCount * size) / Math.max(1, nodeSize);
    const count = Math.floor(share);
    this.#remainder = share - count;
    if (count === 0) return;
    let remaining = count;
    this.#timer = this.#options.timers.every(withinMs / count, () => {
      if (--remaining === 0) this.cancel();
      this.#moveOldest();
    });
  }

  cancel(): void {
    this.#timer?.cancel();
  }

  metrics(): readonly MetricSample[] {
    const help =
      'Clients that were asked to reconnect, to spread connections after a node returned';
    return [counter('parley_gateway_rebalanced_connections_total', help, this.#movedCount)];
  }

  /** A client that comes back has the newest connection, so it is asked last. */
  #moveOldest(): void {
    for (const connection of this.#connections) {
      const { protocol } = connection;
      // A reconnect would fail the calls in flight.
      if (!protocol.isIdle || protocol.isMoving) continue;
      protocol.drain(0, this.#options.clock.monotonicMs());
      connection.perform();
      this.#movedCount++;
      return;
    }
  }
}
