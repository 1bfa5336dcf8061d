/**
 * Collects a shard's changes since its last flush into a journal record. The data is packed into typed arrays, because
 * allocating an object for every conversation and register made garbage collection more expensive than the send itself.
 */
import { ByteWriter } from '../../../core/bytes.ts';
import { IdMap } from '../../../core/collections/id-map.ts';
import type { RowView } from '../../../core/commands/row.ts';
import { PackedIds } from '../rows/packed-ids.ts';
import {
  CHANGE_BYTES,
  MEMBERSHIP_BYTES,
  REGISTER_BYTES,
  encodeMemberships,
  encodeSpan,
  type JournalMembership,
} from './journal.ts';
import type { JournalPart, RegisterEntry } from './log-page.ts';
import { RowOrder } from './row-order.ts';

/** A changed conversation and the first row that the change may have added, or 0 if it added none. */
export interface ChangedConversation {
  readonly conversation: Uint8Array;
  readonly firstRow: number;
}

/** The journal record for one flush, keyed by its first index. */
export interface JournalCut {
  readonly firstIndex: number;
  readonly value: Uint8Array;
}

const FIELDS = 7;
const INDEX = 0;
const STAMP = 1;
const HEAD = 2;
const ORDINAL = 3;
const FIRST_SEQUENCE = 4;
const ROWS = 5;
const KINDS = 6;
const ENTRIES_AT_FIRST = 64;
const SPAN_BYTES = 64;
const NONE = -1;

export class JournalBuilder implements JournalPart {
  readonly order: RowOrder = new RowOrder();
  #positions = new IdMap<number>();
  readonly #conversations = new PackedIds();
  #fields = new Float64Array(ENTRIES_AT_FIRST * FIELDS);
  /** For each conversation: its first register, last register and register count. */
  #chains = new Int32Array(ENTRIES_AT_FIRST * 3);
  readonly #users = new PackedIds();
  #registerIndexes = new Float64Array(ENTRIES_AT_FIRST);
  #nextRegisters = new Int32Array(ENTRIES_AT_FIRST);
  #memberships: JournalMembership[] = [];
  #firstIndex = 0;
  #lastIndex = 0;

  get lastIndex(): number {
    return this.#firstIndex === 0 ? 0 : this.#lastIndex;
  }

  addRow(index: number, conversation: Uint8Array, row: RowView): void {
    const place = this.#getPosition(index, conversation);
    const at = place * FIELDS;
    const fields = this.#fields;
    const { sequence, timeMs } = row;
    this.order.add(index, place, sequence);
    fields[at + INDEX] = index;
    fields[at + STAMP] = timeMs;
    fields[at + HEAD] = sequence;
    fields[at + ORDINAL] = row.ordinal;
    if (fields[at + ROWS] === 0) fields[at + FIRST_SEQUENCE] = sequence;
    fields[at + ROWS] = (fields[at + ROWS] ?? 0) + 1;
    fields[at + KINDS] = (fields[at + KINDS] ?? 0) | (1 << row.bodyKind);
  }

  /**
   * Records a change that is visible to all members but does not add a row, such as blocking a user or updating the
   * other user's markers in a direct conversation.
   */
  addChange(
    index: number,
    conversation: Uint8Array,
    now: { readonly head: number; readonly ordinal: number; readonly timeMs: number },
  ): void {
    const at = this.#getPosition(index, conversation) * FIELDS;
    this.#fields[at + INDEX] = index;
    this.#fields[at + STAMP] = now.timeMs;
    this.#fields[at + HEAD] = now.head;
    this.#fields[at + ORDINAL] = now.ordinal;
  }

