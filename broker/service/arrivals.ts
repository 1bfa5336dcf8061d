/**
 * Assigns each device connection a position in arrival order, and notifies the user's other gateways. Nothing is
 * stored, because gateways know the positions of their own connections. A position has two parts. The first is the log
 * index at which the leader took over, which orders a new leader's positions after all earlier ones. The second is the
 * leader's time, from which the gateway subtracts how long the connection had waited.
 */
import type { Clock } from '../../core/clock.ts';
import { ARRIVALS_PER_MS } from '../../core/link-payload.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  ArrivalPlace,
  ArrivalsAnswer,
  ArrivalsQuery,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { ReadContext, ReadResult } from './read-context.ts';

export class Arrivals {
  readonly #clock: Clock;
  #count = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  readonly assignPositions = async (
    { reads }: ReadContext,
    { connections }: Plain<ArrivalsQuery>,
  ): Promise<ReadResult<ArrivalsAnswer>> => {
    const [first] = connections;
    if (first === undefined) return { response: {}, index: 0 };
    const shard = reads.getShard(first.user);
    const now = await reads.readIndex(shard);
    const ledSince = reads.getLeaderStartIndex(shard);
    const places = connections.map(({ user, device, index, count }): Fields<ArrivalPlace> => {
      if (index === 0)
        return { index: ledSince, count: this.#nextTimestamp(), shared: reads.isShared(user) };
      reads.notifyArrival(user, device, { index, count });
      return { index, count };
    });
    return { response: { places }, index: now };
  };

  /** Returns a timestamp that is unique even within one millisecond. */
  #nextTimestamp(): number {
    this.#count = (this.#count + 1) % ARRIVALS_PER_MS;
    return Math.floor(this.#clock.monotonicMs()) * ARRIVALS_PER_MS + this.#count;
  }
}
