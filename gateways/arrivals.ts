/**
 * Which connection of a device is its newest one, where several gateways have one. `Routes` knows those of this
 * gateway. Each gets a place in the order in which the leader of its user's shard heard of them; then that leader
 * tells the user's other gateways, and a connection ends that stands before another one of its device.
 *
 * A place has no effect before its gateway has got it: one whose answer is lost is asked for anew. What the
 * leader could not tell is followed by a resync of the shard, after which every gateway tells its places again,
 * and who hears of an older one answers with his own. So in the end one connection is left, and it is the newest.
 *
 * LIMIT: of two connections that come within `ANSWER_MS` of each other, and sooner than the first got its place,
 * either may count as the newer one. An answer that is late on its way back dates its connection too early by that time.
 */
import type { Timers } from '../core/clock.ts';
import { ParleyError } from '../core/errors.ts';
import { slotOf } from '../core/ids.ts';
import { ARRIVALS_PER_MS, type Arrival } from '../core/link-payload.ts';
import type { Plain } from '../proto/codec.ts';
import type { ArrivalsAnswer } from '../proto/gen/parley/broker/v1/link_pb.ts';
import type { Connection } from './connection.ts';
import { queryNamed } from './methods.ts';
import type { Stores } from './stores.ts';

interface ArrivalsOptions {
  readonly stores: Pick<Stores, 'query'>;
  readonly shardCount: number;
  readonly timers: Timers;
  readonly nowMs: () => number;
}

const { number, input, output } = queryNamed('Link.Arrivals');

/** Of one shard in one question. */
const ASKED_MAX = 500;
const AGAIN_MS = 1000;
/** Within this time the leader's own time is the best there is: what a connection waited longer, it waited for a leader. */
const ANSWER_MS = 100;
const NOBODY = new Uint8Array(16);

export class Arrivals {
  readonly #options: ArrivalsOptions;
  /** Connections that have no place, or one to be told, when this turn ends. */
  #waiting = new Set<Connection>();
  /** Those whose first place is on its way. */
  readonly #asked = new WeakSet<Connection>();
  /** Those without a place whose device has another connection. Some end before they get one. */
  readonly #contested = new WeakSet<Connection>();
  #isArmed = false;

  constructor(options: ArrivalsOptions) {
    this.#options = options;
  }

  /** The connection speaks for a device from now on. */
  admitted(connection: Connection): void {
    this.#waiting.add(connection);
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#options.timers.soon(() => this.#askAll());
  }

  /** What the shard's leader told may not have come. */
  resynced(shard: number, connections: Iterable<Connection>): void {
    for (const connection of connections)
      if (connection.protocol.caller !== undefined && this.#shardOf(connection) === shard)
        this.admitted(connection);
  }

  /**
   * The device has a connection at this place, perhaps this very one. Returns whether this one is older, and has
   * to end.
   */
  isOlder(connection: Connection, { index, count }: Arrival): boolean {
    const own = connection.arrival;
    if (own === undefined) {
      this.#contested.add(connection);
      return false;
    }
    const difference = own.index - index || own.count - count;
    if (difference > 0) this.admitted(connection);
    return difference < 0;
  }

  #shardOf({ protocol }: Connection): number {
    return slotOf(protocol.caller?.user ?? NOBODY) % this.#options.shardCount;
  }

  #askAll(): void {
    this.#isArmed = false;
    const byShard = new Map<number, Connection[]>();
    for (const connection of this.#waiting) {
      // Its first place still comes, and a second one would put it behind those that came meanwhile.
      if (connection.isOver || this.#asked.has(connection)) continue;
      const shard = this.#shardOf(connection);
      const known = byShard.get(shard);
      if (known === undefined) byShard.set(shard, [connection]);
      else known.push(connection);
    }
    this.#waiting.clear();
    for (const connections of byShard.values())
      for (let at = 0; at < connections.length; at += ASKED_MAX)
        this.#ask(connections.slice(at, at + ASKED_MAX));
  }

  #ask(asked: readonly Connection[]): void {
    const connections = asked.map((connection) => {
      const { protocol, arrival } = connection;
      if (arrival === undefined) this.#asked.add(connection);
      const { user = NOBODY, device = NOBODY } = protocol.caller ?? {};
      return { user, device, ...arrival };
    });
    const key = connections[0]?.user ?? NOBODY;
    const question = { number, key, user: NOBODY, device: NOBODY };
    this.#options.stores.query(question, input.encode({ connections }), (outcome) => {
      if (outcome instanceof ParleyError) this.#failed(asked, outcome);
      else this.#answered(asked, outcome.bytes);
    });
  }

  #answered(asked: readonly Connection[], bytes: Uint8Array): void {
    const { places } = output.decodeAnswer(bytes) as unknown as Plain<ArrivalsAnswer>;
    for (const [i, connection] of asked.entries()) {
      const { index = 0, count = 0, shared = false } = places[i] ?? {};
      if (!this.#asked.delete(connection)) continue;
      const waitedMs = Math.floor(this.#options.nowMs() - connection.admittedMs) - ANSWER_MS;
      const cameAt = count - Math.max(0, waitedMs) * ARRIVALS_PER_MS;
      connection.arrival = { index, count: Math.max(1, cameAt) };
      if (this.#contested.delete(connection) || shared) this.admitted(connection);
    }
  }

  #failed(asked: readonly Connection[], { reason }: ParleyError): void {
    for (const connection of asked) {
      this.#asked.delete(connection);
      this.#contested.delete(connection);
    }
    // This gateway has stopped; or the leader is of an older version, and the next one has all places told.
    if (reason === 'DRAINING' || reason === 'PROTOCOL_UNSUPPORTED') return;
    this.#options.timers.after(AGAIN_MS, () => {
      for (const connection of asked) this.admitted(connection);
    });
  }
}
