/**
 * Commands are the entries proposed to a shard's log. A gateway decodes and validates a request once, then encodes the
 * fields that `apply` needs alongside the body bytes, which the broker never decodes. The encoded command is used as
 * the payload of a `command` record and, once the leader has timestamped it, as the payload of the log entry. These are
 * on-disk formats, covered by golden tests (command-codec.test.ts).
 */
import {
  readU53,
  setU16At,
  setU32At,
  setU53At,
  toDataView,
  u16At,
  u32At,
  u53At,
  allocateTransient,
} from '../bytes.ts';
import type { AccessStep } from './access-changes.ts';
import { invariant } from '../invariant.ts';
import { BODY_KIND, type BodyKind } from './row.ts';

export const COMMAND_VERSION = 1;

export const COMMAND_KIND = {
  send: 1,
  mark: 2,
  createGroup: 3,
  addMembers: 4,
  removeMember: 5,
  setRole: 6,
  updateConversation: 7,
  closeConversation: 8,
  setMyState: 9,
  setBlock: 10,
  trim: 11,
  hideMessage: 12,
  createInvite: 13,
  revokeInvite: 14,
  acceptInvite: 15,
  forgetMember: 16,
  upsertGroup: 17,
  manageMembers: 18,
  restrictUser: 19,
  createDirect: 20,
  setLifecycle: 21,
  joinChannel: 24,
  updateThread: 25,
  openGroupDm: 26,
  reapplyAccess: 27,
  accountMembership: 32,
  accountSessionRevoked: 33,
  accountForgotten: 34,
  shardSettings: 48,
  consumed: 49,
  holds: 50,
  clusterMap: 51,
  split: 52,
  quarantine: 53,
} as const;
export type CommandKind = (typeof COMMAND_KIND)[keyof typeof COMMAND_KIND];

export const COMMAND_HEADER_BYTES = 56;

/** The field offsets of the header that all commands share. */
export const COMMAND_OFFSET = {
  /** u8 */
  version: 0,
  /** u8 */
  kind: 1,
  /** u16 */
  flags: 2,
  /** u32: how far the timestamp is ahead of the leader's clock, in ms. */
  aheadMs: 4,
  /** u53: the leader's timestamp. */
  timeMs: 8,
  /** u53: the original time for an imported command, the etag for a GroupChange, a send's `knownSequence`, or 0. */
  ifVersion: 16,
  /** The 16-byte conversation ID, or the user ID for account commands. */
  key: 24,
  /** The caller's 16-byte user ID. */
  caller: 40,
} as const;

interface CommandHeader {
  readonly kind: CommandKind;
  /** The leader's timestamp. 0 until `stampCommand` is called. */
  readonly timeMs: number;
  /** The conversation, or the user for account commands. Determines the slot and shard. */
  readonly key: Uint8Array;
  /** The user on whose behalf the command is proposed, or zero for the broker itself. */
  readonly caller: Uint8Array;
  readonly nameClaim?: NameClaim | undefined;
}

export const SEND_FLAG = {
  countable: 1,
  silent: 2,
  mentionAll: 4,
  /** `mentions` and `mentionAll` describe an edit's new text. Edits in old logs do not describe it. */
  replacesMentions: 8,
  outbox: 16,
  /** Rejects an edit if its target already has one. */
  ifUnedited: 32,
  /** `peer` is set. The send was addressed to `direct:usr_x` and may create the conversation. */
  direct: 64,
  /** `target` is a clientSeq from the sender's outbox rather than a row sequence number. */
  targetIsClientSeq: 128,
  /**
   * Marks a send that the gateway rejected based on state outside the log. The rejection is only returned if the send
   * is not already in the send window. `target` is unused, and the body is the reason string.
   */
  veto: 256,
  /** Removes a reaction or a pin. */
  remove: 512,
  /** Marks an encrypted send that changes the keys. An encrypted send's `target` is its mlsEpoch. */
  mlsCommit: 1024,
  /** Shows a thread reply in the main timeline too. */
  threadBroadcast: 2048,
} as const;

export const MARK_FLAG = { hidesReads: 1 } as const;
export const CREATE_FLAG = { sealed: 1, properties: 2 } as const;
export const UPSERT_FLAG = { extension: 2 } as const;
/**
 * These flags mean the same in every command, as do 0x4000 (attached-rows.ts) and 0x8000 (origin-time.ts). Replicas ignore
 * them below feature level `channelRules`.
 */
