/**
 * The runtime's interface to the conversation state machine. The state machine is pure and synchronous: it reads only
 * resident state and the entry, never a clock, the disk or configuration outside the log. Everything a command needs
 * must be resident before the command is proposed (`getPrerequisites`), and stays pinned until the command is applied.
 */
import type { ApplicationId } from '../../core/rules/application.ts';
import type { AccessChange } from '../../core/commands/access-changes.ts';
import type { Reason } from '../../core/errors.ts';
import type { ShardSettings } from './shard-settings.ts';
import type { ConversationProperties, GroupSettings } from '../../core/commands/command.ts';
import type { IndexEntry } from './thread-index.ts';
import type { ThreadState } from './thread-state.ts';

/** A stored piece of a conversation's live state: a header, member page or sender record. */
export interface StateUnit {
  /** 0 = header, 1 = member page, 2 = sender record. For a shard's settings key, 0 = settings and 1 = a page of recent IDs. */
  readonly kind: 0 | 1 | 2;
  /** The page number for member pages, otherwise 0. */
  readonly page: number;
  /** The sender for sender records, otherwise empty. */
  readonly user: Uint8Array;
  /**
   * The value in its packed on-disk format, including a version byte. An empty value in a dirty unit means that the
   * unit must be deleted.
   */
  readonly value: Uint8Array;
}

export interface DirtyUnit extends StateUnit {
  readonly conversation: Uint8Array;
}

/**
 * The current state of the row targeted by a control row. Consists of the row, loaded from the tail or a block, and its
 * overlay.
 */
export interface TargetRow {
  readonly sequence: number;
  readonly row: Uint8Array;
  /** The encoded overlay (overlay.ts), or empty if the row is unmodified. */
  readonly overlay: Uint8Array;
}

export interface Prerequisites {
  /** True if the conversation's units must be loaded (or confirmed not to exist). */
  readonly conversation: boolean;
  /** The sequence number of an earlier row that must be loaded, THREAD_INDEX_TARGET, or 0 if none. */
  readonly target: number;
}

/** Requests the thread index (thread-index.ts), which is loaded as a target without a row. */
export const THREAD_INDEX_TARGET = -1;

export type CommandResult =
  | {
      readonly is: 'commit';
      readonly sequence: number;
      readonly timeMs: number;
      readonly replayed: boolean;
    }
  | {
      readonly is: 'refused';
      readonly reason: Reason;
      readonly message: string;
      readonly details: Readonly<Record<string, string | number>>;
    };

export interface MembershipChange {
  readonly user: Uint8Array;
  readonly joined: boolean;
  /** The sequence number of the row that changed the membership. */
  readonly sequence: number;
}

/**
 * A change to one user's registers. `marks` changes are sent to the user's own devices and to peers. `hiddenMarks` and
 * `settings` changes are sent only to the user's own devices.
 */
export interface RegisterChange {
  readonly user: Uint8Array;
  readonly what: 'marks' | 'hiddenMarks' | 'settings';
}

/** A thread after a change. */
export interface ThreadChange {
  readonly root: number;
  readonly state: ThreadState;
  /** The root's new overlay, and its position in the change index. */
  readonly overlay: Uint8Array;
  readonly changeSequence: number;
  /** The conversation's new thread index. */
  readonly index: Uint8Array;
  /** The changes to the unread threads outside that index. */
  readonly evicted: readonly IndexEntry[];
  /** The users to notify: the followers, all members who can read the root, or one user. */
  readonly audience: 'followers' | 'readers' | Uint8Array;
}

