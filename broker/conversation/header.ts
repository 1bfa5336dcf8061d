/**
 * The packed conversation header. This is version 2 of the on-disk format, protected by golden tests. The stored value
 * may contain more data after the header (stored-header.ts).
 *
 *   Offset  Type      Field
 *   0       u8        version
 *   1       u8        kind (low two bits) and property bits
 *   2       u8        flags
 *   3       u8        settings
 *   4       u32       slow mode interval in ms
 *   8       u53       head
 *   16      u53       ordinal
 *   24      u53       mention-all ordinal
 *   32      u53       latest timestamp
 *   40      u53       creation time
 *   48      u53       last log index
 *   56      u53       last countable row
 *   64      u32       etag
 *   68      u32       number of rows with an overlay
 *   72      16 bytes  creator's user ID, which also determines the application
 *   88      u32       number of current members
 *   92      u32       number of member slots
 *   96      u32       number of owners
 *   100     u16       length of the name
 *   102     u16       length of the picture ID
 *   104     u32       number of mentions
 *   108     u16       number of buckets
 *   110     u16       number of deleted messages that a member had not read (deleted-unread.ts)
 *
 * The variable-length sections start at offset 112:
 * - The member slots (member.ts), unless they are stored in pages.
 * - The buckets, 16 bytes each: u16 number, u48 first sequence number, u48 first timestamp, two zero bytes.
 * - The name and the picture ID.
 * - The mentions, 8 bytes each: u16 slot, u48 sequence number.
 * - The deleted messages, 12 bytes each: u48 ordinal, u32 sender slot, u16 kind of entry (deleted-unread.ts).
 *
 * Optional sections follow, each present only if its flag or settings bit is set:
 * - Flag `more`: u48 first retained sequence number (0 if all rows are retained), u16 pin count, then the pins. Each
 *   pin takes 18 bytes: u48 sequence number, u48 row that pinned it, u48 timestamp of that row.
 * - Flag `about`: u16 description length, u16 invitation count, the description, then the invitations (invitations.ts).
 * - Flag `frozen`: for each member slot of a direct conversation, its markers as visible to others (frozen-markers.ts).
 *   These are four u48 values: the delivery marker, the read marker, and the timestamp of each.
 * - Settings bit `sealed`: u48 latest row that changed keys or members, u48 latest commit (encrypted-rows.ts).
 * - Settings bit `kept`: u48 retention period in ms (0 for the global default), u8 that is 1 if the operator set the
 *   period, one zero byte (update-conversation.ts).
 * - Settings bit `encryptedLater`: u48 row that turned on encryption (enable-encryption.ts).
 * - Settings bit `application`: u16 key length, u16 custom data length, the key, the data (application-data.ts).
 * - Settings bit `restrictions`: u16 count, then the bans and mutes (restrictions.ts).
 * - Property bit `section`: u32 message timer in seconds, u16 topic length and member rights, the topic (properties.ts).
 * - Property bit `controls`: u16 locked properties, u8 type length, the type (application-data.ts).
 *
 * The marker histories of the slots in the header come last (marker-history.ts).
 *
 * A new direct conversation takes 360 bytes. If it was blocked before the first message, its head is 0 and it is not
 * visible to anyone.
 */
import { readU53, writeU53 } from '../../core/bytes.ts';
import { invariant } from '../../core/invariant.ts';
import { MEMBER_BYTES, sumHistoryBytes } from './member.ts';
import { EMPTY_CHUNK, readU48, writeU48, type Chunk } from './packed.ts';

export const HEADER_VERSION = 2;
export const HEADER_FIXED_BYTES = 112;
export const BUCKET_BYTES = 16;
export const MENTION_BYTES = 8;
export const DELETED_BYTES = 12;
export const EXTENSION_BYTES = 8;
export const PIN_BYTES = 18;
export const ABOUT_BYTES = 4;
export const INVITATION_BYTES = 68;
export const FROZEN_BYTES = 24;
export const E2EE_BYTES = 12;
export const RETENTION_BYTES = 8;
export const ENCRYPTED_FROM_BYTES = 6;
export const APPLICATION_BYTES = 4;
export const RESTRICTION_COUNT_BYTES = 2;
export const RESTRICTION_BYTES = 24;
export const PROPERTIES_BYTES = 6;
export const CONTROLS_BYTES = 3;
/** Rows are stored in 30-day buckets. The header lists the non-empty buckets. */
export const BUCKET_MS: number = 30 * 24 * 3_600_000;
/** The maximum number of member slots stored in the header. Once a conversation exceeds this, its slots move to pages permanently. */
export const INLINE_SLOTS_MAX = 16;
export const PAGE_SLOTS = 64;

