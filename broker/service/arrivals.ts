/**
 * Assigns each device connection a position that reflects the order in which connections arrived, and notifies the
 * user's other gateways. Nothing is stored, because each gateway knows the positions of its own connections. A position
 * has two parts. The first is the log index at which the leader took over, so that positions from a new leader sort
 * after all earlier ones. The second is a timestamp from the leader, from which the gateway subtracts the time that the
 * connection spent waiting.
 */
import type { Clock } from '../../core/clock.ts';
import { ARRIVALS_PER_MS } from '../../core/wire/link-payload.ts';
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

  /** Returns a unique timestamp, even when called more than once in the same millisecond. */
  #nextTimestamp(): number {
    this.#count = (this.#count + 1) % ARRIVALS_PER_MS;
    return Math.floor(this.#clock.monotonicMs()) * ARRIVALS_PER_MS + this.#count;
  }
}
