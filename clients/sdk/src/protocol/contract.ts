/**
 * The protocol's types (docs/build/protocol.md) as plain JSON. Omitted fields take their default value, and only
 * identifiers are guaranteed to be present. 64-bit integers are JSON numbers (<= 2^53-1). Unknown fields and frame
 * kinds are ignored.
 */
import type { Poll } from './poll.ts';
import type { Reason } from '../../../../core/portable/reasons.ts';
import type { ThreadFields, ThreadSummary, ThreadUpdate } from './thread-contract.ts';

declare const brand: unique symbol;
type Brand<T, B extends string> = T & { readonly [brand]?: B };

/** `usr_` followed by 26 base32 characters. Plain strings are accepted, because the brand is only for documentation. */
export type UserId = Brand<string, 'UserId'>;
export type DeviceId = Brand<string, 'DeviceId'>;
export type ConversationId = Brand<string, 'ConversationId'>;
/** The position of a row in its conversation, starting at 1 with no gaps. 0 is the position before the first row. */
export type Sequence = Brand<number, 'Sequence'>;

export interface Entity {
  readonly type:
    | 'bold'
    | 'italic'
    | 'strike'
    | 'code'
    | 'pre'
    | 'link'
    | 'channel'
    | 'mention'
    | 'mention_group'
    | 'mention_all'
    | 'mention_here'
    // Covers an `@`. Before sending, the SDK replaces it with a mention of the member whose name follows.
    | 'member_lookup'
    | 'quote'
    | 'bullet'
    | 'number'
    | 'card'
    | `card_${'red' | 'yellow' | 'green' | 'blue' | 'purple'}`
    | (string & {});
  /** In UTF-16 code units. Defaults to 0. */
  readonly offset?: number;
  readonly length?: number;
  /** For `pre`, the programming language in lowercase. */
  readonly language?: string;
  /** For `channel`, the channel that the text links to. */
  readonly conversationId?: ConversationId;
  readonly userId?: UserId;
  readonly url?: string;
  /** For `mention_group`, the user group. */
  readonly userGroupId?: string;
  /** For `mention_group`, the members of the conversation whom it mentions. Your value is replaced. */
  readonly userIds?: readonly UserId[];
}

export interface Text {
  readonly body: string;
  readonly entities?: readonly Entity[];
}

export interface Attachment {
  readonly mediaId: string;
  readonly name?: string;
  readonly width?: number;
  readonly height?: number;
  /** A tiny placeholder image, in base64. */
  readonly preview?: string;
  /** The base64 key that decrypts the file, if its sender encrypted it. */
  readonly key?: string;
  readonly digest?: string;
  /** The type and size are as reported by the sender. */
  readonly mimeType?: string;
  readonly sizeBytes?: number;
  readonly durationMs?: number;
  /** The amplitude of a voice message, as up to 100 values from 0 to 255, in base64. */
  readonly waveform?: string;
  /** A small rendition of a photo, made by the sender. Use `MediaFiles.thumbnail` to download it. */
  readonly thumbnail?: Thumbnail;
}

/** A separate file that is encrypted, with its own key, exactly when its attachment is. */
export type Thumbnail = Pick<
  Attachment,
  'mediaId' | 'key' | 'digest' | 'mimeType' | 'sizeBytes' | 'width' | 'height'
>;