/** All effects of applying one entry. This is the runtime's only input for storage, journaling and fan-out. */
export interface ApplyResult {
  readonly conversation: Uint8Array;
  readonly answer: CommandResult;
  /** The appended row, if any. Never set on a replay. The caller takes ownership of the buffer. */
  readonly row?: Uint8Array;
  /**
   * The new overlay of an earlier row. If `erased` is set, the row's stored body must be physically removed, along with
   * the bodies of the edit rows in `editSequences`, which also contain that message's content.
   */
  readonly overlay?: {
    readonly sequence: number;
    readonly value: Uint8Array;
    readonly erased: boolean;
    readonly editSequences?: readonly number[];
  };
  readonly thread?: ThreadChange;
  /** True if an edit changed the mentions of the row in `overlay`. */
  readonly changesMentions?: boolean;
  /** If true, the content must be preserved before it is erased or trimmed (holds.ts). */
  readonly isHeld?: boolean;
  /** True if the conversation now has its own retention period, false if it no longer has one. */
  readonly keeps?: boolean;
  /** True if the conversation may have entered or left the channel directory, or changed its entry there. */
  readonly listingChanged?: boolean;
  /** The range of trimmed rows. Their content must not be retained. */
  readonly trimmed?: { readonly from: number; readonly through: number };
  /** Schedules trims for a deleted conversation whose rows are not all erased yet. */
  readonly due?: { readonly sequence: number; readonly dueMs: number };
  /** A message whose expiration was canceled, and the time at which it would have expired. */
  readonly notDue?: { readonly sequence: number; readonly dueMs: number };
  /** The changes that a restore must not lose (access-report.ts). */
  readonly access?: readonly AccessChange[];
  readonly members?: readonly MembershipChange[];
  readonly registers?: readonly RegisterChange[];
  /** True if the name, settings, roles or closed state changed. Members then receive the full conversation again. */
  readonly resourceChanged?: boolean;
}

/** A member as seen by other users, as of the current head. */
export interface MemberView {
  readonly user: Uint8Array;
  readonly role: number;
  readonly joinTimeMs: number;
  readonly joinSequence: number;
  readonly invitedBy: Uint8Array;
  readonly deliveredThrough: number;
  /** 0 if the member has not read anything or the value is hidden from the requesting user. */
  readonly readThrough: number;
  readonly deliveredTimeMs: number;
  readonly readTimeMs: number;
}

/** When a member received and read one row. A time is 0 if the event has not happened, or is hidden or unknown. */
export interface ReceiptTimes {
  readonly messageDeliveredTimeMs: number;
  readonly messageReadTimeMs: number;
}

/** The caller's own registers and exact counts. */
export interface MyView {
  readonly role: number;
  readonly historyFrom: number;
  /** The first row that the member was ever allowed to read. Clearing the history and retention do not change it. */
  readonly keysFrom: number;
  readonly readThrough: number;
  readonly deliveredThrough: number;
  readonly unreadCount: number;
  readonly mentionCount: number;
  readonly notify: number;
  readonly muteUntilMs: number;
  readonly archived: boolean;
  readonly pinned: boolean;
  readonly markedUnread: boolean;
  readonly clearedThrough: number;
  /** The messages after `clearedThrough` that the member has hidden, in order. */
  readonly hidden: readonly number[];
}

/** A group invitation, as shown to users who are allowed to see it. */
export interface InvitationView {
  readonly id: Uint8Array;
  readonly secret: Uint8Array;
  /** The only user who may accept the invitation, or zero if it is not restricted to one user. */
  readonly target: Uint8Array;
  readonly maker: Uint8Array;
  readonly usesMax: number;
  readonly uses: number;
  readonly expireTimeMs: number;
  readonly createTimeMs: number;
  readonly accountsOnly: boolean;
  /** The guests (users without an account) who joined through this invitation and are still members. */
  readonly guests: readonly Uint8Array[];
}

/** The data that an application stored with a group. Each field is empty if it was not set. */
export interface ApplicationData {
  /** Clients must not see the built-in application's keys, which earlier releases kept private. */
  readonly key: string;
  /** A JSON object. */
  readonly custom: string;
}

/** The ban or mute of a user in a group. */
export interface Restriction {
  readonly user: Uint8Array;
  readonly isBanned: boolean;
  readonly mutedUntilMs: number;
}

