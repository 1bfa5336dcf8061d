/** A worker's copy of the `changes` table, which holds the member states that are not merged into `unread` yet. */
import { mergeStates, type Member, type MemberState } from './member-state.ts';

/** A row of `changes`. One worker writes each batch, and numbers its rows in the order in which they commit. */
export interface ChangeRow {
  readonly batch: string;
  readonly number: number;
  readonly states: readonly MemberState[];
}

interface Batch {
  number: number;
  /** Keyed by user, and then by conversation. */
  readonly users: Map<string, Map<string, MemberState>>;
}

export class RecentChanges {
  readonly #batches = new Map<string, Batch>();

  /** The last row that this copy has of each batch. */
  get cursors(): Record<string, number> {
    return Object.fromEntries([...this.#batches].map(([id, { number }]) => [id, number]));
  }

  add(rows: readonly ChangeRow[]): void {
    for (const { batch: id, number, states } of rows) {
      const batch: Batch = this.#batches.get(id) ?? { number, users: new Map() };
      batch.number = Math.max(batch.number, number);
      this.#batches.set(id, batch);
      for (const state of states) {
        const own = batch.users.get(state.user_id) ?? new Map<string, MemberState>();
        own.set(state.conversation_id, mergeStates(own.get(state.conversation_id), state));
        batch.users.set(state.user_id, own);
      }
    }
  }

  /** Forgets every other batch, because it has been merged. */
  retain(batches: readonly string[]): void {
    for (const id of this.#batches.keys()) if (!batches.includes(id)) this.#batches.delete(id);
  }

  /** Applies the member's changes to their row in `unread`. */
  apply({ user, conversation }: Member, row: MemberState | undefined): MemberState | undefined {
    let state = row;
    for (const { users } of this.#batches.values()) {
      const changed = users.get(user)?.get(conversation);
      if (changed !== undefined) state = mergeStates(state, changed);
    }
    return state;
  }

  /** Returns one state for each of the user's conversations that has changed or is among `rows`. */
  listByUser(user: string, rows: readonly MemberState[] = []): readonly MemberState[] {
    const states = new Map(rows.map((row) => [row.conversation_id, row]));
    for (const { users } of this.#batches.values())
      for (const [id, state] of users.get(user) ?? [])
        states.set(id, mergeStates(states.get(id), state));
    return [...states.values()];
  }

  listUsers(conversation: string): ReadonlySet<string> {
    const found = new Set<string>();
    for (const { users } of this.#batches.values())
      for (const [user, states] of users) if (states.has(conversation)) found.add(user);
    return found;
  }
}
