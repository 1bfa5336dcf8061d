/**
 * Tracks resident (in-memory) conversations: where their units are stored, their pin counts, their LRU order, and which
 * units have changed since the last flush. This module only manages units and the links between them, and is not aware
 * of command semantics.
 *
 * Each resident conversation is identified by a number that is stable for as long as it stays in memory. Its units
 * (units.ts) are addressed by refs. A small conversation is stored as a single value, with the sender records after the
 * header (stored-header.ts). Other conversations store each unit under its own key.
 */
import { EMPTY } from '../../core/bytes.ts';
import { NO_ID } from '../../core/commands/command.ts';
import { invariant } from '../../core/invariant.ts';
import type { Arena } from './arena.ts';
import type { DirtyUnit, StateUnit } from './contract.ts';
import {
  HeaderCursor,
  HEADER_FIXED_BYTES,
  HEADER_FLAG,
  INLINE_SLOTS_MAX,
  PAGE_SLOTS,
} from './header.ts';
import { IdTable } from './id-table.ts';
import { MEMBER_BYTES } from './member.ts';
import { PAGE_FIXED_BYTES, PAGE_VERSION } from './member-page.ts';
import { IdWords } from './packed.ts';
import { RecencyList } from './recency-list.ts';
import { RowAllocator } from './row-allocator.ts';
import {
  INLINE_BYTES_MAX,
  INLINE_PREFIX_BYTES,
  writeInlinePrefix,
  readStoredHeader,
} from './stored-header.ts';
import { UNIT_KIND, UNIT_PREFIX_BYTES, Units, type UnitLocation } from './units.ts';

/**
 * Per-conversation flags. A conversation is in `#changed` if any of its units has changed, and in `#taken` if a flush
 * has picked up its units but they are not durable yet.
 */
const IN_CHANGED = 1;
const IN_TAKEN = 2;

/** Additional state for a group whose members do not fit in its header. */
interface LargeGroup {
  /** Page refs, indexed by page number. */
  readonly pages: number[];
  /** Sender record refs, indexed by slot. 0 means that the member has never sent anything. */
  readonly senders: number[];
}

export class Residents {
  readonly #units: Units = new Units();
  readonly arena: Arena = this.#units.arena;
  readonly #table: IdTable = new IdTable();
  /** Maps (user, resident) to a slot for large groups. Small groups are scanned instead. */
  readonly #slots: IdTable = new IdTable();
  readonly #groups: Map<number, LargeGroup> = new Map();
  readonly #recency: RecencyList = new RecencyList();
  readonly #words: IdWords = new IdWords();
  readonly #header: HeaderCursor = new HeaderCursor();
  readonly #free: number[] = [];
  #next = 1;
  #ids: Uint8Array = new Uint8Array(16 * 64);
  #headers: Int32Array = new Int32Array(64);
  /** The first sender record of each small conversation. The remaining records form a linked list from it. */
  #senders: Int32Array = new Int32Array(64);
  #pins: Uint32Array = new Uint32Array(64);
  #flags: Uint8Array = new Uint8Array(64);
  #changed: number[] = [];
  #taken: number[] = [];
  readonly #copies: RowAllocator;

  constructor() {
    this.#copies = new RowAllocator();
  }

  get count(): number {
    return this.#table.size;
  }

  /** Returns the resident number for the ID at the given offset, or 0 if the conversation is not resident. */
  find(bytes: Uint8Array, at: number): number {
    const found = this.#table.find(this.#words.read(bytes, at), 0);
    return found < 0 ? 0 : found;
  }