/** A 30-day bucket that contains some of the conversation's rows. Used to find a row by sequence number or time. */
export interface BucketView {
  /** floor(row timestamp / 30 days). */
  readonly bucket: number;
  readonly firstSequence: number;
  readonly firstTimeMs: number;
}

/** Recipient counts for a row, by status: queued (offline and not yet delivered), delivered and read. */
export interface ReceiptCounts {
  readonly of: number;
  readonly queued: number;
  readonly delivered: number;
  readonly read: number;
}

export interface ReceiptSpan {
  readonly from: number;
  readonly through: number;
  /** Returns whether the user is connected. If omitted, all users are treated as connected. */
  readonly isReachable?: (user: Uint8Array) => boolean;
}

export interface ReceiptCounter {
  /**
   * The recipients of row n are the current members who joined before row n, excluding the sender. Members who hide
   * their read receipts are only counted as delivered, and a `viewer` who hides read receipts cannot see who has read
   * the row.
   */
  counts(sequence: number, sender: Uint8Array, viewer: Uint8Array): ReceiptCounts;
}

/** Read access to a resident conversation. Valid until the next `apply`, `load` or `evict`. */
export interface ConversationView {
  readonly conversation: Uint8Array;
  readonly kind: 'direct' | 'group';
  /** True for a DM between three or more users. Its `kind` is `group`. */
  readonly isGroupDm: boolean;
  /** The current members of a group DM, up to GROUP_DM_MEMBERS_MAX. Empty for any other conversation. */
  readonly groupDmUsers: readonly Uint8Array[];
  /** Like `groupDmUsers`, for the removed and erased members. */
  readonly groupDmRemovedUsers: readonly Uint8Array[];
  /** The members from whose names clients build the title, in a group DM or a nameless group of two. */
  readonly titleUsers: readonly Uint8Array[];
  readonly name: string;
  readonly description: string;
  readonly pictureMediaId: string;
  readonly properties: ConversationProperties;
  readonly applicationId: ApplicationId;
  /** `direct` for a group DM. Otherwise equals `kind`, unless an application gave the group a type. */
  readonly type: string;
  /** A mask of `LOCK_BIT` values. */
  readonly locks: number;
  /** A deleted conversation has no members or messages, and only internal services can read it. */
  readonly isDeleted: boolean;
  readonly application: ApplicationData;
  /** The stored size of `application`, which is 0 for most conversations. */
  readonly applicationBytes: number;
  readonly creator: Uint8Array;
  readonly memberCount: number;
  readonly membersMax: number;
  readonly settings: GroupSettings;
  readonly closed: boolean;
  /**
   * The conversation's message retention period, or 0 for the global default. If `byOperator` is set, owners cannot
   * change it.
   */
  readonly keeping: { readonly keepMs: number; readonly byOperator: boolean };
  /**
   * Only set for end-to-end encrypted conversations. Identifies the latest row that changed either the keys or the
   * members, and the latest row that changed the keys.
   */
  readonly keys: { readonly mlsEpoch: number; readonly mlsCommit: number } | undefined;
  /** The row at which encryption was enabled, or 0 if the conversation has always been encrypted or is not encrypted. */
  readonly encryptedFrom: number;
  /** True if either user in a direct conversation has blocked the other. */
  readonly blocked: boolean;
  /** The sequence number of the oldest row that still exists. */
  readonly firstKept: number;
  /** The sequence numbers of pinned messages, in the order they were pinned. */
  readonly pins: readonly number[];
  /** The cluster's epoch, from the shard's settings entry. */
  readonly epoch: number;
  readonly head: number;
  /** The ordinal of the head, which is the number of countable rows so far. */
  readonly messageCount: number;
  /** The sequence number of the latest countable row, or 0 if none. */
  readonly lastMessageSequence: number;
  readonly createTimeMs: number;
  readonly lastTimeMs: number;
  /** The shard log index of the last entry that changed the conversation for all members. */
  readonly lastIndex: number;
  /** Returns the shard log index of the user's last marker or settings change, or 0 if none. */
  getUserChangeIndex(user: Uint8Array): number;
  /** The etag. Increases whenever a field that PATCH can modify changes. */
  readonly version: number;
  /** The number of earlier rows that have an overlay. If 0, reads can skip the overlay lookup. */
  readonly overlayCount: number;
  /** Sorted oldest first. There is always at least one bucket. */
  readonly buckets: readonly BucketView[];
  /** Returns undefined if the user was never a member, or `left` for a former member, who has no read access. */
  getMembership(user: Uint8Array): 'member' | 'left' | undefined;
  /** Whether the conversation that this former member knew was deleted, even if its ID has been reused since. */
  wasDeletedFor(user: Uint8Array): boolean;
  me(user: Uint8Array): MyView | undefined;
  /** Returns the unread messages in the main timeline that mention the member by name, oldest first. */
  listUnreadMentions(user: Uint8Array): readonly number[];
  /** Returns the permanent number that identifies a user in reactions, or -1 if the user was never a member. */
  findSlot(user: Uint8Array): number;
  /** Whether the user has a slot. In a keyed group, omits users who left before its oldest row, because keys are reused. */
  hasParticipant(user: Uint8Array): boolean;
  getUserAt(slot: number): Uint8Array;
  /** Returns the other user in a direct conversation. For notes to self, returns the same user. */
  peer(user: Uint8Array): Uint8Array | undefined;
  /** Returns a member as visible to `viewer`. Users who hide their own read receipts cannot see other users' read receipts either. */
  member(user: Uint8Array, viewer: Uint8Array): MemberView | undefined;
  /** Takes a result of `member`, so that the times are subject to the same privacy rules. */
  getReceiptTimes(member: MemberView, sequence: number): ReceiptTimes;
  /**
   * Iterates over current members in the order they first joined. Stops when `each` returns false. `user` is a view, so
   * copy it if you retain it.
   */
  forEachMember(each: (user: Uint8Array, role: number) => boolean | undefined): void;
  /** Like `forEachMember`, but also reports whether the member's history includes the row. */
  forEachReader(sequence: number, each: (user: Uint8Array, mayRead: boolean) => void): void;
  /** Returns the invitations, oldest first. */
  listInvitations(): readonly InvitationView[];
  /** Returns the bans and mutes, which can include mutes that have ended. */
  listRestrictions(): readonly Restriction[];
  /** Returns the rejection that any message from this user or from the system would get. */
  checkSender(
    user: Uint8Array,
    nowMs: number,
  ): Extract<CommandResult, { is: 'refused' }> | undefined;
  /** Whether the ID belongs to one of the user's latest sends without an outbox. */
  hasSent(user: Uint8Array, clientMessageId: Uint8Array, nowMs: number): boolean;
  /** Returns the former members who were removed. */
  listRemoved(): readonly Uint8Array[];
  /** Returns the former members whose membership ended in a row after `sequence`. */
  listLeftAfter(sequence: number): Uint8Array[];
  /** Computes receipts for the rows in [from, through] in a single pass over the members. */
  computeReceipts(span: ReceiptSpan): ReceiptCounter;
}

