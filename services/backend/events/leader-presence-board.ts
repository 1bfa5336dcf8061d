/** Reads presence from the stores that lead the users' shards (broker/service/presence-tracker.ts). */
import { getSettingsKey } from '../../../broker/placement/shard-settings.ts';
import { decodeUuid, encodeUuid } from '../../../core/ids.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { PresenceState } from '../../../proto/gen/parley/broker/v1/link_pb.ts';
import type { UserStatus } from './event-tables.ts';
import type { StatusSource } from './status-recorder.ts';
import type { BrokerClient } from '../../../platform/broker-client/broker-client.ts';

export class LeaderPresenceBoard implements StatusSource {
  readonly #broker: BrokerClient;
  /** For each store, how far we have read its changes. */
  readonly #positions = new Map<number, number>();

  constructor(broker: BrokerClient) {
    this.#broker = broker;
  }

  async pollChanges(): ReturnType<StatusSource['pollChanges']> {
    const users: UserStatus[] = [];
    let isReset = false;
    for (const [store, shard] of this.#findLeaders()) {
      const since = this.#positions.get(store);
      const question = since === undefined ? { known: true } : { since };
      // If a store does not respond, the next query starts again from the oldest change that the store has.
      const answer = await this.#broker
        .query('Link.Presence', getSettingsKey(shard), question)
        .catch(() => undefined);
      isReset ||= since === undefined || answer === undefined || answer.anew;
      if (answer === undefined || answer.anew) this.#positions.delete(store);
      else this.#positions.set(store, answer.through);
      users.push(...(answer?.states ?? []).map(toUserStatus));
    }
    return { isAnew: isReset, people: users };
  }

  async filterOnline(users: readonly string[]): Promise<ReadonlySet<string>> {
    const byStore = new Map<number, Uint8Array[]>();
    for (const user of users) {
      const raw = decodeUuid(user) ?? new Uint8Array(16);
      const store = this.#broker.getShardLeader(this.#broker.getShard(raw));
      byStore.set(store, [...(byStore.get(store) ?? []), raw]);
    }
    const here = new Set<string>();
    for (const requested of byStore.values()) {
      const [key] = requested;
      if (key === undefined) continue;
      const { states } = await this.#broker.query('Link.Presence', key, {
        users: Buffer.concat(requested),
      });
      for (const { user, status } of states.map(toUserStatus))
        if (status !== 'offline') here.add(user);
    }
    return here;
  }

  /** Maps each store that leads any shards to one of those shards. */
  #findLeaders(): ReadonlyMap<number, number> {
    const found = new Map<number, number>();
    for (let shard = 0; shard < this.#broker.shardCount; shard++) {
      const store = this.#broker.getShardLeader(shard);
      if (store >= 0 && !found.has(store)) found.set(store, shard);
    }
    return found;
  }
}

/** A user who hides their presence appears offline. */
function toUserStatus({ user, status, timeMs }: Plain<PresenceState>): UserStatus {
  const isSeen = status === 'online' || status === 'away' || status === 'busy';
  return { user: encodeUuid(user), status: isSeen ? status : 'offline', timeMs };
}
