/** A zero-copy, read-only view of a resident conversation. */
import { getApplication, type ApplicationId } from '../../core/rules/application.ts';
import { sameBytes, text } from '../../core/bytes.ts';
import { isSystemUser, SYSTEM_USER } from '../../core/rules/system-user.ts';
import { GROUP_DM_MEMBERS_MAX } from '../../core/rules/group-dm.ts';
import type {
  ApplicationData,
  BucketView,
  ConversationView,
  InvitationView,
  MemberView,
  MyView,
  ReceiptCounter,
  ReceiptSpan,
  ReceiptTimes,
  Restriction,
} from './contract.ts';
import { countDeletedUnread } from './deleted-unread.ts';
import { getVisibleMarkers } from './frozen-markers.ts';
import { BUCKET_BYTES, SETTINGS_BIT } from './header.ts';
import { groupGuestsByInvitation, readInvitations } from './invitations.ts';
import { LiveConversation } from './live-conversation.ts';
import { findMarkerTime, MARKER } from './marker-history.ts';
import { MEMBER_FLAG, type MemberCursor } from './member.ts';
import { readU48 } from './packed.ts';
import { MENTIONS_MAX } from './mentions.ts';
import { listPins } from './pins.ts';
import { readProperties } from './properties.ts';
import { ReceiptTally } from './receipt-tally.ts';
import type { Residents } from './residents.ts';
import { getMembersMax } from './encrypted-rows.ts';
import type { ShardSettings } from './shard-settings.ts';
import { readApplicationData, readType } from './application-data.ts';
import { readRestrictions } from './restrictions.ts';
import type { Rejection } from './apply-context.ts';
import { checkSender } from './send.ts';
import { lookupKey } from './send-window.ts';
import { isUnnamedPair } from './unnamed-pair.ts';

const DIRECT_MEMBERS_MAX = 2;

export class ResidentView implements ConversationView {
  readonly #live: LiveConversation;
  readonly #settings: ShardSettings;
  #conversation: Uint8Array | undefined;

  /** The conversation must exist and be resident. */
  constructor(residents: Residents, resident: number, settings: ShardSettings) {
    this.#live = new LiveConversation(residents).open(resident);
    this.#settings = settings;
  }

