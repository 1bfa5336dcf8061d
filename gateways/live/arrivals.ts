/**
 * Determines which of a device's connections is the newest when the device is connected to several gateways. `Routes`
 * tracks the connections on this gateway. The leader of the user's shard assigns positions to connections in the order
 * in which it learns about them, and then notifies the user's other gateways. A connection is closed if another
 * connection from the same device has a later position.
 *
 * A position does not take effect until the connection's gateway has received it, so the gateway requests it again if
 * the response is lost. If the leader fails to deliver a notification, the feed is resumed or resynced. Every gateway then
 * announces its positions again, and a gateway that sees an older position replies with its own. Eventually only the
 * newest connection remains.
 *
 * Limitation in a cluster: if two connections arrive within `ANSWER_MS` of each other, and the second arrives before the first has been
 * assigned a position, either one may be treated as newer. If a response is delayed in transit, the connection appears
 * to be older by the length of that delay.
 */
import type { Timers } from '../../core/clock.ts';
import { ParleyError } from '../../core/errors.ts';
import { getSlot } from '../../core/ids.ts';
import { ARRIVALS_PER_MS, type Arrival } from '../../core/wire/link-payload.ts';
import type { Plain } from '../../proto/codec.ts';
import type { ArrivalsAnswer } from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { Connection } from './connection.ts';
import { getQuery } from '../../api/codecs/methods.ts';
import type { Stores } from '../../api/store-client/stores.ts';

interface ArrivalsOptions {
  readonly stores: Pick<Stores, 'query' | 'shardCount'>;
  readonly timers: Timers;
  readonly nowMs: () => number;
  /** True if all gateways are threads of one process, whose clock orders their connections exactly. */
  readonly isStandalone?: boolean;
  /** Schedules the next requests. In a reconnect storm, they wait to share the quorum rounds of resumes. */
  readonly schedule: (flush: () => void) => void;
}

const { number, input, output } = getQuery('Link.Arrivals');

/** The maximum number of connections to include in a single request to a shard. */
const BATCH_MAX = 500;
const AGAIN_MS = 1000;
/**
 * If the response arrives within this time, the leader's timestamp is the best estimate of the arrival time. Any
 * additional delay is assumed to be time spent waiting for a leader.
 */
const ANSWER_MS = 100;
const NO_USER = new Uint8Array(16);

export class Arrivals {
  readonly #options: ArrivalsOptions;
  /** Connections that must request or announce their position in the next flush. */
  #waiting = new Set<Connection>();
  /** Connections whose first position request is in flight. */
  readonly #inFlight = new WeakSet<Connection>();
  /**
   * Connections that do not have a position yet, and whose device also has another connection. Some of these will close
   * before they are assigned a position.
   */
  readonly #contested = new WeakSet<Connection>();
  #isArmed = false;

  constructor(options: ArrivalsOptions) {
    this.#options = options;
  }

  /** Called when the connection has been authenticated for a device. */
  onAdmitted(connection: Connection): void {
    this.#waiting.add(connection);
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#options.schedule(() => this.#flush());
  }

  /** Called after a feed was interrupted, when notifications from the shard's leader may have been lost. */
  onResync(shard: number, connections: Iterable<Connection>): void {
    for (const connection of connections)
      if (connection.protocol.caller !== undefined && this.#getShard(connection) === shard)
        this.onAdmitted(connection);
  }

  /**
   * Handles a report that the device has a connection at the given position. The report may refer to this same
   * connection. Returns true if this connection is older and must be closed.
   */
  isOlder(connection: Connection, { index, count }: Arrival): boolean {
    const own = connection.arrival;
    if (own === undefined) {
      this.#contested.add(connection);
      return false;
    }
    const difference = own.index - index || own.count - count;
    if (difference > 0) this.onAdmitted(connection);
    return difference < 0;
  }

  #getShard({ protocol }: Connection): number {
    return getSlot(protocol.caller?.user ?? NO_USER) % this.#options.stores.shardCount;
  }

  #flush(): void {
    this.#isArmed = false;
    const byShard = new Map<number, Connection[]>();
    for (const connection of this.#waiting) {
      // Skip a connection whose first position request is still pending. A second request would place it after
      // connections that arrived in the meantime.
      if (connection.isOver || this.#inFlight.has(connection)) continue;
      const shard = this.#getShard(connection);
      const known = byShard.get(shard);
      if (known === undefined) byShard.set(shard, [connection]);
      else known.push(connection);
    }
    this.#waiting.clear();
    for (const connections of byShard.values())
      for (let at = 0; at < connections.length; at += BATCH_MAX)
        this.#requestPositions(connections.slice(at, at + BATCH_MAX));
  }

  #requestPositions(batch: readonly Connection[]): void {
    const connections = batch.map((connection) => {
      const { protocol, arrival } = connection;
      if (arrival === undefined) this.#inFlight.add(connection);
      const { user = NO_USER, device = NO_USER } = protocol.caller ?? {};
      return { user, device, ...arrival };
    });
    const sentMs = this.#options.nowMs();
    const key = connections[0]?.user ?? NO_USER;
    const question = { number, key, user: NO_USER, device: NO_USER };
    this.#options.stores.query(question, input.encode({ connections }), (outcome) => {
      if (outcome instanceof ParleyError) this.#onError(batch, outcome);
      else this.#onResponse(batch, outcome.bytes, sentMs);
    });
  }

  #onResponse(batch: readonly Connection[], bytes: Uint8Array, sentMs: number): void {
    const { places } = output.decodeResponse(bytes) as unknown as Plain<ArrivalsAnswer>;
    for (const [i, connection] of batch.entries()) {
      const { index = 0, count = 0, shared = false } = places[i] ?? {};
      if (!this.#inFlight.delete(connection)) continue;
      const waitedMs = Math.floor(
        Math.max(sentMs, this.#options.nowMs() - ANSWER_MS) - connection.admittedMs,
      );
      const cameAt =
        this.#options.isStandalone === true
          ? Math.floor(connection.admittedMs * ARRIVALS_PER_MS)
          : count - waitedMs * ARRIVALS_PER_MS;
      connection.arrival = { index, count: Math.max(1, cameAt) };
      if (this.#contested.delete(connection) || shared) this.onAdmitted(connection);
    }
  }

  #onError(batch: readonly Connection[], { reason }: ParleyError): void {
    for (const connection of batch) {
      this.#inFlight.delete(connection);
      this.#contested.delete(connection);
    }
    // This gateway has stopped.
    if (reason === 'DRAINING') return;
    this.#options.timers.after(AGAIN_MS, () => {
      for (const connection of batch) this.onAdmitted(connection);
    });
  }
}