/** A user's message, for example `{ text: { body: 'hi' } }`. */
export interface TextMessage extends ThreadFields {
  readonly text?: Text;
  readonly attachments?: readonly Attachment[];
  readonly replyTo?: Sequence;
  readonly forwardOf?: string;
  /** The author of the forwarded message. The server verifies it unless the conversation is encrypted. */
  readonly forwardUserId?: UserId;
  /** In an encrypted conversation, the sender's earlier message that this one repeats. Set by `resend`. */
  readonly resendOf?: Sequence;
  readonly custom?: { readonly schema: string; readonly data: string };
  readonly fallback?: string;
  /** How long after sending the message is deleted for everyone. */
  readonly expireAfterMs?: number;
  readonly silent?: boolean;
  /**
   * Set if the message was imported from another system. `sender` is the original author if the account represents
   * several people.
   */
  readonly origin?: { readonly timeMs?: number; readonly sender?: string };
  readonly card?: LinkCard;
  readonly poll?: Poll;
  /** Buttons shown below the text of a bot's message. */
  readonly buttons?: readonly { readonly buttons?: readonly Button[] }[];
  /** A request from a user to a bot that was not posted as a message. It appears in the bot's notes-to-self conversation. */
  readonly event?: BotEvent;
}

/** A preview of a linked page, as of the time the message was written. */
export interface LinkCard {
  readonly url: string;
  readonly title: string;
  readonly description?: string;
  readonly picture?: Attachment;
}

export interface Button {
  readonly id: string;
  readonly label: string;
}

export interface BotEvent {
  readonly kind: 'press' | 'command';
  readonly userId: UserId;
  readonly conversationId: ConversationId;
  /** For a button press, these identify the message and the button. */
  readonly sequence?: Sequence;
  readonly buttonId?: string;
}

export interface BotCommand {
  readonly name: string;
  readonly description?: string;
  /** If true, the command is sent only to the bot and is not posted as a message. */
  readonly hidden?: boolean;
}

export interface Target {
  readonly sequence?: Sequence;
  readonly clientSeq?: number;
}

/** A row's body has exactly one key. If the client does not recognize the kind, it shows the message's `fallback`. */
export interface Body {
  readonly message?: TextMessage;
  readonly edit?: {
    readonly target: Target;
    readonly message: TextMessage;
    readonly ifUnedited?: boolean;
  };
  readonly delete?: { readonly target: Target };
  readonly reaction?: {
    readonly target: Target;
    readonly emoji: string;
    readonly op?: 'add' | 'remove';
  };
  readonly pin?: { readonly target: Target; readonly op?: 'add' | 'remove' };
  /** Only inside a ciphertext. True if the sender listed the message's mentions for the server. */
  readonly areMentionsListed?: boolean;
  readonly sealed?: ThreadFields & {
    readonly scheme?: string;
    readonly version?: number;
    readonly mlsEpoch?: Sequence;
    readonly kind?: 'app' | 'commit';
    /** This field and `welcome` are base64-encoded. */
    readonly ciphertext?: string;
    readonly countable?: boolean;
    readonly welcome?: string;
    readonly previous?: Sequence;
    readonly expireAfterMs?: number;
    readonly mediaIds?: readonly string[];
    /** This field and `mentionAll` are only sent, never received. */
    readonly mentionUserIds?: readonly string[];
    readonly mentionAll?: boolean;
    /** Set by this device if the key will never arrive. */
    readonly lost?: LossCause;
  };
  /** The user-facing notice for a commit, generated on this device. */
  readonly secured?: {
    /** True if the conversation is encrypted from this point on. */
    readonly began?: boolean;
    /** Users whose safety number changed with this commit. */
    readonly changed?: readonly UserId[];
    /** Users that the commit added to the MLS tree. */
    readonly added?: readonly UserId[];
  };
  readonly created?: { readonly name?: string; readonly userIds?: readonly UserId[] };
  readonly member?: MemberChange;
  readonly update?: {
    readonly fields?: readonly string[];
    readonly name?: string;
    /** Used in encrypted groups, where the description is shared between members as a message. */
    readonly description?: string;
    /** Used in encrypted conversations. The sender of this row can never decrypt the messages in these ranges. */
    readonly undecrypted?: readonly Omit<UndecryptedRange, 'userId'>[];
    /** Used in encrypted groups. If the row repeats the name or description, these are the rows that set them. */
    readonly since?: { readonly name?: Sequence; readonly description?: Sequence };
    /** Used in encrypted groups. The sender asks the members to repeat the name and description. */
    readonly needsInfo?: boolean;
    readonly closed?: boolean;
    /** This and the following fields are new values if `fields` lists them. Absent means off or empty. */
    readonly channel?: boolean;
    readonly topic?: string;
    readonly archived?: boolean;
    readonly messageTimerMs?: number;
  };
  /**
   * If `deleted` is set, the trimmed messages still appear, marked as deleted. Otherwise, the visible history starts
   * after them.
   */
  readonly trim?: {
    readonly from?: Sequence;
    readonly through?: Sequence;
    readonly deleted?: boolean;
  };
}