export const CHANNEL_FLAG = {
  /** A `NameClaim` follows the command's own fields. */
  nameClaim: 0x1000,
  /** The gateway verified that the caller, or the creator of the accepted invitation, is a server admin. */
  serverAdmin: 0x2000,
} as const;

/** The channel name that the proposer has reserved, or an empty name if it expects the command to list no new name. */
export interface NameClaim {
  readonly name: string;
  /** The reservation may end after this time. */
  readonly untilMs: number;
}

/** A user's send. See Row for the meaning of the fields. `after` is 0 for the outbox's first send in this conversation. */
export interface SendCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.send;
  readonly flags: number;
  readonly bodyKind: BodyKind;
  readonly clientSeq: number;
  readonly after: number;
  readonly target: number;
  readonly device: Uint8Array;
  readonly outbox: Uint8Array;
  readonly clientMessageId: Uint8Array;
  /** A keyed hash of (clientMessageId, body), used to detect identical content without revealing it. */
  readonly payloadHash: Uint8Array;
  /** The other participant in a direct conversation, or zero. For notes to self, this is the same as the caller. */
  readonly peer: Uint8Array;
  /** The 16-byte IDs of the mentioned users. For a reaction, the UTF-8 emoji, zero-padded to a multiple of 16 bytes. */
  readonly mentions: Uint8Array;
  readonly body: Uint8Array;
  /** The message expires after this many seconds. Absent if it does not expire. */
  readonly expireAfterS?: number;
  /** The root of the thread that the message replies in. Absent or 0 for any other send. */
  readonly threadRoot?: number;
  /** The shape (poll-shape.ts) of a message's poll, or of the poll that an edit or a reaction targets. */
  readonly pollShape?: number;
  /** The latest row that the sender knew when the message was queued. Absent or 0 if unknown. */
  readonly knownSequence?: number;
}

export interface MarkCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.mark;
  /** 0 leaves the marker unchanged. */
  readonly deliveredThrough: number;
  readonly readThrough: number;
  /** Set if the reader's settings hide their read receipts from others. */
  readonly hidesReads?: boolean;
}

/** A group's settings. They are bit-packed, so each setting takes at most one byte in a header. */
export interface GroupSettings {
  readonly historyAll: boolean;
  readonly sendAdminsOnly: boolean;
  readonly addMembersToo: boolean;
  readonly slowModeMs: number;
}

/** Kept apart from `GroupSettings`, which clients replace as a whole. Requires feature level `hardening`. */
export interface ConversationProperties {
  readonly channel: boolean;
  readonly archived: boolean;
  /** True if new users join this channel. Only the operator (a zero caller) can set it. */
  readonly isDefault: boolean;
  readonly topic: string;
  /** A whole number of seconds, or 0 if messages do not expire. */
  readonly messageTimerMs: number;
  /** This property and the next apply only to channels, and require feature level `channelRules`. */
  readonly membersCanPin: boolean;
  readonly membersCanSetTopic: boolean;
}

export interface CreateGroupCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.createGroup;
  readonly requestId: Uint8Array;
  readonly name: string;
  readonly members: readonly Uint8Array[];
  readonly settings: GroupSettings;
  readonly isSealed?: boolean;
  readonly properties?: Partial<ConversationProperties>;
}

/** A group change that may be conditional on the version that the caller last read. */
export interface GroupChange extends CommandHeader {
  /** The conversation's etag must still match this value. If absent, the change is unconditional. */
  readonly ifVersion?: number;
}

export interface AddMembersCommand extends GroupChange {
  readonly kind: typeof COMMAND_KIND.addMembers;
  readonly users: readonly Uint8Array[];
  readonly role: number;
}

export interface RemoveMemberCommand extends GroupChange {
  readonly kind: typeof COMMAND_KIND.removeMember;
  readonly user: Uint8Array;
}

export interface SetRoleCommand extends GroupChange {
  readonly kind: typeof COMMAND_KIND.setRole;
  readonly user: Uint8Array;
  readonly role: number;
}

