/** Reads presence from the stores that lead the users' shards (broker/service/presence-board.ts). */
import { settingsKey } from '../../broker/placement/shard-settings.ts';
import { decodeUuid, encodeUuid, slotOf } from '../../core/ids.ts';
import type { Fields, Plain } from '../../proto/codec.ts';
import type {
  PresenceAnswer,
  PresenceQuery,
  PresenceState,
} from '../../proto/gen/parley/broker/v1/link_pb.ts';
import type { PersonStatus } from '../../services/events/event-tables.ts';
import type { StatusBoard } from '../../services/events/status-recorder.ts';

interface LeadersBoardParts {
  readonly shards: number;
  /** Returns the store that leads the shard, or a negative number if no leader is known. */
  readonly leaderOf: (shard: number) => number;
  readonly ask: (key: Uint8Array, query: Fields<PresenceQuery>) => Promise<Plain<PresenceAnswer>>;
}

export class LeadersBoard implements StatusBoard {
  readonly #parts: LeadersBoardParts;
  /** For each store, the position up to which its changes have been read. */
  readonly #through = new Map<number, number>();

  constructor(parts: LeadersBoardParts) {
    this.#parts = parts;
  }

  async changes(): ReturnType<StatusBoard['changes']> {
    const people: PersonStatus[] = [];
    let isAnew = false;
    for (const [store, shard] of this.#leaders()) {
      const since = this.#through.get(store);
      const question = since === undefined ? { known: true } : { since };
      // If a store does not respond, the next query starts again from the oldest change that the store has.
      const answer = await this.#parts.ask(settingsKey(shard), question).catch(() => undefined);
      isAnew ||= since === undefined || answer === undefined || answer.anew;
      if (answer === undefined || answer.anew) this.#through.delete(store);
      else this.#through.set(store, answer.through);
      people.push(...(answer?.states ?? []).map(personOf));
    }
    return { isAnew, people };
  }

  async here(users: readonly string[]): Promise<ReadonlySet<string>> {
    const { shards, leaderOf, ask } = this.#parts;
    const byStore = new Map<number, Uint8Array[]>();
    for (const user of users) {
      const raw = decodeUuid(user) ?? new Uint8Array(16);
      const store = leaderOf(slotOf(raw) % shards);
      byStore.set(store, [...(byStore.get(store) ?? []), raw]);
    }
    const here = new Set<string>();
    for (const asked of byStore.values()) {
      const [key] = asked;
      if (key === undefined) continue;
      const { states } = await ask(key, { users: Buffer.concat(asked) });
      for (const { user, status } of states.map(personOf)) if (status !== 'offline') here.add(user);
    }
    return here;
  }

  /** Maps each leading store to one of the shards that it leads. */
  #leaders(): ReadonlyMap<number, number> {
    const found = new Map<number, number>();
    for (let shard = 0; shard < this.#parts.shards; shard++) {
      const store = this.#parts.leaderOf(shard);
      if (store >= 0 && !found.has(store)) found.set(store, shard);
    }
    return found;
  }
}

/** A user who hides their presence appears offline. */
function personOf({ user, status, timeMs }: Plain<PresenceState>): PersonStatus {
  const isSeen = status === 'online' || status === 'away' || status === 'busy';
  return { user: encodeUuid(user), status: isSeen ? status : 'offline', timeMs };
}