/** A member can never decrypt other users' messages in this range, which includes both ends. */
export interface UndecryptedRange {
  readonly userId: UserId;
  readonly from: Sequence;
  readonly through: Sequence;
}

export interface MemberChange {
  readonly userIds?: readonly UserId[];
  readonly change?: 'added' | 'joined' | 'left' | 'removed' | 'role';
  readonly role?: Role;
  readonly by?: UserId;
}

export type Role = 'member' | 'owner' | 'admin' | 'guest';

export interface Privacy {
  /** Whether others can see this user's read receipts. A user who hides them cannot see other users' read receipts. */
  readonly reads?: 'all' | 'none';
  /** Controls who can see this user's last seen time and online status. `contacts` means this user's friends. */
  readonly lastSeen?: 'all' | 'contacts' | 'none';
}

/** A JSON object that an application set through the server-side API. Render its values as text, never as HTML. */
export type CustomData = Readonly<Record<string, unknown>>;

export interface User {
  readonly userId: UserId;
  /** True for an imported user who has not signed in yet. Only `Users.Get` returns it. */
  readonly unclaimed?: boolean;
  /** `deleted` means that the account no longer exists, although its messages may remain. */
  readonly kind?: 'person' | 'bot' | 'guest' | 'service' | 'deleted';
  readonly username?: string;
  readonly displayName?: string;
  readonly pictureMediaId?: string;
  /** The avatar. A URL that an application set is absolute and may have another origin. */
  readonly pictureUrl?: string;
  readonly custom?: CustomData;
  /** The application's own ID for the user. */
  readonly externalId?: string;
  /** A job title. */
  readonly title?: string;
  /** An IANA name, such as Europe/Berlin. Absent if the user hides it. */
  readonly timeZone?: string;
  /** Only set for the current user. */
  readonly timeZoneHidden?: boolean;
  readonly statusText?: string;
  /** One emoji, or `:name:` for a custom emoji. */
  readonly statusEmoji?: string;
  /** The SDK removes the status from its stores at this time. */
  readonly statusExpireTimeMs?: number;
  /** True while the account is disabled. The user cannot sign in, and so does not read new messages. */
  readonly disabled?: boolean;
  /** The commands that a bot accepts. */
  readonly commands?: readonly BotCommand[];
  readonly lastSeenTimeMs?: number;
  /** Only set for the current user. */
  readonly privacy?: Privacy;
  /** Only set for the current user. An `admin` is allowed to administer the server. */
  readonly role?: 'admin';
  readonly createTimeMs?: number;
  readonly updateTimeMs?: number;
  readonly etag?: string;
}

export interface Contact {
  readonly userId: UserId;
  readonly state?: 'none' | 'friend' | 'blocked';
  readonly updateTimeMs?: number;
}

/** Why a device can never decrypt a message. See `WaitingRow.lost`. */
export type LossCause = 'reset' | 'no-key';

export interface Device {
  readonly deviceId: DeviceId;
  readonly name?: string;
  readonly platform?: string;
  readonly lastSeenTimeMs?: number;
  readonly createTimeMs?: number;
}

export interface Session {
  readonly sessionId: string;
  readonly deviceId: DeviceId;
  readonly deviceName?: string;
  readonly platform?: string;
  readonly current?: boolean;
  readonly createTimeMs?: number;
  readonly lastSeenTimeMs?: number;
}