  /** Records a change to a member's own markers or settings. `head` is the latest row at the time of the change. */
  addRegister(index: number, conversation: Uint8Array, user: Uint8Array, head: number): void {
    const place = this.#getPosition(index, conversation);
    this.#fields[place * FIELDS + HEAD] = head;
    const chain = place * 3;
    const chains = this.#chains;
    for (let at = chains[chain] ?? NONE; at !== NONE; at = this.#nextRegisters[at] ?? NONE) {
      if (!this.#users.equalsAt(at, user)) continue;
      this.#registerIndexes[at] = index;
      return;
    }
    const at = this.#users.add(user);
    if (at >= this.#registerIndexes.length) {
      this.#registerIndexes = doubleCapacity(this.#registerIndexes, Float64Array);
      this.#nextRegisters = doubleCapacity(this.#nextRegisters, Int32Array);
    }
    this.#registerIndexes[at] = index;
    this.#nextRegisters[at] = NONE;
    const last = chains[chain + 1] ?? NONE;
    if (last === NONE) chains[chain] = at;
    else this.#nextRegisters[last] = at;
    chains[chain + 1] = at;
    chains[chain + 2] = (chains[chain + 2] ?? 0) + 1;
  }

  addMembership(change: JournalMembership): void {
    this.#memberships.push(change);
  }

  /** Records that an entry was applied, whether or not it had any effect. */
  recordEntry(index: number): void {
    if (this.#firstIndex === 0) this.#firstIndex = index;
    this.#lastIndex = index;
  }

  /** Returns copies of the conversations that changed after the index. */
  listChangedAfter(after: number): ChangedConversation[] {
    const found: ChangedConversation[] = [];
    const firstRows = this.order.listFirstSequences(after, this.#conversations.size);
    for (let change = 0; change < this.#conversations.size; change++) {
      let last = this.#fields[change * FIELDS + INDEX] ?? 0;
      for (
        let at = this.#chains[change * 3] ?? NONE;
        at !== NONE;
        at = this.#nextRegisters[at] ?? NONE
      )
        last = Math.max(last, this.#registerIndexes[at] ?? 0);
      if (last <= after) continue;
      const firstRow = firstRows[change] ?? 0;
      found.push({ conversation: this.#conversations.at(change).slice(), firstRow });
    }
    return found;
  }

  getConversation(place: number): Uint8Array {
    return this.#conversations.at(place).slice();
  }

  getKinds(place: number): number {
    return this.#fields[place * FIELDS + KINDS] ?? 0;
  }

  forEachRegister(each: (register: RegisterEntry) => void): void {
    for (let place = 0; place < this.#conversations.size; place++) {
      const head = this.#fields[place * FIELDS + HEAD] ?? 0;
      for (
        let at = this.#chains[place * 3] ?? NONE;
        at !== NONE;
        at = this.#nextRegisters[at] ?? NONE
      )
        each({ place, head, index: this.#registerIndexes[at] ?? 0, user: this.#users.at(at) });
    }
  }

  /**
   * Finishes the current journal record and starts a new one. Returns undefined if nothing was applied. `timeMs` is the
   * latest timestamp.
   */
  cut(timeMs: number): JournalCut | undefined {
    if (this.#firstIndex === 0) return undefined;
    const firstIndex = this.#firstIndex;
    const value = this.#encode(timeMs);
    this.#positions = new IdMap();
    this.#conversations.clear();
    this.#users.clear();
    this.#memberships = [];
    this.order.clear();
    this.#firstIndex = 0;
    return { firstIndex, value };
  }

  #encode(timeMs: number): Uint8Array {
    const changes = this.#conversations.size;
    const order = this.order.encode(this.#firstIndex);
    const out = new ByteWriter(
      SPAN_BYTES +
        order.length +
        changes * CHANGE_BYTES +
        this.#users.size * REGISTER_BYTES +
        this.#memberships.length * MEMBERSHIP_BYTES,
    );
    encodeSpan(out, {
      firstIndex: this.#firstIndex,
      lastIndex: this.#lastIndex,
      timeMs,
    });
    out.u32(changes);
    for (let change = 0; change < changes; change++) {
      const fields = this.#fields.subarray(change * FIELDS, (change + 1) * FIELDS);
      out.raw(this.#conversations.at(change));
      for (let field = INDEX; field <= FIRST_SEQUENCE; field++) out.u53(fields[field] ?? 0);
      out.u32(fields[ROWS] ?? 0).u32(fields[KINDS] ?? 0);
      out.u16(this.#chains[change * 3 + 2] ?? 0);
      for (
        let at = this.#chains[change * 3] ?? NONE;
        at !== NONE;
        at = this.#nextRegisters[at] ?? NONE
      )
        out.raw(this.#users.at(at)).u53(this.#registerIndexes[at] ?? 0);
    }
    encodeMemberships(out, this.#memberships);
    return out.raw(order).finish();
  }

  /** Returns the position of the conversation's entry in the list of changes. */
  #getPosition(index: number, conversation: Uint8Array): number {
    this.recordEntry(index);
    const known = this.#positions.get(conversation);
    if (known !== undefined) return known;
    const place = this.#conversations.add(conversation);
    this.#positions.set(conversation, place);
    if ((place + 1) * FIELDS > this.#fields.length) {
      this.#fields = doubleCapacity(this.#fields, Float64Array);
      this.#chains = doubleCapacity(this.#chains, Int32Array);
    }
    this.#fields.fill(0, place * FIELDS, (place + 1) * FIELDS);
    this.#chains.fill(NONE, place * 3, place * 3 + 2);
    this.#chains[place * 3 + 2] = 0;
    return place;
  }
}

function doubleCapacity<T extends Float64Array | Int32Array>(
  from: T,
  make: new (length: number) => T,
): T {
  const into = new make(from.length * 2);
  into.set(from);
  return into;
}