/** Stored from feature level `groupDms` on. */
export const HEADER_KIND = { groupDm: 0, direct: 1, group: 2, shardSettings: 3 } as const;

const KIND_MASK = 3;

/** These bits share a byte with the kind. */
export const PROPERTY_BIT = {
  channel: 4,
  archived: 8,
  isDefault: 16,
  section: 32,
  /** The conversation has a type or locks. This bit and the next require feature level `applications`. */
  controls: 64,
  deleted: 128,
} as const;

/** These bits share a u16 with the topic's length. */
export const MEMBER_RIGHT = { pin: 0x4000, topic: 0x8000 } as const;
const RIGHTS_MASK = MEMBER_RIGHT.pin | MEMBER_RIGHT.topic;

export const HEADER_FLAG = {
  closed: 1,
  /** In a direct conversation, set if the user in this slot has blocked the other user. */
  blockedBySlot0: 2,
  blockedBySlot1: 4,
  /** Set if members are stored in pages. This implies that sender records are stored separately. */
  paged: 8,
  /** Sender records are stored under their own keys instead of after the header. */
  sendersApart: 16,
  /** A message has been pinned or the history has been trimmed. */
  more: 32,
  /** The group has, or had, a description or invitations. */
  about: 64,
  /** One user in a direct conversation has blocked the other. */
  frozen: 128,
} as const;

export const SETTINGS_BIT = {
  historyAll: 1,
  sendAdminsOnly: 2,
  addMembersToo: 4,
  /** Content is permanently end-to-end encrypted. */
  sealed: 8,
  /** The conversation has, or had, its own retention period. */
  kept: 16,
  /** Encryption was turned on after the first row. */
  encryptedLater: 32,
  /** The group has a key or custom data. This bit and the next also require feature level `hardening`. */
  application: 64,
  /** The group has bans or mutes. */
  restrictions: 128,
} as const;

/** Reads and writes a header in place. The cursor must be repositioned after any operation that may move the unit. */
export class HeaderCursor {
  view: DataView = EMPTY_CHUNK.view;
  bytes: Uint8Array = EMPTY_CHUNK.bytes;
  at = 0;

  seek(chunk: Chunk, at: number): void {
    this.view = chunk.view;
    this.bytes = chunk.bytes;
    this.at = at;
    invariant(this.bytes[at] === HEADER_VERSION, 'header.version-known', () => ({
      version: this.bytes[at] ?? 0,
    }));
  }