/** Counts rows for a marker update. Only needs the fixed-size part of each row. */
export interface RowTally {
  add(rows: readonly Uint8Array[]): void;
  /** Moves to the last of these rows without the earlier ones. Then subtract all later rows that existed when the tally started. */
  skipTo(rows: readonly Uint8Array[]): void;
  subtract(rows: readonly Uint8Array[]): void;
}

export interface ConversationMachine {
  /** Returns true if the conversation's state is resident or the conversation is already known not to exist. */
  isResident(conversation: Uint8Array): boolean;
  /**
   * Given a stored conversation's header, returns the users (16 bytes each) who may have a sender record. Returns
   * undefined if there are too many users or they are stored in pages, in which case the units have to be found with a
   * range scan.
   */
  listSenders(header: Uint8Array): Uint8Array | undefined;
  /** Makes the conversation resident. If `units` is empty, the conversation does not exist. */
  load(conversation: Uint8Array, units: readonly StateUnit[]): void;
  /** Evicts a resident conversation. Returns false, without evicting, if it is pinned or dirty. */
  evict(conversation: Uint8Array): boolean;
  /** Calls `each` for conversations in least-recently-used order until it returns false. */
  forEachEvictable(each: (conversation: Uint8Array) => boolean): void;
  readonly residentCount: number;
  readonly residentBytes: number;