export interface Tokens {
  readonly accessToken: string;
  readonly refreshToken: string;
  readonly expiresInMs: number;
  readonly userId: UserId;
  readonly deviceId: DeviceId;
  readonly sessionId: string;
  /** Your application's ID for the user. */
  readonly externalId?: string;
}

export interface ConversationSettings {
  readonly history?: 'from_join' | 'all';
  readonly send?: 'all' | 'admins';
  readonly add?: 'admins' | 'all';
  readonly slowModeMs?: number;
}

/** The conversation resource, as seen by the current user. */
export interface ConversationResource {
  readonly conversationId: ConversationId;
  /** Set by this device on the empty record that replaces a deleted conversation. */
  readonly deleted?: true;
  readonly kind?: 'direct' | 'group';
  readonly groupDm?: boolean;
  readonly memberUserIds?: readonly UserId[];
  readonly removedUserIds?: readonly UserId[];
  readonly name?: string;
  readonly pictureMediaId?: string;
  readonly creatorUserId?: UserId;
  readonly encryption?: 'none' | 'mls';
  /** Only set for MLS conversations: the latest row that changed the keys or members, and the latest commit. */
  readonly mlsEpoch?: Sequence;
  readonly mlsCommit?: Sequence;
  /** Only set for MLS conversations: the row that enabled encryption. Absent if the conversation was encrypted from the start. */
  readonly encryptedFrom?: Sequence;
  /** Only set for MLS conversations. This device derives these two fields from encrypted rows. */
  readonly undecrypted?: readonly UndecryptedRange[];
  readonly resent?: readonly (readonly [sender: UserId, message: Sequence])[];
  /** Set by this device in an encrypted group if every other member joined at or after this row. */
  readonly readersFrom?: Sequence;
  /** The encrypted messages that the server counts as mentions of this user. This device derives the list. */
  readonly listedMentions?: readonly Sequence[];
  readonly memberCount?: number;
  readonly membersMax?: number;
  readonly settings?: ConversationSettings;
  readonly closed?: boolean;
  readonly keepMs?: number;
  readonly keptByOperator?: boolean;
  readonly channel?: boolean;
  readonly topic?: string;
  readonly archived?: boolean;
  readonly messageTimerMs?: number;
  readonly membersCanPin?: boolean;
  readonly membersCanSetTopic?: boolean;
  readonly pins?: readonly Sequence[];
  readonly epoch?: number;
  readonly head?: Sequence;
  readonly messageCount?: number;
  readonly lastMessage?: Message;
  readonly me?: MyRegisters;
  readonly peerUserId?: UserId;
  readonly peerDeliveredThrough?: Sequence;
  readonly peerReadThrough?: Sequence;
  readonly description?: string;
  readonly custom?: CustomData;
  readonly key?: string;
  readonly type?: string;
  readonly lockedProperties?: readonly string[];
  readonly createTimeMs?: number;
  readonly updateTimeMs?: number;
  readonly etag?: string;
}

export interface MyRegisters {
  /** Absent if the user is not a member. */
  readonly role?: Role | '';
  readonly historyFrom?: Sequence;
  readonly readThrough?: Sequence;
  readonly deliveredThrough?: Sequence;
  readonly unreadCount?: number;
  readonly mentionCount?: number;
  readonly notify?: 'all' | 'mentions' | 'none';
  readonly notifyOverride?: boolean;
  readonly muteUntilMs?: number;
  readonly archived?: boolean;
  readonly pinned?: boolean;
  readonly markedUnread?: boolean;
  readonly clearedThrough?: Sequence;
  readonly hidden?: readonly Sequence[];
}