  get kind(): number {
    return (this.bytes[this.at + 1] ?? 0) & KIND_MASK;
  }
  set kind(value: number) {
    this.bytes[this.at + 1] = value | this.propertyBits;
  }
  get propertyBits(): number {
    return (this.bytes[this.at + 1] ?? 0) & ~KIND_MASK;
  }
  set propertyBits(value: number) {
    this.bytes[this.at + 1] = this.kind | value;
  }
  get isChannel(): boolean {
    return (this.propertyBits & PROPERTY_BIT.channel) !== 0;
  }
  get isArchived(): boolean {
    return (this.propertyBits & PROPERTY_BIT.archived) !== 0;
  }
  get isDeleted(): boolean {
    return (this.propertyBits & PROPERTY_BIT.deleted) !== 0;
  }
  get isDirect(): boolean {
    return this.kind === HEADER_KIND.direct;
  }
  get isGroupDm(): boolean {
    return this.kind === HEADER_KIND.groupDm;
  }
  get flags(): number {
    return this.bytes[this.at + 2] ?? 0;
  }
  set flags(value: number) {
    this.bytes[this.at + 2] = value;
  }
  get isPaged(): boolean {
    return (this.flags & HEADER_FLAG.paged) !== 0;
  }
  get areSendersApart(): boolean {
    return (this.flags & HEADER_FLAG.sendersApart) !== 0;
  }
  get isClosed(): boolean {
    return (this.flags & HEADER_FLAG.closed) !== 0;
  }
  get isBlocked(): boolean {
    return (this.flags & (HEADER_FLAG.blockedBySlot0 | HEADER_FLAG.blockedBySlot1)) !== 0;
  }
  get settings(): number {
    return this.bytes[this.at + 3] ?? 0;
  }
  set settings(value: number) {
    this.bytes[this.at + 3] = value;
  }
  get slowModeMs(): number {
    return this.view.getUint32(this.at + 4, true);
  }
  set slowModeMs(value: number) {
    this.view.setUint32(this.at + 4, value, true);
  }
  get head(): number {
    return readU53(this.view, this.at + 8);
  }
  set head(value: number) {
    writeU53(this.view, this.at + 8, value);
  }
  get ordinal(): number {
    return readU53(this.view, this.at + 16);
  }
  set ordinal(value: number) {
    writeU53(this.view, this.at + 16, value);
  }
  get mentionAllOrdinal(): number {
    return readU53(this.view, this.at + 24);
  }
  set mentionAllOrdinal(value: number) {
    writeU53(this.view, this.at + 24, value);
  }
  get lastTimeMs(): number {
    return readU53(this.view, this.at + 32);
  }
  set lastTimeMs(value: number) {
    writeU53(this.view, this.at + 32, value);
  }
  get createTimeMs(): number {
    return readU53(this.view, this.at + 40);
  }
  set createTimeMs(value: number) {
    writeU53(this.view, this.at + 40, value);
  }
  get lastIndex(): number {
    return readU53(this.view, this.at + 48);
  }
  set lastIndex(value: number) {
    writeU53(this.view, this.at + 48, value);
  }
  get lastMessageSequence(): number {
    return readU53(this.view, this.at + 56);
  }
  set lastMessageSequence(value: number) {
    writeU53(this.view, this.at + 56, value);
  }
  /** Incremented on every change to a field that PATCH can modify. */
  get etag(): number {
    return this.view.getUint32(this.at + 64, true);
  }
  set etag(value: number) {
    this.view.setUint32(this.at + 64, value, true);
  }
  get overlayCount(): number {
    return this.view.getUint32(this.at + 68, true);
  }
  set overlayCount(value: number) {
    this.view.setUint32(this.at + 68, value, true);
  }
  /** Returns a view, not a copy. */
  get creator(): Uint8Array {
    return this.bytes.subarray(this.at + 72, this.at + 88);
  }
  set creator(user: Uint8Array) {
    this.bytes.set(user, this.at + 72);
  }
  get memberCount(): number {
    return this.view.getUint32(this.at + 88, true);
  }
  set memberCount(value: number) {
    this.view.setUint32(this.at + 88, value, true);
  }
  /** The number of current and former members. Slots are never reassigned to another user. */
  get slotCount(): number {
    return this.view.getUint32(this.at + 92, true);
  }
  set slotCount(value: number) {
    this.view.setUint32(this.at + 92, value, true);
  }
  get ownerCount(): number {
    return this.view.getUint32(this.at + 96, true);
  }
  set ownerCount(value: number) {
    this.view.setUint32(this.at + 96, value, true);
  }
  get nameBytes(): number {
    return this.view.getUint16(this.at + 100, true);
  }
  set nameBytes(value: number) {
    this.view.setUint16(this.at + 100, value, true);
  }
  get pictureBytes(): number {
    return this.view.getUint16(this.at + 102, true);
  }
  set pictureBytes(value: number) {
    this.view.setUint16(this.at + 102, value, true);
  }
  get mentionCount(): number {
    return this.view.getUint32(this.at + 104, true);
  }
  set mentionCount(value: number) {
    this.view.setUint32(this.at + 104, value, true);
  }
  get bucketCount(): number {
    return this.view.getUint16(this.at + 108, true);
  }
  set bucketCount(value: number) {
    this.view.setUint16(this.at + 108, value, true);
  }

  get deletedCount(): number {
    return this.view.getUint16(this.at + 110, true);
  }
  set deletedCount(value: number) {
    this.view.setUint16(this.at + 110, value, true);
  }