  get conversation(): Uint8Array {
    return (this.#conversation ??= this.#live.residents.getId(this.#live.resident));
  }
  get kind(): 'direct' | 'group' {
    return this.#live.header.isDirect ? 'direct' : 'group';
  }
  get isGroupDm(): boolean {
    return this.#live.header.isGroupDm;
  }
  get groupDmUsers(): readonly Uint8Array[] {
    return this.#listGroupDmUsers((member) => member.isPresent);
  }
  get groupDmRemovedUsers(): readonly Uint8Array[] {
    return this.#listGroupDmUsers((member) => !member.isPresent && member.has(MEMBER_FLAG.removed));
  }
  get titleUsers(): readonly Uint8Array[] {
    return isUnnamedPair(this.#live, this.#settings.featureLevel)
      ? this.#listUsers((member) => member.isPresent)
      : this.groupDmUsers;
  }
  #listGroupDmUsers(isListed: (member: MemberCursor) => boolean): readonly Uint8Array[] {
    return this.isGroupDm ? this.#listUsers(isListed) : [];
  }
  #listUsers(isListed: (member: MemberCursor) => boolean): readonly Uint8Array[] {
    const live = this.#live;
    const users: Uint8Array[] = [];
    for (let slot = 0; slot < live.header.slotCount; slot++) {
      live.seekMember(slot);
      if (isListed(live.member)) users.push(live.member.user.slice());
    }
    return users.slice(0, GROUP_DM_MEMBERS_MAX);
  }
  get name(): string {
    const { header } = this.#live;
    const at = header.at + header.nameOffset;
    return text(header.bytes.subarray(at, at + header.nameBytes));
  }
  get description(): string {
    const { header } = this.#live;
    const at = header.at + header.descriptionOffset;
    return text(header.bytes.subarray(at, at + header.descriptionBytes));
  }
  get pictureMediaId(): string {
    const { header } = this.#live;
    const at = header.at + header.pictureOffset;
    return text(header.bytes.subarray(at, at + header.pictureBytes));
  }
  get properties(): ConversationView['properties'] {
    return readProperties(this.#live.header);
  }
  get applicationId(): ApplicationId {
    return getApplication(this.#live.header.creator);
  }
  get type(): string {
    return readType(this.#live.header);
  }
  get locks(): number {
    return this.#live.header.locks;
  }
  get isDeleted(): boolean {
    return this.#live.header.isDeleted;
  }
  get application(): ApplicationData {
    return readApplicationData(this.#live.header);
  }
  get applicationBytes(): number {
    return this.#live.header.applicationBytes;
  }
  get creator(): Uint8Array {
    const { creator } = this.#live.header;
    return (isSystemUser(creator) ? SYSTEM_USER : creator).slice();
  }
  get memberCount(): number {
    return this.#live.header.memberCount;
  }
  get membersMax(): number {
    const { header } = this.#live;
    if (header.isGroupDm) return Math.max(header.memberCount, GROUP_DM_MEMBERS_MAX);
    return header.isDirect ? DIRECT_MEMBERS_MAX : getMembersMax(this.#settings, header);
  }
  get settings(): ConversationView['settings'] {
    const { settings, slowModeMs } = this.#live.header;
    return {
      historyAll: (settings & SETTINGS_BIT.historyAll) !== 0,
      sendAdminsOnly: (settings & SETTINGS_BIT.sendAdminsOnly) !== 0,
      addMembersToo: (settings & SETTINGS_BIT.addMembersToo) !== 0,
      slowModeMs,
    };
  }
  get keeping(): ConversationView['keeping'] {
    const { keepMs, isKeptByOperator: byOperator } = this.#live.header;
    return { keepMs, byOperator };
  }
  get keys(): ConversationView['keys'] {
    const { header } = this.#live;
    return header.isSealed ? { mlsEpoch: header.mlsEpoch, mlsCommit: header.mlsCommit } : undefined;
  }
  get encryptedFrom(): number {
    return this.#live.header.encryptedFrom;
  }
  get blocked(): boolean {
    return this.#live.header.isBlocked;
  }
  get closed(): boolean {
    return this.#live.header.isClosed;
  }
  get firstKept(): number {
    return Math.max(this.#live.header.firstKept, 1);
  }
  get pins(): readonly number[] {
    return listPins(this.#live.header);
  }
  get epoch(): number {
    return this.#settings.epoch;
  }
  get head(): number {
    return this.#live.header.head;
  }
  get messageCount(): number {
    return this.#live.header.ordinal;
  }
  get lastMessageSequence(): number {
    return this.#live.header.lastMessageSequence;
  }
  get createTimeMs(): number {
    return this.#live.header.createTimeMs;
  }
  get lastTimeMs(): number {
    return this.#live.header.lastTimeMs;
  }
  get lastIndex(): number {
    return this.#live.header.lastIndex;
  }
  get version(): number {
    return this.#live.header.etag;
  }
  get overlayCount(): number {
    return this.#live.header.overlayCount;
  }
  get buckets(): readonly BucketView[] {
    const { header } = this.#live;
    const { view, bucketCount } = header;
    const buckets: BucketView[] = [];
    for (
      let at = header.at + header.bucketsOffset;
      buckets.length < bucketCount;
      at += BUCKET_BYTES
    )
      buckets.push({
        bucket: view.getUint16(at, true),
        firstSequence: readU48(view, at + 2),
        firstTimeMs: readU48(view, at + 8),
      });
    return buckets;
  }

  getUserChangeIndex(user: Uint8Array): number {
    return this.#live.seekUser(user) ? this.#live.member.ownChangeIndex : 0;
  }

  getMembership(user: Uint8Array): 'member' | 'left' | undefined {
    if (!this.#live.seekUser(user)) return undefined;
    return this.#live.member.isPresent ? 'member' : 'left';
  }

  wasDeletedFor(user: Uint8Array): boolean {
    if (!this.#live.seekUser(user)) return false;
    const { header, member } = this.#live;
    // Retention also raises `firstKept`, but it does not change the creation time.
    return (
      header.isDeleted ||
      (member.leftSequence < header.firstKept && member.joinTimeMs < header.createTimeMs)
    );
  }

  me(user: Uint8Array): MyView | undefined {
    const live = this.#live;
    if (!this.#seekPresentMember(user)) return undefined;
    const { header, member, sender } = live;
    const wrote = live.openSender(member.slot);
    const others = header.ordinal - (wrote ? sender.own : 0);
    const othersMentionAll = header.mentionAllOrdinal - (wrote ? sender.ownMentionAll : 0);
    const deleted = countDeletedUnread(header, member);
    const hidden = live.mentions.listHidden(member.slot);
    const unread = hidden.filter(({ sequence }) => sequence > member.readThrough);
    const mentionAlls =
      othersMentionAll -
      (member.mentionAllAtRead - member.ownMentionAllAtRead) -
      deleted.mentionAlls -
      unread.filter(({ mentionAll }) => mentionAll).length;
    const historyFrom = Math.max(live.firstReadable, member.clearedThrough + 1);
    return {
      role: member.role,
      historyFrom,
      keysFrom: member.historyFrom,
      readThrough: member.readThrough,
      deliveredThrough: member.deliveredThrough,
      unreadCount:
        others -
        (member.ordinalAtRead - member.ownAtRead) -
        deleted.messages -
        unread.filter(({ message }) => message).length,
      mentionCount: Math.min(
        live.mentions.count(member.slot) + Math.max(mentionAlls, 0),
        MENTIONS_MAX,
      ),
      notify: member.notify,
      muteUntilMs: member.muteUntilMs,
      archived: member.has(MEMBER_FLAG.archived),
      pinned: member.has(MEMBER_FLAG.pinned),
      markedUnread: member.has(MEMBER_FLAG.markedUnread),
      clearedThrough: member.clearedThrough,
      hidden: hidden
        .map(({ sequence }) => sequence)
        .filter((sequence) => sequence >= historyFrom)
        .sort((a, b) => a - b),
    };
  }

  listUnreadMentions(user: Uint8Array): readonly number[] {
    return this.#seekPresentMember(user) ? this.#live.mentions.list(this.#live.member.slot) : [];
  }

  findSlot(user: Uint8Array): number {
    return this.#live.findSlot(user, 0);
  }

  hasParticipant(user: Uint8Array): boolean {
    const slot = this.findSlot(user);
    if (slot < 0) return false;
    this.#live.seekMember(slot);
    const { header, member } = this.#live;
    if (member.isPresent || header.firstKept <= Math.max(member.leftSequence, 1)) return true;
    return this.application.key === '';
  }

  getUserAt(slot: number): Uint8Array {
    this.#live.seekMember(slot);
    return this.#live.member.user.slice();
  }

  peer(user: Uint8Array): Uint8Array | undefined {
    const live = this.#live;
    if (!live.header.isDirect || !live.seekUser(user)) return undefined;
    live.seekMember(Math.min(live.header.slotCount, DIRECT_MEMBERS_MAX) - 1 - live.member.slot);
    return live.member.user.slice();
  }

  member(user: Uint8Array, viewer: Uint8Array): MemberView | undefined {
    const live = this.#live;
    const isOwn = sameBytes(user, viewer);
    const seesReads = isOwn || !this.#hidesReads(viewer);
    if (!this.#seekPresentMember(user)) return undefined;
    const { member } = live;
    const inviter = member.inviterSlot;
    const showsReads = isOwn || (seesReads && !member.has(MEMBER_FLAG.hidesReads));
    const marks = isOwn ? member : getVisibleMarkers(live.header, member);
    const view = {
      user: member.user.slice(),
      role: member.role,
      joinTimeMs: member.joinTimeMs,
      joinSequence: member.joinSequence,
      deliveredThrough: marks.deliveredThrough,
      readThrough: showsReads ? marks.readThrough : 0,
      deliveredTimeMs: marks.deliveredTimeMs,
      readTimeMs: showsReads ? marks.readTimeMs : 0,
    };
    if (inviter < 0) return { ...view, invitedBy: new Uint8Array(0) };
    live.seekMember(inviter);
    return { ...view, invitedBy: live.member.user.slice() };
  }

  getReceiptTimes(member: MemberView, sequence: number): ReceiptTimes {
    const live = this.#live;
    live.seekUser(member.user);
    const visible = getVisibleMarkers(live.header, live.member);
    return {
      messageDeliveredTimeMs: findMarkerTime(live, MARKER.delivered, visible, sequence),
      messageReadTimeMs:
        member.readThrough < sequence ? 0 : findMarkerTime(live, MARKER.read, visible, sequence),
    };
  }

  forEachMember(each: (user: Uint8Array, role: number) => boolean | undefined): void {
    const { header, member } = this.#live;
    const slots = header.slotCount;
    for (let slot = 0; slot < slots; slot++) {
      this.#live.seekMember(slot);
      if (member.isPresent && each(member.user, member.role) === false) return;
    }
  }

  forEachReader(sequence: number, each: (user: Uint8Array, mayRead: boolean) => void): void {
    const live = this.#live;
    this.forEachMember((user) => {
      each(user, sequence >= live.firstReadable && sequence > live.member.clearedThrough);
      return true;
    });
  }

  listInvitations(): readonly InvitationView[] {
    const guests = groupGuestsByInvitation(this.#live);
    return readInvitations(this.#live.header).map(({ makerSlot, number, ...invitation }) => ({
      ...invitation,
      maker: this.getUserAt(makerSlot),
      guests: (guests.get(number) ?? []).map((slot) => this.getUserAt(slot)),
    }));
  }

  listRestrictions(): readonly Restriction[] {
    return readRestrictions(this.#live.header);
  }

  checkSender(user: Uint8Array, nowMs: number): Rejection | undefined {
    return checkSender({ live: this.#live, settings: this.#settings, clockMs: nowMs }, user);
  }

  hasSent(user: Uint8Array, clientMessageId: Uint8Array, nowMs: number): boolean {
    const slot = this.findSlot(user);
    if (slot < 0 || !this.#live.openSender(slot)) return false;
    // A conflict also means that the ID is used, so any bytes can serve as the hash.
    const key = { command: clientMessageId, idAt: 0, hashAt: 0 };
    return lookupKey(this.#live.sender, key, nowMs) !== undefined;
  }

  listRemoved(): readonly Uint8Array[] {
    const { header, member } = this.#live;
    const removed: Uint8Array[] = [];
    for (let slot = 0; slot < header.slotCount; slot++) {
      this.#live.seekMember(slot);
      if (!member.isPresent && member.has(MEMBER_FLAG.removed)) removed.push(member.user.slice());
    }
    return removed;
  }

  listLeftAfter(sequence: number): Uint8Array[] {
    const { header, member } = this.#live;
    const left: Uint8Array[] = [];
    for (let slot = 0; slot < header.slotCount; slot++) {
      this.#live.seekMember(slot);
      if (!member.isPresent && member.leftSequence > sequence) left.push(member.user.slice());
    }
    return left;
  }

  computeReceipts(span: ReceiptSpan): ReceiptCounter {
    return new ReceiptTally(this.#live, span);
  }

  #hidesReads(viewer: Uint8Array): boolean {
    return this.#live.seekUser(viewer) && this.#live.member.has(MEMBER_FLAG.hidesReads);
  }

  #seekPresentMember(user: Uint8Array): boolean {
    return this.#live.seekUser(user) && this.#live.member.isPresent;
  }
}
