/** An in-memory UnreadStore for tests that use their own clock. */
import type { Clock } from '../../../core/clock.ts';
import type { Delivery } from '../push-tables.ts';
import {
  CLAIM_MS,
  getMemberKey,
  isEmptyState,
  type Member,
  type UnreadState,
  type UnreadStore,
  type UserStates,
} from '../unread-store.ts';

export class MemoryUnreadStore implements UnreadStore {
  readonly states: Map<string, UnreadState> = new Map();
  /** The number of states and in-flight lists that were saved. */
  writeCount = 0;
  readonly #countedEpochs = new Map<string, number>();
  readonly #inFlight = new Map<string, { deliveries: readonly Delivery[]; savedMs: number }>();
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async load(members: readonly Member[]): Promise<readonly UnreadState[]> {
    return members.flatMap((member) => this.states.get(getMemberKey(member)) ?? []);
  }

  async loadUsers(
    users: readonly string[],
    epoch: number,
  ): Promise<ReadonlyMap<string, UserStates>> {
    const loadUser = (user: string): UserStates => ({
      isCounted: (this.#countedEpochs.get(user) ?? -1) >= epoch,
      states: [...this.states.values()].filter((state) => state.user === user),
    });
    return new Map(users.map((user) => [user, loadUser(user)]));
  }

  async listUsers(conversation: string): Promise<readonly string[]> {
    return [...this.states.values()].flatMap((one) =>
      one.conversation === conversation ? one.user : [],
    );
  }

  async save(states: readonly UnreadState[]): Promise<void> {
    for (const state of states) {
      this.writeCount++;
      const key = getMemberKey(state);
      const stored = this.states.get(key) ?? state;
      if (stored.epoch > state.epoch) continue;
      const known = stored.epoch === state.epoch ? stored : state;
      const notified = state.notified ?? known.notified;
      const merged = {
        ...(known.position > state.position ? known : state),
        ...(notified && { notified }),
      };
      if (isEmptyState(merged)) this.states.delete(key);
      else this.states.set(key, merged);
    }
  }

  async finishRecount(users: readonly string[], epoch: number): Promise<void> {
    for (const user of users) this.#countedEpochs.set(user, epoch);
  }

  async markStale(users?: readonly string[]): Promise<void> {
    for (const user of users ?? this.#countedEpochs.keys()) this.#countedEpochs.delete(user);
  }

  async saveInFlight(id: string, deliveries: readonly Delivery[]): Promise<void> {
    this.writeCount++;
    if (deliveries.length === 0) this.#inFlight.delete(id);
    else this.#inFlight.set(id, { deliveries, savedMs: this.#clock.nowMs() });
  }

  async recoverInFlight(
    requeue: (deliveries: readonly Delivery[]) => Promise<void>,
  ): Promise<void> {
    for (const [id, list] of this.#inFlight) {
      if (this.#clock.nowMs() - list.savedMs <= CLAIM_MS) continue;
      await requeue(list.deliveries);
      if (this.#inFlight.get(id) === list) this.#inFlight.delete(id);
    }
  }
}