  get hasMore(): boolean {
    return (this.flags & HEADER_FLAG.more) !== 0;
  }
  get pinCount(): number {
    return this.hasMore ? this.view.getUint16(this.at + this.moreOffset + 6, true) : 0;
  }
  set pinCount(value: number) {
    this.view.setUint16(this.at + this.moreOffset + 6, value, true);
  }
  /** Rows below this sequence number have been trimmed. 0 if nothing has been trimmed. */
  get firstKept(): number {
    return this.hasMore ? readU48(this.view, this.at + this.moreOffset) : 0;
  }
  set firstKept(value: number) {
    writeU48(this.view, this.at + this.moreOffset, value);
  }

  get hasAbout(): boolean {
    return (this.flags & HEADER_FLAG.about) !== 0;
  }
  get descriptionBytes(): number {
    return this.hasAbout ? this.view.getUint16(this.at + this.aboutOffset, true) : 0;
  }
  set descriptionBytes(value: number) {
    this.view.setUint16(this.at + this.aboutOffset, value, true);
  }
  get invitationCount(): number {
    return this.hasAbout ? this.view.getUint16(this.at + this.aboutOffset + 2, true) : 0;
  }
  set invitationCount(value: number) {
    this.view.setUint16(this.at + this.aboutOffset + 2, value, true);
  }