/** Absent fields are left unchanged. */
export interface UpdateConversationCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.updateConversation;
  readonly name?: string;
  readonly description?: string;
  readonly pictureMediaId?: string;
  readonly settings?: GroupSettings;
  /** The conversation's message retention period. 0 means that the server-wide setting applies. */
  readonly keepMs?: number;
  /** Turns on end-to-end encryption. A command with this flag does not change anything else. */
  readonly encrypt?: true;
  readonly properties?: Partial<ConversationProperties>;
  /** The other user, if the command may create a direct conversation by setting its message timer. */
  readonly peer?: Uint8Array;
  /** The expected etag, or 0 for an unconditional change. */
  readonly ifVersion: number;
}

export interface CloseConversationCommand extends GroupChange {
  readonly kind: typeof COMMAND_KIND.closeConversation;
}

/** Added to `notify` if the member has chosen `all` explicitly. With another level, `all` returns when that level ends. */
export const NOTIFY_OVERRIDE = 3;
/**
 * Replaces a `muteUntilMs` of 0 if `notify` is above NOTIFY_OVERRIDE. Release 0.7.0 reads such a level as `all`, and so
 * keeps the conversation muted only if it has an end time.
 */
export const MUTE_WITHOUT_END_MS: number = 2 ** 48 - 1;

/**
 * Updates the caller's own registers. Absent fields are left unchanged. If `peer` is set, the target is the direct
 * conversation with that user, which may not exist yet.
 */
export interface SetMyStateCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.setMyState;
  readonly notify?: number;
  readonly muteUntilMs?: number;
  readonly archived?: boolean;
  readonly pinned?: boolean;
  readonly markedUnread?: boolean;
  readonly clearedThrough?: number;
}

export interface SetBlockCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.setBlock;
  readonly peer: Uint8Array;
  readonly blocked: boolean;
}

/** Sent by the leader to remove expired messages. */
export interface TrimCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.trim;
  /** If true, a single message is deleted. Otherwise all rows up to and including `through` are removed. */
  readonly deletes: boolean;
  readonly from: number;
  /**
   * 0 requests an entry in the revocation log. Without `deletes`, nothing is then removed, and the entry records that
   * retention has deleted the messages up to `from`, which were sent by `dueMs`.
   */
  readonly through: number;
  /** The message's due time in the expiry index, or 0 if it is not in the index. */
  readonly dueMs: number;
}

/** Hides a message for the caller only. */
export interface HideMessageCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.hideMessage;
  readonly sequence: number;
}

/** Changes the caller's own state in a thread. Requires feature level `hardening`. */
export interface UpdateThreadCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.updateThread;
  readonly root: number;
  /** Undefined leaves the setting unchanged. */
  readonly following: boolean | undefined;
  readonly readThrough: number;
}

export interface CreateInviteCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.createInvite;
  readonly invite: Uint8Array;
  /** 8 random bytes. Together with the conversation ID, they form the invitation code. */
  readonly secret: Uint8Array;
  /** The only user who may accept the invitation, or zero. */
  readonly target: Uint8Array;
  /** The maximum number of uses, or 0 for no limit. */
  readonly usesMax: number;
  /** The expiry time, or 0 if the invitation never expires. */
  readonly expireTimeMs: number;
  /** If true, the invitation admits no guests. Requires feature level 10. */
  readonly accountsOnly?: boolean;
}

export interface RevokeInviteCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.revokeInvite;
  readonly invite: Uint8Array;
}

export interface AcceptInviteCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.acceptInvite;
  readonly secret: Uint8Array;
  /** True if the caller does not have an account. */
  readonly isGuest: boolean;
}

/** Requires feature level `hardening`. */
export interface JoinChannelCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.joinChannel;
  /** True if the server adds a new user to a default channel. A former member is then not added again. */
  readonly isAutomatic: boolean;
}

/** Requires feature level `groupDms`. An imported command creates a group DM or an alias, or converts a group. */
export interface OpenGroupDmCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.openGroupDm;
  /** Includes the caller. */
  readonly users: readonly Uint8Array[];
  /** The name for clients that do not list the members. */
  readonly name: string;
  /** True if the caller blocked one of the users or the reverse. Nobody can then join. */
  readonly isBlocked: boolean;
  /** True if the gateway checked that all users have encryption keys. */
  readonly hasKeys: boolean;
  /** The target of the alias that an import creates, or of a stale alias that a user replaces. Otherwise empty. */
  readonly alias: Uint8Array;
}