  /** Adds an empty resident conversation. It is treated as nonexistent until its header is created. */
  admit(id: Uint8Array): number {
    const resident = this.#free.pop() ?? this.#next++;
    if (resident >= this.#headers.length) this.#grow();
    this.#table.insert(this.#words.read(id, 0), 0, resident);
    this.#ids.set(id, resident * 16);
    this.#headers[resident] = 0;
    this.#senders[resident] = 0;
    this.#pins[resident] = 0;
    this.#flags[resident] = 0;
    this.#recency.add(resident);
    return resident;
  }

  /** Loads a stored conversation into memory. An empty unit list means that the conversation does not exist. */
  load(id: Uint8Array, units: readonly StateUnit[]): number {
    const resident = this.admit(id);
    const header = units.find((unit) => unit.kind === UNIT_KIND.header);
    if (header === undefined) {
      invariant(units.length === 0, 'residents.units-have-a-header', { units: units.length });
      return resident;
    }
    const stored = readStoredHeader(header.value);
    this.#restore(resident, { ...header, value: stored.header }, 0);
    this.seekHeader(resident, this.#header);
    if (this.#header.isPaged) this.#restorePages(resident, units);
    for (const { slot, user, value } of stored.senders)
      this.#restore(resident, { kind: UNIT_KIND.sender, page: 0, user, value }, slot);
    for (const unit of units) {
      if (unit.kind !== UNIT_KIND.sender) continue;
      const slot = this.findSlot(resident, this.#header, unit.user, 0);
      invariant(slot >= 0, 'residents.sender-has-a-slot', { units: units.length });
      this.#restore(resident, unit, slot);
    }
    return resident;
  }

  /**
   * Evicts a conversation from memory. Does nothing and returns false if the conversation is pinned or has changes that
   * are not durable yet.
   */
  evict(resident: number): boolean {
    if (!this.isEvictable(resident)) return false;
    const group = this.#groups.get(resident);
    if (group !== undefined) this.#unindexSlots(resident, group);
    this.#forEachUnit(resident, (ref) => this.arena.free(ref));
    this.#groups.delete(resident);
    this.#table.remove(this.#words.read(this.#ids, resident * 16), 0);
    this.#recency.remove(resident);
    this.#headers[resident] = 0;
    this.#free.push(resident);
    return true;
  }

  isEvictable(resident: number): boolean {
    return this.#pins[resident] === 0 && this.#flags[resident] === 0;
  }

  /** Calls `each` for every evictable conversation, least recently used first, until it returns false. */
  forEachEvictable(each: (resident: number) => boolean): void {
    this.#recency.forEachOldest((resident) => !this.isEvictable(resident) || each(resident));
  }

  touch(resident: number): void {
    this.#recency.touch(resident);
  }

  /** Returns a copy of the resident's conversation ID. */
  getId(resident: number): Uint8Array {
    return this.#ids.slice(resident * 16, resident * 16 + 16);
  }

  pin(resident: number): void {
    this.#pins[resident] = (this.#pins[resident] ?? 0) + 1;
  }

  /** Replay applies commands without pinning, so unpinning a conversation that is not pinned is a no-op. */
  unpin(resident: number): void {
    const pins = this.#pins[resident] ?? 0;
    if (pins > 0) this.#pins[resident] = pins - 1;
  }

  // ---- Units

  getHeaderRef(resident: number): number {
    return this.#headers[resident] ?? 0;
  }

  seekHeader(resident: number, cursor: HeaderCursor): void {
    const ref = this.#headers[resident] ?? 0;
    cursor.seek(this.arena.getChunk(ref), this.arena.getOffset(ref) + UNIT_PREFIX_BYTES);
  }

  getPageRef(resident: number, page: number): number {
    const ref = this.#groups.get(resident)?.pages[page] ?? 0;
    invariant(ref !== 0, 'residents.page-resident', { resident, page });
    return ref;
  }

  getPageCount(resident: number): number {
    return this.#groups.get(resident)?.pages.length ?? 0;
  }

  /** Returns the ref of the sender record for the given slot, or 0 if that member has never sent anything. */
  getSenderRef(resident: number, slot: number): number {
    const group = this.#groups.get(resident);
    if (group !== undefined) return group.senders[slot] ?? 0;
    for (let ref = this.#senders[resident] ?? 0; ref !== 0; ref = this.#units.getNext(ref))
      if (this.#units.getPosition(ref) === slot) return ref;
    return 0;
  }

  /**
   * Returns the user's slot, or -1 if the user does not have one. Current members, former members and blocked
   * non-members all have slots.
   */
  findSlot(resident: number, header: HeaderCursor, user: Uint8Array, at: number): number {
    const words = this.#words.read(user, at);
    if (header.isPaged) return this.#slots.find(words, resident);
    let member = header.at + HEADER_FIXED_BYTES;
    const slots = header.slotCount;
    for (let slot = 0; slot < slots; slot++, member += MEMBER_BYTES)
      if (words.equals(header.view, member)) return slot;
    return -1;
  }

  /** Creates a zero-filled unit and marks it dirty. `place` is the page number or the sender's slot. */
  createUnit(
    resident: number,
    unit: UnitLocation & { readonly user: Uint8Array },
    length: number,
  ): number {
    const ref = this.#units.allocate(unit, length);
    this.#units.getBytes(ref).fill(0);
    this.#link(resident, ref, unit);
    this.markChanged(resident, ref);
    if (unit.kind === UNIT_KIND.sender) this.#checkSendersSize(resident);
    return ref;
  }

  /**
   * Replaces `remove` bytes at the offset with `insert` zeros and returns the unit's ref. The ref may change, so
   * cursors on the unit must be repositioned.
   */
  splice(
    resident: number,
    ref: number,
    change: { readonly offset: number; readonly remove: number; readonly insert: number },
  ): number {
    const result = this.#units.splice(ref, change);
    if (result !== ref) {
      this.#relink(resident, ref, result);
      this.arena.free(ref);
    }
    this.markChanged(resident, result);
    if (this.#units.getKind(result) === UNIT_KIND.sender) this.#checkSendersSize(resident);
    return result;
  }

  markChanged(resident: number, ref: number): void {
    this.#units.setChanged(ref, true);
    const flags = this.#flags[resident] ?? 0;
    if ((flags & IN_CHANGED) !== 0) return;
    this.#flags[resident] = flags | IN_CHANGED;
    this.#changed.push(resident);
  }

  /** Called when the members no longer fit in the header. From then on, members are looked up in a table. */
  promoteToLarge(resident: number): void {
    this.#separateSenders(resident);
    this.#createGroupTables(resident);
  }

  #createGroupTables(resident: number): void {
    const senders: number[] = [];
    for (let ref = this.#senders[resident] ?? 0; ref !== 0; ref = this.#units.getNext(ref))
      senders[this.#units.getPosition(ref)] = ref;
    for (let slot = 0; slot < INLINE_SLOTS_MAX; slot++) senders[slot] ??= 0;
    this.#groups.set(resident, { pages: [], senders });
    this.#senders[resident] = 0;
  }

  /** Adds a member of a large group to the lookup table. */
  indexSlot(resident: number, user: Uint8Array, slot: number): void {
    this.#slots.insert(this.#words.read(user, 0), resident, slot);
  }

  // ---- Flushing

  /** Returns copies of all units that changed since the last call and need to be stored. */
  takeChanged(): DirtyUnit[] {
    const units: DirtyUnit[] = [];
    for (const resident of this.#changed) {
      const conversation = this.getId(resident);
      this.seekHeader(resident, this.#header);
      if (this.#header.areSendersApart)
        this.#forEachUnit(resident, (ref) => this.#takeUnit(conversation, ref, units));
      else units.push(this.#takeCombined(conversation, resident));
      const flags = this.#flags[resident] ?? 0;
      if ((flags & IN_TAKEN) === 0) this.#taken.push(resident);
      this.#flags[resident] = IN_TAKEN;
    }
    this.#changed = [];
    return units;
  }

  /** Called once the units returned by `takeChanged` are durable. Units that have changed again in the meantime stay dirty. */
  onFlushed(): void {
    for (const resident of this.#taken)
      this.#flags[resident] = (this.#flags[resident] ?? 0) & ~IN_TAKEN;
    this.#taken = [];
  }

  #takeUnit(conversation: Uint8Array, ref: number, units: DirtyUnit[]): void {
    if (!this.#units.isChanged(ref)) return;
    this.#units.setChanged(ref, false);
    const kind = this.#units.getKind(ref);
    // Copy the unit and its prefix together into a shared chunk. Allocating a buffer per unit would dominate the cost.
    const whole = this.#units.getBlock(ref);
    const copy = this.#copy(whole.length);
    copy.set(whole);
    const value = copy.subarray(UNIT_PREFIX_BYTES);
    const page = kind === UNIT_KIND.page ? this.#units.getPosition(ref) : 0;
    const user = kind === UNIT_KIND.sender ? copy.subarray(16, UNIT_PREFIX_BYTES) : EMPTY;
    units.push({ conversation, kind, page, user, value });
  }

  /**
   * Concatenates the header and the sender records. Records are sorted by slot so that the output does not depend on
   * which member posted first.
   */
  #takeCombined(conversation: Uint8Array, resident: number): DirtyUnit {
    const header = this.getHeaderRef(resident);
    const senders: number[] = [];
    let length = this.#units.getLength(header);
    this.#forEachSender(resident, (ref) => {
      senders.push(ref);
      length += INLINE_PREFIX_BYTES + this.#units.getLength(ref);
    });
    if (senders.length > 1)
      senders.sort((a, b) => this.#units.getPosition(a) - this.#units.getPosition(b));
    const value = this.#copy(length);
    let at = this.#takeInto(header, value, 0);
    for (const ref of senders) {
      writeInlinePrefix(value, at, this.#units.getPosition(ref), this.#units.getLength(ref));
      at = this.#takeInto(ref, value, at + INLINE_PREFIX_BYTES);
    }
    return { conversation, kind: UNIT_KIND.header, page: 0, user: EMPTY, value };
  }

  /** Copies a unit's bytes and returns the end offset. */
  #takeInto(ref: number, value: Uint8Array, at: number): number {
    const bytes = this.#units.getBytes(ref);
    value.set(bytes, at);
    return at + bytes.length;
  }

  #copy(length: number): Uint8Array {
    this.#copies.allocate(length);
    return this.#copies.chunk.bytes.subarray(this.#copies.at, this.#copies.at + length);
  }

  // ---- Internals

  #forEachUnit(resident: number, each: (ref: number) => void): void {
    const header = this.#headers[resident] ?? 0;
    if (header === 0) return;
    each(header);
    const group = this.#groups.get(resident);
    if (group !== undefined) {
      for (const ref of group.pages) each(ref);
      for (const ref of group.senders) if (ref !== 0) each(ref);
      return;
    }
    this.#forEachSender(resident, each);
  }

  /** Calls `each` for every sender record of a small conversation. */
  #forEachSender(resident: number, each: (ref: number) => void): void {
    for (let ref = this.#senders[resident] ?? 0; ref !== 0;) {
      const next = this.#units.getNext(ref);
      each(ref);
      ref = next;
    }
  }

  /** If the sender records grow too large to be stored after the header, moves them permanently to their own keys. */
  #checkSendersSize(resident: number): void {
    let bytes = 0;
    if (!this.#groups.has(resident))
      this.#forEachSender(resident, (ref) => void (bytes += this.#units.getLength(ref)));
    if (bytes > INLINE_BYTES_MAX) this.#separateSenders(resident);
  }

  #separateSenders(resident: number): void {
    this.seekHeader(resident, this.#header);
    if (this.#header.areSendersApart) return;
    this.#header.flags |= HEADER_FLAG.sendersApart;
    this.#forEachUnit(resident, (ref) => this.markChanged(resident, ref));
  }

  #restore(resident: number, unit: StateUnit, slot: number): void {
    const place = unit.kind === UNIT_KIND.page ? unit.page : slot;
    const user = unit.kind === UNIT_KIND.sender ? unit.user : NO_ID;
    const ref = this.#units.allocate({ kind: unit.kind, place, user }, unit.value.length);
    this.#units.getBytes(ref).set(unit.value);
    this.#link(resident, ref, { kind: unit.kind, place });
  }

  #restorePages(resident: number, units: readonly StateUnit[]): void {
    this.#createGroupTables(resident);
    const pages = units
      .filter((unit) => unit.kind === UNIT_KIND.page)
      .sort((a, b) => a.page - b.page);
    let slot = 0;
    for (const [number, page] of pages.entries()) {
      invariant(page.page === number && page.value[0] === PAGE_VERSION, 'residents.pages-dense', {
        page: page.page,
        number,
      });
      this.#restore(resident, page, 0);
      const count = page.value[1] ?? 0;
      for (let i = 0; i < count; i++, slot++) {
        const at = PAGE_FIXED_BYTES + i * MEMBER_BYTES;
        this.indexSlot(resident, page.value.subarray(at, at + 16), slot);
      }
    }
    invariant(slot === this.#header.slotCount, 'residents.pages-hold-all-slots', {
      slot,
      pages: pages.length,
    });
  }

  #link(resident: number, ref: number, unit: UnitLocation): void {
    if (unit.kind === UNIT_KIND.header) {
      this.#headers[resident] = ref;
      return;
    }
    const group = this.#groups.get(resident);
    if (unit.kind === UNIT_KIND.page) {
      invariant(group?.pages.length === unit.place, 'residents.pages-dense', { page: unit.place });
      group.pages.push(ref);
    } else if (group === undefined) {
      this.#units.setNext(ref, this.#senders[resident] ?? 0);
      this.#senders[resident] = ref;
    } else {
      for (let slot = group.senders.length; slot < unit.place; slot++) group.senders.push(0);
      group.senders[unit.place] = ref;
    }
  }

  /** Updates the references to a unit that has moved. */
  #relink(resident: number, from: number, to: number): void {
    const kind = this.#units.getKind(to);
    const place = this.#units.getPosition(to);
    const group = this.#groups.get(resident);
    if (kind === UNIT_KIND.header) this.#headers[resident] = to;
    else if (kind === UNIT_KIND.page && group !== undefined) group.pages[place] = to;
    else if (group !== undefined) group.senders[place] = to;
    else if (this.#senders[resident] === from) this.#senders[resident] = to;
    else {
      let before = this.#senders[resident] ?? 0;
      while (before !== 0 && this.#units.getNext(before) !== from)
        before = this.#units.getNext(before);
      invariant(before !== 0, 'residents.sender-linked', { resident });
      this.#units.setNext(before, to);
    }
  }

  #unindexSlots(resident: number, group: LargeGroup): void {
    for (const ref of group.pages) {
      const { bytes } = this.arena.getChunk(ref);
      const at = this.arena.getOffset(ref) + UNIT_PREFIX_BYTES;
      const count = bytes[at + 1] ?? 0;
      invariant(count <= PAGE_SLOTS, 'page.slots-within', { count });
      for (let i = 0; i < count; i++)
        this.#slots.remove(
          this.#words.read(bytes, at + PAGE_FIXED_BYTES + i * MEMBER_BYTES),
          resident,
        );
    }
  }

  #grow(): void {
    const size = this.#headers.length * 2;
    this.#ids = copyInto(this.#ids, new Uint8Array(size * 16));
    this.#headers = copyInto(this.#headers, new Int32Array(size));
    this.#senders = copyInto(this.#senders, new Int32Array(size));
    this.#pins = copyInto(this.#pins, new Uint32Array(size));
    this.#flags = copyInto(this.#flags, new Uint8Array(size));
  }
}

function copyInto<T extends Uint8Array | Int32Array | Uint32Array>(from: T, to: T): T {
  to.set(from);
  return to;
}
