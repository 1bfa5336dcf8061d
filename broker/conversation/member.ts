/**
 * A packed member slot: the user, membership interval and registers. It is part of the on-disk format of the header and
 * member pages, version 1.
 *
 *   Offset  Type      Field
 *   0       16 bytes  user ID
 *   16      u8        role
 *   17      u8        flags
 *   18      u8        notification setting
 *   19      u8        invitation number
 *   20      u32       inviter's slot plus 1
 *   24      u48       row at which the member joined
 *   30      u48       row at which the member left
 *   36      u48       row at which the member's history starts
 *   42      u48       time at which the member joined
 *   48      u48       delivery marker
 *   54      u48       read marker
 *   60      u48       timestamp of the delivery marker
 *   66      u48       timestamp of the read marker
 *   72      u48       ordinal at the read marker
 *   78      u48       number of the member's own countable rows at the read marker
 *   84      u48       mention-all ordinal at the read marker
 *   90      u48       number of the member's own mention-all rows at the read marker
 *   96      u48       time until which the conversation is muted
 *   102     u48       row through which the member has cleared the history
 *   108     u48       log index of the member's last change
 *   114     u8        length of the delivery marker's history (marker-history.ts)
 *   115     u8        length of the read marker's history
 *
 * The interval is [joined, left). Only the latest interval is stored, and nothing from earlier intervals is readable.
 */
import { EMPTY_CHUNK, readU48, writeU48, type Chunk } from './packed.ts';

export const MEMBER_BYTES = 116;
export const HISTORY_LENGTHS_AT = 114;

export const MEMBER_FLAG = {
  /** The user is a current member (the interval is open). */
  open: 1,
  archived: 2,
  pinned: 4,
  markedUnread: 8,
  /**
   * The user has been a member at some point. Not set if the user only has a slot because of a block in a direct
   * conversation that has no rows.
   */
  everJoined: 16,
  /**
   * Set if, as of the last marker update, the member hides their read receipts and therefore cannot see other users'
   * receipts.
   */
  hidesReads: 32,
  /** The member was removed and cannot rejoin through an open invitation. */
  removed: 64,
} as const;

/** Returns the total length of the marker histories of `count` consecutive slots, starting with the slot at `at`. */
export function sumHistoryBytes(bytes: Uint8Array, at: number, count: number): number {
  let total = 0;
  for (let i = 0, lengths = at + HISTORY_LENGTHS_AT; i < count; i++, lengths += MEMBER_BYTES)
    total += (bytes[lengths] ?? 0) + (bytes[lengths + 1] ?? 0);
  return total;
}

/** Reads and writes a member slot in place. The cursor must be repositioned after any operation that may move its unit. */
export class MemberCursor {
  view: DataView = EMPTY_CHUNK.view;
  bytes: Uint8Array = EMPTY_CHUNK.bytes;
  at = 0;
  slot = -1;

  seek(chunk: Chunk, at: number, slot: number): void {
    this.view = chunk.view;
    this.bytes = chunk.bytes;
    this.at = at;
    this.slot = slot;
  }