/** Sent by the server when a member's account is erased. */
export interface ForgetMemberCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.forgetMember;
  readonly user: Uint8Array;
}

/** Sent by a restore, while no server runs. */
export interface ReapplyAccessCommand extends CommandOf<'reapplyAccess'> {
  /** The creation time of the conversation in which the original change happened. */
  readonly createTimeMs: number;
  readonly step: AccessStep;
}

/** Creates or updates a group. Absent fields are left unchanged. */
export interface UpsertGroupCommand extends GroupChange {
  readonly kind: typeof COMMAND_KIND.upsertGroup;
  /** The key that the group's ID is derived from. If empty, the group must already exist. */
  readonly applicationKey: string;
  readonly name?: string | undefined;
  readonly description?: string | undefined;
  /** A JSON object, or an empty string for none. */
  readonly custom?: string | undefined;
  readonly settings: { readonly [K in keyof GroupSettings]?: GroupSettings[K] | undefined };
  /** The first members of a new group. Ignored if the group exists. */
  readonly members: readonly Uint8Array[];
  readonly extension?: UpsertExtension | undefined;
}

/** Log entries below feature level `applications` lack these fields. */
export interface UpsertExtension {
  readonly type?: string | undefined;
  /** A JSON merge patch. */
  readonly customPatch?: string | undefined;
  readonly pictureMediaId?: string | undefined;
  readonly keepMs?: number | undefined;
  readonly encrypt?: boolean | undefined;
  /** Masks of `LOCK_BIT` values. */
  readonly lock?: number | undefined;
  readonly unlock?: number | undefined;
  readonly properties?: Partial<ConversationProperties> | undefined;
}

/** Creates or restores a direct conversation. This command and the next require feature level `applications`. */
export interface CreateDirectCommand extends GroupChange {
  readonly kind: typeof COMMAND_KIND.createDirect;
  readonly users: readonly [Uint8Array, Uint8Array];
}

/** A deletion erases a limited number of rows, and each later trim erases more. */
export interface SetLifecycleCommand extends GroupChange {
  readonly kind: typeof COMMAND_KIND.setLifecycle;
  readonly state: 'open' | 'closed' | 'deleted';
}

/** Adds or removes members, or sets their role. Users to whom the change does not apply are skipped. */
export interface ManageMembersCommand extends GroupChange {
  readonly kind: typeof COMMAND_KIND.manageMembers;
  readonly change: 'added' | 'role' | 'removed';
  readonly role: number;
  readonly users: readonly Uint8Array[];
}

/** Sets or lifts a ban or mute. Absent fields are left unchanged. */
export interface RestrictUserCommand extends GroupChange {
  readonly kind: typeof COMMAND_KIND.restrictUser;
  readonly user: Uint8Array;
  readonly isBanned?: boolean | undefined;
  readonly mutedUntilMs?: number | undefined;
}

/** The commands that only the system user (system-user.ts) can propose. They require feature level `hardening`. */
export type SystemCommand =
  | UpsertGroupCommand
  | ManageMembersCommand
  | RestrictUserCommand
  | CreateDirectCommand
  | SetLifecycleCommand;

/**
 * Sent by the courier to the user's shard. It may be delivered twice, and the command with the highest sequence
 * number wins.
 */
interface AccountMembershipCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.accountMembership;
  readonly conversation: Uint8Array;
  readonly joined: boolean;
  readonly sequence: number;
}

interface AccountSessionRevokedCommand extends CommandOf<'accountSessionRevoked'> {
  readonly session: Uint8Array;
}

/** Sent when an account has been erased, so that all records of its memberships are removed. */
type AccountForgottenCommand = CommandOf<'accountForgotten'>;

/** The configuration that `apply` depends on, stored as an entry in every shard's log. */
export interface ShardSettingsCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.shardSettings;
  readonly clusterId: Uint8Array;
  readonly epoch: number;
  readonly membersMax: number;
  /** Absent for the default. Ignored below feature level `channelRules`. */
  readonly channelMembersMax?: number | undefined;
  readonly editWindowMs: number;
  readonly editsMax: number;
  readonly featureLevel: number;
  /** The 32-byte key for payload hashes. Only cluster members can read it, because the log is encrypted. */
  readonly hashKey: Uint8Array;
}