/** An invitation to a group. */
export interface Invite {
  readonly inviteId: string;
  readonly code: string;
  readonly conversationId: ConversationId;
  /** The only user who may accept the invitation. */
  readonly targetUserId?: UserId;
  /** Absent if there is no limit. */
  readonly usesMax?: number;
  readonly uses?: number;
  /** Absent if the invitation never expires. */
  readonly expireTimeMs?: number;
  readonly creatorUserId?: UserId;
  readonly createTimeMs?: number;
  /** The number of guests who joined through this invitation and are still members. */
  readonly guestCount?: number;
  /** True if the invitation does not admit guests. */
  readonly accountsOnly?: boolean;
  /** Set in a list if the invitation is part of a sign-up link. With `revoked`, it admits nobody. */
  readonly signupLink?: 'active' | 'revoked';
}

/** The preview shown on an invitation link's page. */
export interface InvitePreview {
  readonly name: string;
  readonly pictureUrl?: string;
  readonly memberCount: number;
  /** If the group is encrypted, its name is not visible and only users with an account can join. */
  readonly encrypted?: boolean;
  /** True if the invitation does not admit guests. */
  readonly accountsOnly?: boolean;
}

export interface Member {
  readonly userId: UserId;
  readonly role?: Role;
  readonly joinTimeMs?: number;
  readonly joinSequence?: Sequence;
  readonly invitedBy?: UserId;
  /** Set by the SDK if this user holds the keys of an encrypted group but the server does not list them as a member. */
  readonly unlisted?: true;
}

/** A single sequenced record, exactly as it was appended. */
export interface LogRow {
  readonly sequence: Sequence;
  readonly timeMs?: number;
  readonly senderUserId?: UserId;
  readonly senderDeviceId?: DeviceId;
  readonly outboxId?: string;
  readonly clientSeq?: number;
  readonly clientMessageId?: string;
  /** Absent if the row was erased, or if the row is delivered on the connection that sent it. */
  readonly body?: Body;
}

export interface ReactionCount {
  readonly emoji: string;
  readonly count?: number;
  readonly me?: boolean;
}

/** A user who reacted to a message, and their reactions. */
export interface Reactor {
  readonly userId: UserId;
  readonly emojis: readonly string[];
}

/** A row with its edits and deletions applied. A deleted reply has its thread fields here instead of in `content`. */
export interface Message extends ThreadFields {
  readonly sequence: Sequence;
  readonly timeMs?: number;
  readonly senderUserId?: UserId;
  readonly senderDeviceId?: DeviceId;
  readonly outboxId?: string;
  readonly clientSeq?: number;
  readonly clientMessageId?: string;
  /** Absent if the message was deleted. */
  readonly content?: Body;
  readonly editTimeMs?: number;
  readonly editCount?: number;
  readonly deleted?: boolean;
  /** Set with `deleted` if a timer or retention removed the message. */
  readonly expired?: boolean;
  readonly reactions?: readonly ReactionCount[];
  readonly changeSequence?: Sequence;
  readonly thread?: ThreadSummary;
  /** Set by the SDK: `thread` includes all rows up to this sequence number. */
  readonly threadAsOf?: Sequence;
  readonly messageId?: string;
}

export interface Receipt {
  readonly userId: UserId;
  readonly deliveredThrough?: Sequence;
  readonly readThrough?: Sequence;
  /** When the delivery marker last moved. */
  readonly deliveredTimeMs?: number;
  /** When the read marker last moved. */
  readonly readTimeMs?: number;
  /** When the user received the requested message, if the server still has the time. */
  readonly messageDeliveredTimeMs?: number;
  /** When the user read the requested message, if the server still has the time. */
  readonly messageReadTimeMs?: number;
}

export interface ReceiptCounts {
  readonly sequence: Sequence;
  /** The number of recipients. */
  readonly of?: number;
  readonly queued?: number;
  readonly delivered?: number;
  readonly read?: number;
}

export interface Cursor {
  readonly epoch?: number;
  readonly sequence?: Sequence;
}

export interface ReceiptMark {
  readonly conversationId: ConversationId;
  readonly epoch?: number;
  readonly sequence: Sequence;
}

