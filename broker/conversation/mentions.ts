/**
 * Per-member row references. These are (slot, sequence) entries, stored in the unit that
 * contains the member's slot. Most entries refer to rows after the read marker that mention the member by name. Each
 * member has at most 256 of these. Beyond that limit, the oldest are dropped and the count stays at 256.
 *
 * The other entries refer to rows that the member has hidden (hidden-messages.ts). Their slot value includes the HIDDEN bit,
 * plus bits that indicate which unread counts include the row, so that it can be subtracted from those counts.
 */
import { MENTION_BYTES, PAGE_SLOTS, type HeaderCursor } from './header.ts';
import { MEMBER_BYTES, type MemberCursor } from './member.ts';
import { PAGE_FIXED_BYTES } from './member-page.ts';
import { EMPTY_CHUNK, readU48, writeU48 } from './packed.ts';
import type { Residents } from './residents.ts';
import { UNIT_PREFIX_BYTES } from './units.ts';

export const MENTIONS_MAX = 256;

const HIDDEN = 0x8000;
const HIDDEN_COUNTS = 0x4000;
const HIDDEN_MENTIONS_ALL = 0x2000;
/** Mask that extracts an entry's owner and kind. */
const OWNER: number = HIDDEN | 0xff;

export interface HiddenRow {
  readonly sequence: number;
  /** Whether the row is counted in `ordinal`, and whether it counts as a mention of everyone. */
  readonly message: boolean;
  readonly mentionAll: boolean;
}

/** The conversation in which the entries are stored. */
interface MentionHost {
  readonly residents: Residents;
  readonly resident: number;
  readonly header: HeaderCursor;
  readonly member: MemberCursor;
  spliceHeader(offset: number, remove: number, insert: number): void;
  seekMember(slot: number): void;
  findSlot(user: Uint8Array, at: number): number;
}

export class MentionList {
  readonly #host: MentionHost;
  #slot = 0;
  /** The slot's number within its unit, with HIDDEN set when accessing hidden rows. */
  #localSlot = 0;
  #view: DataView = EMPTY_CHUNK.view;
  #bytes: Uint8Array = EMPTY_CHUNK.bytes;
  /** The offset of the first entry, relative to the unit (`#offset`) and to the underlying buffer (`#at`). */
  #offset = 0;
  #at = 0;
  #count = 0;

  constructor(home: MentionHost) {
    this.#host = home;
  }