/** Appended by a shard's leader to its own log, to record a journal consumer's progress. */
interface ConsumedCommand extends CommandOf<'consumed'> {
  readonly consumer: string;
  /** For each of the consumer's partitions, the log index up to which all entries have been consumed. */
  readonly cursors: readonly number[];
}

/** Sent by the server to every shard. Data that belongs to these users and conversations is never permanently erased. */
export interface HoldsCommand extends CommandHeader {
  readonly kind: typeof COMMAND_KIND.holds;
  /** Concatenated raw IDs. */
  readonly held: Uint8Array;
  /** If true, the IDs are added to the shard's holds instead of replacing them. */
  readonly merges?: boolean;
}

/** Replaces the cluster map (broker/placement/cluster-map.ts). Only the first shard receives this command. */
type ClusterMapCommand = CommandOf<'clusterMap'> & { readonly map: Uint8Array };

/** Hands half of the shard's slots to a new shard (broker/runtime/split). `shards` is the resulting shard count. */
type SplitCommand = CommandOf<'split'> & { readonly shards: number };

export const QUARANTINE_ACTION = { decide: 1, retry: 2, discard: 3 } as const;

/** Quarantines `key`, or retries or discards its first kept command. */
export interface QuarantineCommand extends CommandOf<'quarantine'> {
  readonly action: number;
  /** The entry that threw. */
  readonly failedIndex: number;
  /** The entry that first carried the command. In a decision, it differs from `failedIndex` if a retry threw. */
  readonly commandIndex: number;
  readonly mayBeAcknowledged: boolean;
}

interface CommandOf<Name extends keyof typeof COMMAND_KIND> extends CommandHeader {
  readonly kind: (typeof COMMAND_KIND)[Name];
}

export type Command =
  | SendCommand
  | MarkCommand
  | CreateGroupCommand
  | AddMembersCommand
  | RemoveMemberCommand
  | SetRoleCommand
  | UpdateConversationCommand
  | CloseConversationCommand
  | SetMyStateCommand
  | SetBlockCommand
  | TrimCommand
  | HideMessageCommand
  | UpdateThreadCommand
  | CreateInviteCommand
  | RevokeInviteCommand
  | AcceptInviteCommand
  | JoinChannelCommand
  | OpenGroupDmCommand
  | ForgetMemberCommand
  | ReapplyAccessCommand
  | SystemCommand
  | AccountMembershipCommand
  | AccountSessionRevokedCommand
  | AccountForgottenCommand
  | ShardSettingsCommand
  | ConsumedCommand
  | HoldsCommand
  | ClusterMapCommand
  | SplitCommand
  | QuarantineCommand;

/** The body kind that stored commands use for expiring messages. The resulting row is an ordinary message. */
const EXPIRING = 7;
/** Thread replies also have their own body kinds. The root follows the body as a u53. */
const REPLY = 8;
const ENCRYPTED_REPLY = 9;
const THREAD_ROOT_BYTES = 8;

/** The offsets of a send's fields after the header. */
export const SEND_OFFSET = {
  /** u8: a BODY_KIND value, EXPIRING, REPLY or ENCRYPTED_REPLY. */
  bodyKind: 56,
  /** u8 */
  pollShape: 57,
  /** u16 */
  mentionCount: 58,
  /** u32 */
  expireAfterS: 60,
  /** u53. The next two fields are also u53. */
  clientSeq: 64,
  after: 72,
  target: 80,
  /** This field and all the following ones through `peer` are 16 bytes each. The first four have the same layout as in a row. */
  device: 88,
  outbox: 104,
  clientMessageId: 120,
  payloadHash: 136,
  peer: 152,
  /** The 16-byte IDs of the mentioned users start here and are followed by the body. */
  mentions: 168,
} as const;

export function commandKind(bytes: Uint8Array): CommandKind {
  return bytes[COMMAND_OFFSET.kind] as CommandKind;
}

export function isAccountCommand(kind: number): boolean {
  return kind >= COMMAND_KIND.accountMembership && kind < COMMAND_KIND.shardSettings;
}

/** Returns a view of the conversation (or user) ID that the command applies to. */
export function commandKey(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(COMMAND_OFFSET.key, COMMAND_OFFSET.key + 16);
}