  // Offsets from the start of the unit.
  get bucketsOffset(): number {
    return HEADER_FIXED_BYTES + (this.isPaged ? 0 : this.slotCount * MEMBER_BYTES);
  }
  get nameOffset(): number {
    return this.bucketsOffset + this.bucketCount * BUCKET_BYTES;
  }
  get pictureOffset(): number {
    return this.nameOffset + this.nameBytes;
  }
  get mentionsOffset(): number {
    return this.pictureOffset + this.pictureBytes;
  }
  get deletedOffset(): number {
    return this.mentionsOffset + this.mentionCount * MENTION_BYTES;
  }
  get moreOffset(): number {
    return this.deletedOffset + this.deletedCount * DELETED_BYTES;
  }
  get aboutOffset(): number {
    return this.moreOffset + (this.hasMore ? EXTENSION_BYTES + this.pinCount * PIN_BYTES : 0);
  }
  get descriptionOffset(): number {
    return this.aboutOffset + ABOUT_BYTES;
  }
  get invitationsOffset(): number {
    return this.descriptionOffset + this.descriptionBytes;
  }
  get hasFrozen(): boolean {
    return (this.flags & HEADER_FLAG.frozen) !== 0;
  }
  get frozenOffset(): number {
    if (!this.hasAbout) return this.aboutOffset;
    return this.invitationsOffset + this.invitationCount * INVITATION_BYTES;
  }
  get isSealed(): boolean {
    return (this.settings & SETTINGS_BIT.sealed) !== 0;
  }
  /** The latest row that changed keys or members. This and the next field exist only in end-to-end encrypted conversations. */
  get mlsEpoch(): number {
    return readU48(this.view, this.at + this.sealedOffset);
  }
  set mlsEpoch(value: number) {
    writeU48(this.view, this.at + this.sealedOffset, value);
  }
  /** The latest row that changed the keys. */
  get mlsCommit(): number {
    return readU48(this.view, this.at + this.sealedOffset + 6);
  }
  set mlsCommit(value: number) {
    writeU48(this.view, this.at + this.sealedOffset + 6, value);
  }
  get sealedOffset(): number {
    return this.frozenOffset + (this.hasFrozen ? this.slotCount * FROZEN_BYTES : 0);
  }
  get hasKept(): boolean {
    return (this.settings & SETTINGS_BIT.kept) !== 0;
  }
  /** 0 means the global default retention period. */
  get keepMs(): number {
    return this.hasKept ? readU48(this.view, this.at + this.keptOffset) : 0;
  }
  set keepMs(value: number) {
    writeU48(this.view, this.at + this.keptOffset, value);
  }
  get isKeptByOperator(): boolean {
    return this.hasKept && this.bytes[this.at + this.keptOffset + 6] === 1;
  }
  set isKeptByOperator(value: boolean) {
    this.bytes[this.at + this.keptOffset + 6] = value ? 1 : 0;
  }
  get keptOffset(): number {
    return this.sealedOffset + (this.isSealed ? E2EE_BYTES : 0);
  }
  get isEncryptedLater(): boolean {
    return (this.settings & SETTINGS_BIT.encryptedLater) !== 0;
  }
  /** The row that turned on encryption, or 0 if the conversation was always encrypted or is not encrypted. */
  get encryptedFrom(): number {
    return this.isEncryptedLater ? readU48(this.view, this.at + this.encryptedFromOffset) : 0;
  }
  set encryptedFrom(value: number) {
    writeU48(this.view, this.at + this.encryptedFromOffset, value);
  }
  get encryptedFromOffset(): number {
    return this.keptOffset + (this.hasKept ? RETENTION_BYTES : 0);
  }
  get hasApplicationData(): boolean {
    return (this.settings & SETTINGS_BIT.application) !== 0;
  }
  get applicationOffset(): number {
    return this.encryptedFromOffset + (this.isEncryptedLater ? ENCRYPTED_FROM_BYTES : 0);
  }
  /** The length of the section that holds the key and the custom data. */
  get applicationBytes(): number {
    if (!this.hasApplicationData) return 0;
    const at = this.at + this.applicationOffset;
    return APPLICATION_BYTES + this.view.getUint16(at, true) + this.view.getUint16(at + 2, true);
  }
  get hasRestrictions(): boolean {
    return (this.settings & SETTINGS_BIT.restrictions) !== 0;
  }
  get restrictionsOffset(): number {
    return this.applicationOffset + this.applicationBytes;
  }
  get restrictionCount(): number {
    return this.hasRestrictions ? this.view.getUint16(this.at + this.restrictionsOffset, true) : 0;
  }
  get hasPropertiesSection(): boolean {
    return (this.propertyBits & PROPERTY_BIT.section) !== 0;
  }
  get messageTimerS(): number {
    return this.hasPropertiesSection
      ? this.view.getUint32(this.at + this.propertiesOffset, true)
      : 0;
  }
  /** A mask of `MEMBER_RIGHT` values. */
  get memberRights(): number {
    if (!this.hasPropertiesSection) return 0;
    return this.view.getUint16(this.at + this.propertiesOffset + 4, true) & RIGHTS_MASK;
  }
  get hasControls(): boolean {
    return (this.propertyBits & PROPERTY_BIT.controls) !== 0;
  }
  /** A mask of `LOCK_BIT` values. */
  get locks(): number {
    return this.hasControls ? this.view.getUint16(this.at + this.controlsOffset, true) : 0;
  }
  get historiesOffset(): number {
    const offset = this.controlsOffset;
    if (!this.hasControls) return offset;
    return offset + CONTROLS_BYTES + this.view.getUint8(this.at + offset + 2);
  }
  get controlsOffset(): number {
    const offset = this.propertiesOffset;
    if (!this.hasPropertiesSection) return offset;
    return (
      offset + PROPERTIES_BYTES + (this.view.getUint16(this.at + offset + 4, true) & ~RIGHTS_MASK)
    );
  }
  get propertiesOffset(): number {
    if (!this.hasRestrictions) return this.restrictionsOffset;
    return (
      this.restrictionsOffset + RESTRICTION_COUNT_BYTES + this.restrictionCount * RESTRICTION_BYTES
    );
  }
  /** The expected total length of the unit in bytes. */
  get lengthBytes(): number {
    // A corrupt header can claim billions of slots.
    const slots = this.isPaged ? 0 : Math.min(this.slotCount, PAGE_SLOTS);
    return this.historiesOffset + sumHistoryBytes(this.bytes, this.at + HEADER_FIXED_BYTES, slots);
  }

  /** The number of the latest bucket, or -1. */
  get lastBucket(): number {
    return this.bucketCount === 0 ? -1 : this.view.getUint16(this.at + this.nameOffset - 16, true);
  }
}

/** The settings byte of a group. */
export function encodeSettingsByte(settings: {
  readonly historyAll: boolean;
  readonly sendAdminsOnly: boolean;
  readonly addMembersToo: boolean;
}): number {
  return (
    (settings.historyAll ? SETTINGS_BIT.historyAll : 0) |
    (settings.sendAdminsOnly ? SETTINGS_BIT.sendAdminsOnly : 0) |
    (settings.addMembersToo ? SETTINGS_BIT.addMembersToo : 0)
  );
}