  add(slot: number, sequence: number): void {
    this.#seek(slot);
    if (this.#countSlotEntries() >= MENTIONS_MAX) this.#remove(0, this.#findOldest());
    this.#append(sequence, 0);
  }

  /** Drops all entries up to and including the given sequence number. Called when the read marker advances to that position. */
  drop(slot: number, through: number): void {
    this.#seek(slot);
    if (this.#count > 0) this.#remove(0, through);
  }

  /** Drops the mention entry for a row that was hidden, edited or deleted. */
  dropOne(slot: number, sequence: number): void {
    this.#seek(slot);
    if (this.#count > 0) this.#remove(sequence, sequence);
  }

  /** Drops the entries of a row that mentions these users, whose IDs are concatenated. */
  dropRow(users: Uint8Array, sequence: number): void {
    for (let at = 0; at < users.length; at += 16) {
      const slot = this.#host.findSlot(users, at);
      if (slot >= 0) this.dropOne(slot, sequence);
    }
  }

  count(slot: number): number {
    this.#seek(slot);
    return this.#countSlotEntries();
  }

  /** Returns the sequence numbers in ascending order. */
  list(slot: number): number[] {
    this.#seek(slot);
    const sequences: number[] = [];
    for (let i = 0; i < this.#count; i++)
      if (this.#isSlotEntry(i)) sequences.push(this.#readSequence(i));
    return sequences.sort((a, b) => a - b);
  }

  listHidden(slot: number): HiddenRow[] {
    this.#seek(slot, HIDDEN);
    const rows: HiddenRow[] = [];
    for (let i = 0; i < this.#count; i++) {
      if (!this.#isSlotEntry(i)) continue;
      const tag = this.#readTag(i);
      const message = (tag & HIDDEN_COUNTS) !== 0;
      const mentionAll = (tag & HIDDEN_MENTIONS_ALL) !== 0;
      rows.push({ sequence: this.#readSequence(i), message, mentionAll });
    }
    return rows;
  }

  hide(slot: number, sequence: number, counts: Omit<HiddenRow, 'sequence'>): void {
    this.#seek(slot, HIDDEN);
    const message = counts.message ? HIDDEN_COUNTS : 0;
    this.#append(sequence, message | (counts.mentionAll ? HIDDEN_MENTIONS_ALL : 0));
  }

  /** Drops the hidden entries up to `through`, because their rows are no longer visible anyway. */
  dropHidden(slot: number, through: number): void {
    this.#seek(slot, HIDDEN);
    if (this.#count > 0) this.#remove(0, through);
  }

  /**
   * Stops subtracting a hidden message from the unread counts. Called when the message is deleted for everyone, because
   * from then on the list of deleted messages excludes it from the counts.
   */
  uncountHidden(sequence: number): void {
    this.#retagHidden(sequence, (tag) => tag & OWNER);
  }

  /** Called when an edit adds or removes a mention of everyone in a message that members may have hidden. */
  setHiddenMentionAll(sequence: number, mentionsAll: boolean): void {
    this.#retagHidden(sequence, (tag) =>
      mentionsAll && (tag & HIDDEN_COUNTS) !== 0
        ? tag | HIDDEN_MENTIONS_ALL
        : tag & ~HIDDEN_MENTIONS_ALL,
    );
  }

  #retagHidden(sequence: number, retag: (tag: number) => number): void {
    const { header, residents, resident } = this.#host;
    const units = header.isPaged ? residents.getPageCount(resident) : 1;
    for (let unit = 0; unit < units; unit++) {
      this.#seek(unit * PAGE_SLOTS, HIDDEN);
      for (let i = 0; i < this.#count; i++) {
        if ((this.#readTag(i) & HIDDEN) === 0 || this.#readSequence(i) !== sequence) continue;
        this.#view.setUint16(this.#at + i * MENTION_BYTES, retag(this.#readTag(i)), true);
        const ref = header.isPaged
          ? residents.getPageRef(resident, unit)
          : residents.getHeaderRef(resident);
        residents.markChanged(resident, ref);
      }
    }
  }

  /** Removes the entries from a header and returns a copy of their bytes. */
  takeFromHeader(): Uint8Array {
    const { header } = this.#host;
    const offset = header.mentionsOffset;
    const from = header.at + offset;
    const taken = header.bytes.slice(from, from + header.mentionCount * MENTION_BYTES);
    header.mentionCount = 0;
    this.#host.spliceHeader(offset, taken.length, 0);
    return taken;
  }

  #append(sequence: number, flags: number): void {
    this.#splice(this.#offset + this.#count * MENTION_BYTES, 0, MENTION_BYTES);
    const at = this.#at + this.#count * MENTION_BYTES;
    this.#view.setUint16(at, this.#localSlot | flags, true);
    writeU48(this.#view, at + 2, sequence);
    this.#setCount(this.#count + 1);
  }

  #seek(slot: number, kind = 0): void {
    const { header, residents, resident } = this.#host;
    this.#slot = slot;
    if (!header.isPaged) {
      this.#localSlot = slot | kind;
      this.#view = header.view;
      this.#bytes = header.bytes;
      this.#offset = header.mentionsOffset;
      this.#at = header.at + this.#offset;
      this.#count = header.mentionCount;
      return;
    }
    const ref = residents.getPageRef(resident, Math.floor(slot / PAGE_SLOTS));
    const { bytes, view } = residents.arena.getChunk(ref);
    const unit = residents.arena.getOffset(ref) + UNIT_PREFIX_BYTES;
    this.#localSlot = (slot % PAGE_SLOTS) | kind;
    this.#view = view;
    this.#bytes = bytes;
    this.#offset = PAGE_FIXED_BYTES + (bytes[unit + 1] ?? 0) * MEMBER_BYTES;
    this.#at = unit + this.#offset;
    this.#count = view.getUint32(unit + 4, true);
  }

  #readTag(i: number): number {
    return this.#view.getUint16(this.#at + i * MENTION_BYTES, true);
  }

  #isSlotEntry(i: number): boolean {
    return (this.#readTag(i) & OWNER) === this.#localSlot;
  }

  #readSequence(i: number): number {
    return readU48(this.#view, this.#at + i * MENTION_BYTES + 2);
  }

  #countSlotEntries(): number {
    let own = 0;
    for (let i = 0; i < this.#count; i++) if (this.#isSlotEntry(i)) own += 1;
    return own;
  }

  #findOldest(): number {
    let oldest = Infinity;
    for (let i = 0; i < this.#count; i++)
      if (this.#isSlotEntry(i)) oldest = Math.min(oldest, this.#readSequence(i));
    return oldest;
  }

  #remove(from: number, through: number): void {
    const count = this.#count;
    let kept = 0;
    for (let i = 0; i < count; i++) {
      const sequence = this.#readSequence(i);
      if (this.#isSlotEntry(i) && sequence >= from && sequence <= through) continue;
      const entry = this.#at + i * MENTION_BYTES;
      if (kept < i)
        this.#bytes.copyWithin(this.#at + kept * MENTION_BYTES, entry, entry + MENTION_BYTES);
      kept += 1;
    }
    if (kept === count) return;
    this.#setCount(kept);
    this.#splice(this.#offset + kept * MENTION_BYTES, (count - kept) * MENTION_BYTES, 0);
  }

  /** Marks the unit as changed and locates it again, because it may have moved. */
  #splice(offset: number, remove: number, insert: number): void {
    const home = this.#host;
    if (home.header.isPaged) {
      const ref = home.residents.getPageRef(home.resident, Math.floor(this.#slot / PAGE_SLOTS));
      home.residents.splice(home.resident, ref, { offset, remove, insert });
      if (home.member.slot >= 0) home.seekMember(home.member.slot);
    } else home.spliceHeader(offset, remove, insert);
    this.#seek(this.#slot, this.#localSlot & HIDDEN);
  }

  #setCount(count: number): void {
    this.#count = count;
    if (this.#host.header.isPaged) this.#view.setUint32(this.#at - this.#offset + 4, count, true);
    else this.#host.header.mentionCount = count;
  }
}