/** Returns a view of the ID of the user on whose behalf the command is proposed. */
export function commandCaller(bytes: Uint8Array): Uint8Array {
  return bytes.subarray(COMMAND_OFFSET.caller, COMMAND_OFFSET.caller + 16);
}

/** Sets a flag on an encoded marker command, in place, to hide the user's read receipts from others. */
export function hideReads(mark: Uint8Array): void {
  invariant(commandKind(mark) === COMMAND_KIND.mark, 'command.mark-hides-reads');
  mark[COMMAND_OFFSET.flags] = (mark[COMMAND_OFFSET.flags] ?? 0) | MARK_FLAG.hidesReads;
}

/** Sets `CHANNEL_FLAG.serverAdmin` on an encoded command, in place, if the condition holds. */
export function markServerAdmin(command: Uint8Array, isServerAdmin: boolean): Uint8Array {
  if (!isServerAdmin) return command;
  const view = toDataView(command);
  const flags = view.getUint16(COMMAND_OFFSET.flags, true);
  view.setUint16(COMMAND_OFFSET.flags, flags | CHANNEL_FLAG.serverAdmin, true);
  return command;
}

/** Limitation: if a timestamp is further ahead than this, the recorded offset is capped at this value. The condition lasts for at most a minute. */
const AHEAD_MS_MAX: number = 2 ** 32 - 1;

/**
 * Writes the leader's timestamp into an encoded command, in place, before it is proposed. `aheadMs` is how far the
 * timestamp is ahead of the leader's clock.
 */
export function stampCommand(bytes: Uint8Array, timeMs: number, aheadMs: number = 0): void {
  setU53At(bytes, COMMAND_OFFSET.timeMs, timeMs);
  if (aheadMs > 0) setU32At(bytes, COMMAND_OFFSET.aheadMs, Math.min(aheadMs, AHEAD_MS_MAX));
}

/** Returns the leader's timestamp from an encoded command. */
export function readTimestamp(command: DataView): number {
  return readU53(command, COMMAND_OFFSET.timeMs);
}

/** Returns the time on the leader's clock when it timestamped the command. Use this to measure the time between two commands even while timestamps are not advancing. */
export function readLeaderClock(command: DataView): number {
  return readTimestamp(command) - command.getUint32(COMMAND_OFFSET.aheadMs, true);
}

export function encodeSend(command: Omit<SendCommand, 'kind'>): Uint8Array {
  const { expireAfterS = 0, threadRoot = 0 } = command;
  const bodyEnd = SEND_OFFSET.mentions + command.mentions.length + command.body.length;
  const bytes = allocateTransient(bodyEnd + (threadRoot > 0 ? THREAD_ROOT_BYTES : 0));
  bytes[COMMAND_OFFSET.version] = COMMAND_VERSION;
  bytes[COMMAND_OFFSET.kind] = COMMAND_KIND.send;
  setU16At(bytes, COMMAND_OFFSET.flags, command.flags);
  setU53At(bytes, COMMAND_OFFSET.timeMs, command.timeMs);
  setU53At(bytes, COMMAND_OFFSET.ifVersion, command.knownSequence ?? 0);
  bytes.set(command.key, COMMAND_OFFSET.key);
  bytes.set(command.caller, COMMAND_OFFSET.caller);
  const isExpiring = expireAfterS > 0 && command.bodyKind === BODY_KIND.message;
  bytes[SEND_OFFSET.bodyKind] = isExpiring ? EXPIRING : command.bodyKind;
  if (threadRoot > 0) {
    bytes[SEND_OFFSET.bodyKind] = command.bodyKind === BODY_KIND.sealed ? ENCRYPTED_REPLY : REPLY;
    setU53At(bytes, bodyEnd, threadRoot);
  }
  bytes[SEND_OFFSET.pollShape] = command.pollShape ?? 0;
  setU16At(bytes, SEND_OFFSET.mentionCount, command.mentions.length / 16);
  setU32At(bytes, SEND_OFFSET.expireAfterS, expireAfterS);
  setU53At(bytes, SEND_OFFSET.clientSeq, command.clientSeq);
  setU53At(bytes, SEND_OFFSET.after, command.after);
  setU53At(bytes, SEND_OFFSET.target, command.target);
  bytes.set(command.device, SEND_OFFSET.device);
  bytes.set(command.outbox, SEND_OFFSET.outbox);
  bytes.set(command.clientMessageId, SEND_OFFSET.clientMessageId);
  bytes.set(command.payloadHash, SEND_OFFSET.payloadHash);
  bytes.set(command.peer, SEND_OFFSET.peer);
  bytes.set(command.mentions, SEND_OFFSET.mentions);
  bytes.set(command.body, SEND_OFFSET.mentions + command.mentions.length);
  return bytes;
}