export interface SendRequest {
  readonly to: string;
  readonly outboxId: string;
  readonly clientSeq: number;
  readonly after?: number;
  readonly knownSequence?: Sequence;
  readonly clientMessageId: string;
  readonly body: Body;
}

export interface ClientFrame {
  readonly id?: number;
  readonly hello?: {
    readonly token: string;
    readonly push?: 'full' | 'heads';
    readonly features?: readonly string[];
    readonly resume?: {
      readonly syncToken: string;
      readonly cursors: readonly (Cursor & { readonly conversationId: ConversationId })[];
    };
  };
  readonly send?: SendRequest;
  readonly call?: { readonly method: string; readonly request: unknown };
  readonly receipt?: {
    readonly delivered?: readonly ReceiptMark[];
    readonly read?: readonly ReceiptMark[];
  };
  readonly typing?: {
    readonly conversationId: ConversationId;
    readonly state: 'typing' | 'stopped';
  };
  readonly focus?: {
    readonly conversations: readonly ConversationId[];
    readonly users: readonly UserId[];
    readonly background?: boolean;
  };
  readonly auth?: { readonly token: string };
  readonly ping?: Record<string, never>;
  readonly pong?: Record<string, never>;
  readonly bye?: Record<string, never>;
  readonly outage?: { readonly ms: number };
}

export interface PresenceUpdate {
  readonly users?: readonly {
    readonly userId: UserId;
    /** Only the current user can be `invisible`. */
    readonly status?: 'online' | 'away' | 'busy' | 'offline' | 'invisible';
    readonly lastSeenTimeMs?: number;
    /** When the user was last updated. A cached user with an older timestamp is stale. */
    readonly updateTimeMs?: number;
  }[];
}

export interface Commit {
  readonly conversationId: ConversationId;
  readonly sequence: Sequence;
  readonly messageId?: string;
  readonly timeMs?: number;
  readonly queued?: number;
  readonly replayed?: boolean;
}

export interface Ready {
  readonly connectionId?: string;
  readonly resumed?: boolean;
  readonly featureLevel?: number;
  readonly features?: readonly string[];
  readonly serverTimeMs?: number;
  readonly pingIntervalMs?: number;
  readonly reconnect?: { readonly baseMs?: number; readonly maxMs?: number };
  readonly userId?: UserId;
  readonly deviceId?: DeviceId;
  readonly epoch?: number;
  readonly takesOutage?: boolean;
  readonly takesBackground?: boolean;
  readonly partialSync?: boolean;
  readonly progress?: boolean;
  readonly fastPort?: { readonly port?: number; readonly path?: string; readonly proof?: string };
}

export interface WireError {
  readonly code?: string;
  readonly reason?: Reason | (string & {});
  readonly message?: string;
  readonly requestId?: string;
  readonly retryAfterMs?: number;
  readonly metadata?: Readonly<Record<string, string>>;
}

export interface ConversationRows {
  readonly conversationId: ConversationId;
  readonly epoch?: number;
  readonly head?: Sequence;
  readonly rows?: readonly LogRow[];
}

export interface Head {
  readonly conversationId: ConversationId;
  readonly epoch?: number;
  readonly head?: Sequence;
  readonly messageCount?: number;
  readonly lastMessage?: Message;
}

export interface MyMarks {
  readonly readThrough?: Sequence;
  readonly deliveredThrough?: Sequence;
  readonly unreadCount?: number;
  readonly mentionCount?: number;
  readonly head?: Sequence;
}

export interface ReceiptsFrame {
  readonly conversationId: ConversationId;
  readonly peer?: {
    readonly userId?: UserId;
    readonly deliveredThrough?: Sequence;
    readonly readThrough?: Sequence;
    readonly timeMs?: number;
  };
  readonly counts?: readonly ReceiptCounts[];
  readonly me?: MyMarks;
  readonly thread?: ThreadUpdate;
}