  /**
   * Returns the state that must be loaded before the command is proposed. Call it again after each load until nothing
   * is missing.
   */
  getPrerequisites(command: Uint8Array): Prerequisites;
  /**
   * Returns the rows that the command needs, once its prerequisites are loaded. Returns undefined if they depend on a
   * change that is still in flight, as when a deletion names a pending thread reply.
   */
  listTargetRows(command: Uint8Array): readonly Uint8Array[] | undefined;
  /**
   * Keeps the state that the command needs resident until `apply` (or `unpin`, if the command is never proposed). Every
   * command is pinned once before it is applied, including on followers and during recovery. While an edit or delete is
   * pinned, newly appended rows are retained, because the command may target a send that is still in flight
   * (`targetIsClientSeq`) and did not have a row yet when `getPrerequisites` was called.
   */
  pin(command: Uint8Array): void;
  unpin(command: Uint8Array): void;
  hasTarget(conversation: Uint8Array, sequence: number): boolean;
  loadTarget(conversation: Uint8Array, target: TargetRow): void;

  /**
   * Applies a committed entry. Throws only on a fault, after which the machine must not be used. `releaseMs` is the time
   * at which a quarantined command is retried. Its old timestamp would otherwise expire the shard's recent IDs early.
   */
  apply(index: number, command: Uint8Array, releaseMs?: number): ApplyResult;

  /**
   * Returns the range of rows (from, to] that the leader must scan to complete a marker update before proposing it. The
   * scan counts how many of those messages the member sent. If from = to, no rows are needed, but the update must still
   * be completed. Returns undefined if the update can be applied as is. An update that was not completed is rejected
   * with OVERLOADED if its counts cannot be derived from the state at apply time.
   */
  getMarkerScanRange(
    command: Uint8Array,
  ): { readonly from: number; readonly to: number } | undefined;
  /**
   * Returns a tally for the rows reported by `getMarkerScanRange`. Add the rows oldest first, in batches of any size.
   * Returns undefined if the marker update does not need any rows.
   */
  startTally(command: Uint8Array): RowTally | undefined;
  /** Returns the completed command. `tally` is undefined if no rows were needed. */
  completeMarker(command: Uint8Array, tally: RowTally | undefined): Uint8Array;

  view(conversation: Uint8Array): ConversationView | undefined;
  /** Returns whether the resident conversation is on hold, which prevents permanent erasure (holds.ts). */
  isHeld(conversation: Uint8Array): boolean;
  /** Returns the row's current overlay, if it is resident. */
  getOverlay(conversation: Uint8Array, sequence: number): Uint8Array | undefined;

  /** Returns copies of all units changed since the last call. They are considered clean once `onFlushed` is called. */
  takeDirty(): readonly DirtyUnit[];
  /** Reports that the units from the last `takeDirty` are durable and may be evicted. */
  onFlushed(): void;
  /** A running CRC-32 of all effects so far, which is compared across replicas. */
  readonly effectsChecksum: number;
  /** Returns the checksum and resets it. */
  takeEffectsChecksum(): number;
  /**
   * The settings from the shard's log, or the defaults if no `shardSettings` entry has been applied yet. They are
   * flushed as a header unit under that entry's key. At startup, `load(key, units)` restores them, along with the pages
   * of recent IDs that follow the header.
   */
  readonly settings: ShardSettings;
}