  /** Returns a view, not a copy. */
  get user(): Uint8Array {
    return this.bytes.subarray(this.at, this.at + 16);
  }
  /** A view of the entire slot. */
  get packed(): Uint8Array {
    return this.bytes.subarray(this.at, this.at + MEMBER_BYTES);
  }
  get role(): number {
    return this.bytes[this.at + 16] ?? 0;
  }
  set role(value: number) {
    this.bytes[this.at + 16] = value;
  }
  get flags(): number {
    return this.bytes[this.at + 17] ?? 0;
  }
  set flags(value: number) {
    this.bytes[this.at + 17] = value;
  }
  has(flag: number): boolean {
    return (this.flags & flag) !== 0;
  }
  setFlag(flag: number, isSet: boolean): void {
    this.flags = isSet ? this.flags | flag : this.flags & ~flag;
  }
  get isPresent(): boolean {
    return (this.flags & MEMBER_FLAG.open) !== 0;
  }
  get wasMember(): boolean {
    return (this.flags & MEMBER_FLAG.everJoined) !== 0;
  }
  /** Clears the member's private settings and delivery and read timestamps. */
  clearPrivateState(): void {
    this.setFlag(MEMBER_FLAG.archived | MEMBER_FLAG.pinned | MEMBER_FLAG.markedUnread, false);
    this.notify = 0;
    this.muteUntilMs = 0;
    this.clearedThrough = 0;
    this.deliveredTimeMs = 0;
    this.readTimeMs = 0;
  }
  get notify(): number {
    return this.bytes[this.at + 18] ?? 0;
  }
  set notify(value: number) {
    this.bytes[this.at + 18] = value;
  }
  /** The invitation through which the member joined (invitations.ts), or 0 if none. */
  get invitation(): number {
    return this.bytes[this.at + 19] ?? 0;
  }
  set invitation(value: number) {
    this.bytes[this.at + 19] = value;
  }
  /** The slot of the member who added this member, or -1 if none. */
  get inviterSlot(): number {
    return this.view.getUint32(this.at + 20, true) - 1;
  }
  set inviterSlot(value: number) {
    this.view.setUint32(this.at + 20, value + 1, true);
  }
  get joinSequence(): number {
    return readU48(this.view, this.at + 24);
  }
  set joinSequence(value: number) {
    writeU48(this.view, this.at + 24, value);
  }
  get leftSequence(): number {
    return readU48(this.view, this.at + 30);
  }
  set leftSequence(value: number) {
    writeU48(this.view, this.at + 30, value);
  }
  get historyFrom(): number {
    return readU48(this.view, this.at + 36);
  }
  set historyFrom(value: number) {
    writeU48(this.view, this.at + 36, value);
  }
  get joinTimeMs(): number {
    return readU48(this.view, this.at + 42);
  }
  set joinTimeMs(value: number) {
    writeU48(this.view, this.at + 42, value);
  }
  get deliveredThrough(): number {
    return readU48(this.view, this.at + 48);
  }
  set deliveredThrough(value: number) {
    writeU48(this.view, this.at + 48, value);
  }
  get readThrough(): number {
    return readU48(this.view, this.at + 54);
  }
  set readThrough(value: number) {
    writeU48(this.view, this.at + 54, value);
  }
  get deliveredTimeMs(): number {
    return readU48(this.view, this.at + 60);
  }
  set deliveredTimeMs(value: number) {
    writeU48(this.view, this.at + 60, value);
  }
  get readTimeMs(): number {
    return readU48(this.view, this.at + 66);
  }
  set readTimeMs(value: number) {
    writeU48(this.view, this.at + 66, value);
  }
  get ordinalAtRead(): number {
    return readU48(this.view, this.at + 72);
  }
  set ordinalAtRead(value: number) {
    writeU48(this.view, this.at + 72, value);
  }
  get ownAtRead(): number {
    return readU48(this.view, this.at + 78);
  }
  set ownAtRead(value: number) {
    writeU48(this.view, this.at + 78, value);
  }
  get mentionAllAtRead(): number {
    return readU48(this.view, this.at + 84);
  }
  set mentionAllAtRead(value: number) {
    writeU48(this.view, this.at + 84, value);
  }
  get ownMentionAllAtRead(): number {
    return readU48(this.view, this.at + 90);
  }
  set ownMentionAllAtRead(value: number) {
    writeU48(this.view, this.at + 90, value);
  }
  get muteUntilMs(): number {
    return readU48(this.view, this.at + 96);
  }
  set muteUntilMs(value: number) {
    writeU48(this.view, this.at + 96, value);
  }
  get clearedThrough(): number {
    return readU48(this.view, this.at + 102);
  }
  set clearedThrough(value: number) {
    writeU48(this.view, this.at + 102, value);
  }
  get ownChangeIndex(): number {
    return readU48(this.view, this.at + 108);
  }
  set ownChangeIndex(value: number) {
    writeU48(this.view, this.at + 108, value);
  }
}
