/**
 * Waits until every shard's dispatcher, on whichever node leads that shard, has delivered all committed changes for a
 * user. The conversation list is not read until then, because a client would mistake a partial list for a complete one.
 */
import type { Clock, Timer, Timers } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import type { ReplicaId } from '../../../core/ids.ts';
import type { RaftShardLog } from '../log/raft-shard-log.ts';
import type { Shard } from '../shard/shard.ts';
import type { Courier } from './courier.ts';

interface DeliveringShard {
  readonly shard: Shard;
  readonly log: Pick<RaftShardLog, 'leader' | 'isAlone'>;
  readonly courier: Pick<Courier, 'hasPending' | 'whenDelivered'>;
}

interface DeliveryBarrierOptions {
  readonly replica: ReplicaId;
  readonly shards: readonly DeliveringShard[];
  readonly clock: Clock;
  readonly timers: Timers;
  /** Asks the store that leads these shards to wait for their dispatchers. */
  readonly request: (
    replica: ReplicaId,
    question: { readonly user: Uint8Array; readonly shards: readonly number[] },
    answered: (isDelivered: boolean) => void,
  ) => void;
}

/** How long a list request waits for the dispatchers before it is rejected. */
const WAIT_MS_MAX = 3000;
/** The retry delay for shards that have no leader or whose leader has changed. */
const AGAIN_MS = 50;
const LATE = 'recently joined conversations are not in the list yet: retry';

export class DeliveryBarrier {
  readonly #options: DeliveryBarrierOptions;

  constructor(options: DeliveryBarrierOptions) {
    this.#options = options;
  }

  /** Resolves once everything committed before the call is delivered. Rejects on timeout. */
  async wait(user: Uint8Array): Promise<void> {
    const { shards, clock, timers } = this.#options;
    // Fast path for the common single-node case: with only one replica and no pending deliveries, there is nothing to
    // wait for.
    const open = [...shards.keys()].filter((shard) => !this.#isSettled(shard, user));
    if (open.length === 0) return;
    const untilMs = clock.monotonicMs() + WAIT_MS_MAX;
    let timer: Timer | undefined;
    const late = new Promise<never>((_, reject) => {
      timer = timers.after(WAIT_MS_MAX, () => reject(new ParleyError('SHARD_UNAVAILABLE', LATE)));
    });
    try {
      await Promise.race([this.#waitForShards(user, open, untilMs), late]);
    } finally {
      timer?.cancel();
    }
  }

  /** Like `wait`, but for shards that this node leads. Returns false if it does not lead one of them. */
  async waitLocal(user: Uint8Array, shards: readonly number[]): Promise<boolean> {
    const all = await Promise.all(shards.map((shard) => this.#waitForLocalShard(user, shard)));
    return all.every(Boolean);
  }

  #isSettled(shard: number, user: Uint8Array): boolean {
    const one = this.#options.shards[shard];
    return one === undefined || (one.log.isAlone && !one.courier.hasPending(user));
  }

  async #waitForShards(
    user: Uint8Array,
    shards: readonly number[],
    untilMs: number,
  ): Promise<void> {
    const { clock, timers } = this.#options;
    let open = shards;
    while (open.length > 0 && clock.monotonicMs() < untilMs) {
      const requests = [...this.#groupByLeader(open)].map(async ([leader, led]) =>
        (await this.#waitOnLeader(leader, user, led)) ? [] : led,
      );
      open = (await Promise.all(requests)).flat();
      if (open.length > 0) await new Promise<void>((done) => timers.after(AGAIN_MS, done));
    }
  }

  #groupByLeader(shards: readonly number[]): Map<ReplicaId, number[]> {
    const byLeader = new Map<ReplicaId, number[]>();
    for (const shard of shards) {
      const leader = this.#options.shards[shard]?.log.leader ?? this.#options.replica;
      const led = byLeader.get(leader);
      if (led === undefined) byLeader.set(leader, [shard]);
      else led.push(shard);
    }
    return byLeader;
  }

  #waitOnLeader(leader: ReplicaId, user: Uint8Array, shards: readonly number[]): Promise<boolean> {
    if (leader === 0) return Promise.resolve(false);
    if (leader === this.#options.replica) return this.waitLocal(user, shards);
    return new Promise((answered) => this.#options.request(leader, { user, shards }, answered));
  }

  async #waitForLocalShard(user: Uint8Array, number: number): Promise<boolean> {
    const one = this.#options.shards[number];
    if (one === undefined) return false;
    const { shard, log, courier } = one;
    // A stopped shard no longer accepts changes, and it must not block users from accessing their other conversations.
    if (shard.isStopped && !shard.isLeading) return log.leader === this.#options.replica;
    if (!log.isAlone && !shard.isStopped) {
      // A deposed leader does not know what the next leader has committed.
      const isLeading = await shard.readIndex().then(
        () => true,
        () => false,
      );
      if (!isLeading) return false;
    }
    return new Promise((done) => courier.whenDelivered(user, done));
  }
}