export interface Gap {
  readonly scope?: 'conversation' | 'all';
  readonly conversationId?: ConversationId;
  readonly from?: Sequence;
  readonly head?: Sequence;
  readonly reason?: string;
  readonly epoch?: number;
}

export interface ServerFrame {
  readonly id?: number;
  readonly ready?: Ready;
  readonly commit?: Commit;
  readonly result?: unknown;
  readonly error?: WireError;
  readonly rows?: { readonly items?: readonly ConversationRows[] };
  readonly heads?: { readonly items?: readonly Head[] };
  readonly conversations?: {
    readonly items?: readonly ConversationResource[];
    readonly removed?: readonly ConversationId[];
  };
  readonly receipts?: ReceiptsFrame;
  readonly token?: { readonly syncToken?: string };
  readonly presence?: PresenceUpdate;
  readonly typing?: {
    readonly conversationId: ConversationId;
    readonly userId?: UserId;
    readonly state?: 'typing' | 'stopped';
    /** `markdown` replaces the text from `offset`, in UTF-16 units. */
    readonly preview?: {
      readonly clientMessageId: string;
      readonly offset?: number;
      readonly markdown?: string;
      readonly replyTo?: Sequence;
      readonly threadRoot?: Sequence;
    };
  };
  readonly caughtUp?: { readonly syncToken?: string };
  readonly gap?: Gap;
  readonly unavailable?: UnavailableConversations;
  readonly flow?: { readonly scope?: string; readonly retryAfterMs?: number };
  readonly progress?: { readonly bytes?: number };
  readonly drain?: { readonly reconnectAfterMs?: number };
  readonly auth?: { readonly expiresInMs?: number };
  readonly close?: { readonly code?: number; readonly reason?: Reason | (string & {}) };
  readonly hint?: { readonly topic: string; readonly data?: string };
  readonly contacts?: { readonly items?: readonly Contact[] };
  readonly ping?: unknown;
  readonly pong?: unknown;
}

/** The conversations that the server cannot read because part of its cluster is down. */
export interface UnavailableConversations {
  readonly conversationIds?: readonly ConversationId[];
  /** True if the server cannot name the conversations, so any of them may be affected. */
  readonly all?: boolean;
}

export interface ListConversationsAnswer {
  /** Present, even if empty, when the list is incomplete. */
  readonly unavailable?: UnavailableConversations;
  readonly conversations?: readonly ConversationResource[];
  readonly recent?: readonly {
    readonly conversationId: ConversationId;
    readonly messages?: readonly Message[];
  }[];
  readonly removed?: readonly ConversationId[];
  readonly nextPageToken?: string;
  readonly syncToken?: string;
  readonly total?: number;
}

export interface SyncConversationAnswer {
  readonly changed?: readonly Message[];
  readonly messages?: readonly Message[];
  readonly hole?: { readonly after?: Sequence; readonly before?: Sequence };
  readonly conversation?: ConversationResource;
  readonly members?: readonly Member[];
  readonly receipts?: readonly Receipt[];
  readonly cursor?: Cursor;
  readonly nextPageToken?: string;
  /** Set if `messages` omits thread replies. */
  readonly oldestOmittedRoot?: Sequence;
}

export interface ListMessagesAnswer {
  readonly messages?: readonly Message[];
  readonly asOf?: Sequence;
  readonly first?: Sequence;
  readonly head?: Sequence;
  readonly samples?: readonly { readonly sequence: Sequence; readonly timeMs: number }[];
  /** True if the page has fewer messages than requested because of the size limit. More messages follow. */
  readonly cut?: boolean;
  /** The range that the page covers, if the request set `omitThreadReplies`. */
  readonly coveredFrom?: Sequence;
  readonly coveredThrough?: Sequence;
  /** Set if the page omits thread replies. */
  readonly oldestOmittedRoot?: Sequence;
}
