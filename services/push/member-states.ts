/**
 * Reads and changes member states for push-ledger.ts, which serializes the calls. A worker appends its changes to a
 * batch in the `changes` table, and later merges that batch into `unread`. Until then, every worker keeps a copy.
 */
import { randomUUID } from 'node:crypto';
import { groupBy } from '../../core/chunks.ts';
import {
  getMemberKey,
  getNotified,
  mergeStates,
  toMember,
  type Member,
  type MemberState,
} from './member-state.ts';
import type { Delivery } from './push-tables.ts';
import { RecentChanges, type ChangeRow } from './recent-changes.ts';
import type { AcceptedRange, RoundTables } from './round-tables.ts';

interface LoadedMember {
  state: MemberState | undefined;
  readonly accepted: AcceptedRange[];
}

/** A compressed row of this size fits in a page, so PostgreSQL does not split it into TOAST rows. */
const STATES_PER_ROW = 48;
/** Each worker reads every batch. With more workers than this, writing to `unread` directly is cheaper. */
export const BATCHING_WORKERS_MAX = 8;
/** These bound the duration of a merge and the memory of the copies. */
const BATCH_ROWS_MAX = 1_500;
const BATCH_MEMBERS_MAX = 5_000;

export class MemberStates {
  readonly #tables: RoundTables;
  readonly #recent = new RecentChanges();
  /** The members of the last `load`. */
  readonly #loaded = new Map<string, LoadedMember>();
  readonly #unsaved = new Map<string, MemberState>();
  #batch = createBatch();
  #workers = 0;
  #erased: ReadonlySet<string> = new Set();

  constructor(tables: RoundTables) {
    this.#tables = tables;
  }

  get hasBatch(): boolean {
    return this.#batch.rows > 0;
  }

  get isBatchFull(): boolean {
    return this.#batch.rows >= BATCH_ROWS_MAX || this.#batch.members.size >= BATCH_MEMBERS_MAX;
  }

  /** Starts a new batch, and returns the ID of the previous one. */
  endBatch(): string {
    const { id } = this.#batch;
    this.#batch = createBatch();
    return id;
  }

  /** Replaces the loaded members. Returns the keys of the rows that the `messages` have in `deliveries`. */
  async load(
    members: readonly Member[],
    messages: readonly Delivery[] = [],
  ): Promise<ReadonlySet<string>> {
    const unique = new Map(members.map((member) => [getMemberKey(member), member]));
    const found = await this.#tables.load([...unique.values()], messages, this.#recent.cursors);
    this.#recent.retain(found.batches);
    this.#recent.add(found.changes);
    this.#workers = found.workers;
    this.#erased = new Set(found.erased);
    const rows = new Map(found.states.map((state) => [getMemberKey(toMember(state)), state]));
    this.#loaded.clear();
    for (const [key, member] of unique) {
      const [stored, unsaved] = [this.#recent.apply(member, rows.get(key)), this.#unsaved.get(key)];
      this.#loaded.set(key, {
        state: unsaved ? mergeStates(stored, unsaved) : stored,
        accepted: [],
      });
    }
    for (const range of found.accepted) this.#loaded.get(getMemberKey(range))?.accepted.push(range);
    return new Set(found.existing);
  }

  async loadIfMissing(members: readonly Member[]): Promise<void> {
    if (!members.every((one) => this.#loaded.has(getMemberKey(one)))) await this.load(members);
  }

  /** Call this after a row in `deliveries` enters or leaves the state `taken`. */
  invalidate(): void {
    this.#loaded.clear();
  }

  get(member: Member): MemberState | undefined {
    return this.#loaded.get(getMemberKey(member))?.state;
  }

  /** Whether the last `load` found that the account is deleted. */
  isErased(user: string): boolean {
    return this.#erased.has(user);
  }

  getAccepted(member: Member): readonly AcceptedRange[] {
    return this.#loaded.get(getMemberKey(member))?.accepted ?? [];
  }

  /** Whether the device has been sent a later message of the conversation. */
  isSuperseded(delivery: Delivery): boolean {
    const { device, sequence } = delivery;
    return (
      (getNotified(this.get(delivery)).shown[device]?.at(-1) ?? 0) > sequence ||
      this.getAccepted(delivery).some((one) => one.device === device && one.last > sequence)
    );
  }

  /** Changes a loaded member in memory. The next `write` stores the change, unless `needsSaving` is false. */
  set(state: MemberState, needsSaving = true): void {
    const key = getMemberKey(toMember(state));
    const loaded = this.#loaded.get(key);
    if (loaded === undefined || loaded.state === state) return;
    loaded.state = state;
    if (needsSaving) this.#unsaved.set(key, state);
  }

  update(member: Member, change: (state: MemberState) => MemberState): void {
    const state = this.get(member);
    if (state !== undefined) this.set(change(state));
  }

  /** Stores the changed states in one transaction with `round`. If that fails, they are discarded. */
  async write(round: Parameters<RoundTables['write']>[0], mayBatch: boolean): Promise<Set<string>> {
    const states = [...this.#unsaved.values()].filter((one) => !this.isErased(one.user_id));
    const changes: ChangeRow[] = [];
    if (mayBatch && this.#workers <= BATCHING_WORKERS_MAX) {
      for (const key of this.#unsaved.keys()) this.#batch.members.add(key);
      while (states.length > 0) {
        const number = ++this.#batch.rows;
        changes.push({ batch: this.#batch.id, number, states: states.splice(0, STATES_PER_ROW) });
      }
    }
    this.#unsaved.clear();
    try {
      const inserted = await this.#tables.write({ ...round, changes, states });
      this.#recent.add(changes);
      return inserted;
    } catch (thrown) {
      // The statement may still commit, and readers would skip its rows if later ones of the batch came first.
      this.endBatch();
      this.invalidate();
      throw thrown;
    }
  }

  listChangedUsers(conversation: string): ReadonlySet<string> {
    return this.#recent.listUsers(conversation);
  }

  badges(users: readonly string[]): Promise<ReadonlyMap<string, number>> {
    const changed = users.flatMap((user) => this.#recent.listByUser(user));
    return this.#tables.badges(users, changed);
  }

  /** Returns, for each device of these users, the conversations for which it displays a notification. */
  async listShown(users: readonly string[]): Promise<ReadonlyMap<string, readonly Member[]>> {
    const { states, accepted } = await this.#tables.loadShown(users);
    const rows = groupBy([...states, ...this.#unsaved.values()], (state) => state.user_id);
    const shown = users
      .flatMap((user) => this.#recent.listByUser(user, rows.get(user)))
      .flatMap((state) =>
        Object.keys(getNotified(state).shown).map((device) => ({ ...toMember(state), device })),
      );
    return groupBy([...shown, ...accepted], ({ device }) => device);
  }
}

function createBatch(): { readonly id: string; rows: number; readonly members: Set<string> } {
  return { id: randomUUID(), rows: 0, members: new Set() };
}