/** Whether an encoded send is a thread reply. */
export function isThreadReply(send: Uint8Array): boolean {
  const kind = send[SEND_OFFSET.bodyKind];
  return kind === REPLY || kind === ENCRYPTED_REPLY;
}

/** Reads a send command in place. Sends are the only commands on the hot path. */
export class SendView {
  readonly bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    invariant(
      bytes.length >= SEND_OFFSET.mentions && bytes[COMMAND_OFFSET.kind] === COMMAND_KIND.send,
      'command.is-send',
      { length: bytes.length },
    );
    this.bytes = bytes;
  }

  get flags(): number {
    return u16At(this.bytes, COMMAND_OFFSET.flags);
  }
  has(flag: number): boolean {
    return (this.flags & flag) !== 0;
  }
  get timeMs(): number {
    return u53At(this.bytes, COMMAND_OFFSET.timeMs);
  }
  get key(): Uint8Array {
    return commandKey(this.bytes);
  }
  get caller(): Uint8Array {
    return commandCaller(this.bytes);
  }
  get bodyKind(): BodyKind {
    const kind = this.bytes[SEND_OFFSET.bodyKind];
    if (kind === ENCRYPTED_REPLY) return BODY_KIND.sealed;
    return kind === EXPIRING || kind === REPLY ? BODY_KIND.message : (kind as BodyKind);
  }
  get pollShape(): number {
    return this.bytes[SEND_OFFSET.pollShape] ?? 0;
  }
  get mentionCount(): number {
    return u16At(this.bytes, SEND_OFFSET.mentionCount);
  }
  get expireAfterS(): number {
    return u32At(this.bytes, SEND_OFFSET.expireAfterS);
  }
  get clientSeq(): number {
    return u53At(this.bytes, SEND_OFFSET.clientSeq);
  }
  /** Meaningless in an imported send. */
  get knownSequence(): number {
    return u53At(this.bytes, COMMAND_OFFSET.ifVersion);
  }
  get after(): number {
    return u53At(this.bytes, SEND_OFFSET.after);
  }
  get target(): number {
    return u53At(this.bytes, SEND_OFFSET.target);
  }
  get device(): Uint8Array {
    return this.bytes.subarray(SEND_OFFSET.device, SEND_OFFSET.outbox);
  }
  get outbox(): Uint8Array {
    return this.bytes.subarray(SEND_OFFSET.outbox, SEND_OFFSET.clientMessageId);
  }
  get clientMessageId(): Uint8Array {
    return this.bytes.subarray(SEND_OFFSET.clientMessageId, SEND_OFFSET.payloadHash);
  }
  get payloadHash(): Uint8Array {
    return this.bytes.subarray(SEND_OFFSET.payloadHash, SEND_OFFSET.peer);
  }
  get peer(): Uint8Array {
    return this.bytes.subarray(SEND_OFFSET.peer, SEND_OFFSET.mentions);
  }
  get mentions(): Uint8Array {
    return this.bytes.subarray(SEND_OFFSET.mentions, SEND_OFFSET.mentions + this.mentionCount * 16);
  }
  get bodyAt(): number {
    return SEND_OFFSET.mentions + this.mentionCount * 16;
  }
  get bodyEnd(): number {
    return this.bytes.length - (isThreadReply(this.bytes) ? THREAD_ROOT_BYTES : 0);
  }
  get body(): Uint8Array {
    return this.bytes.subarray(this.bodyAt, this.bodyEnd);
  }
  /** 0 unless the send is a thread reply. */
  get threadRoot(): number {
    return isThreadReply(this.bytes) ? u53At(this.bytes, this.bodyEnd) : 0;
  }
}

/** Sixteen zero bytes, meaning "no user", "no device" or "no outbox". */
export const NO_ID: Uint8Array = new Uint8Array(16);
