/** The common format for imported history, which all readers produce and the importer consumes. */

/** The key of the bot that creates the groups whose creator is unknown. */
export const IMPORT_BOT = '(import)';

export interface SourceUser {
  /** The user's identifier in the source system. */
  readonly key: string;
  readonly username: string;
  readonly displayName: string;
  readonly isBot: boolean;
  /** True if the account was deleted, or if the export only mentions it in messages. */
  readonly isGone: boolean;
  /** True if the export only mentions the user, so `isGone` is an assumption. */
  readonly isUndescribed?: boolean;
  /** True if any account with this username belongs to another person. */
  readonly isDistinct?: boolean;
  /** True if the admin who started the import chose this person as themselves. */
  readonly isOperator?: boolean;
  /** True if the source system restricts this account to certain conversations. */
  readonly isGuest?: boolean;
  /** Unverified. It is used only for the user's invitation. */
  readonly email?: string;
  readonly title?: string;
  /** An IANA name, such as `Europe/Berlin`. */
  readonly timeZone?: string;
  readonly photo?: SourceFile;
}

export interface SourceMember {
  readonly person: string;
  readonly role: 'owner' | 'admin' | 'member' | 'guest';
  /** The member can only read messages sent after this time. If absent, they can read all messages. */
  readonly historyFromMs?: number;
}

/** As in `ImportConversationRequest`. */
export interface SourceSettings {
  readonly historyFromJoin: boolean;
  readonly sendAdminsOnly: boolean;
  readonly membersCanAdd: boolean;
  readonly slowModeMs: number;
  readonly keepMs: number;
  readonly keptByOperator: boolean;
}

/** A user who was removed from a group, or is banned or muted in it. */
export interface SourceRestriction {
  readonly person: string;
  readonly removed: boolean;
  readonly banned: boolean;
  readonly mutedUntilMs: number;
}

export interface SourceConversation {
  readonly key: string;
  readonly kind: 'direct' | 'group';
  readonly name: string;
  readonly description: string;
  /**
   * The current members. If this is undefined, everyone who wrote a message becomes a member, so only leave it
   * undefined if all of those authors are allowed to read the whole conversation.
   */
  readonly members: readonly SourceMember[] | undefined;
  /** '' if unknown. */
  readonly creator: string;
  /** 0 if unknown. */
  readonly timeMs: number;
  readonly isClosed: boolean;
  readonly topic?: string;
  /** True only if every full member of the source system could read the conversation. */
  readonly isChannel?: boolean;
  /** True for a DM between more than two users. Its kind is `group`. */
  readonly isGroupDm?: boolean;
  /** True for the channel that every new user of the source system joins. */
  readonly isDefault?: boolean;
  /** If absent, the default of a new channel applies. */
  readonly membersCanPin?: boolean;
  readonly membersCanSetTopic?: boolean;
  /** With `isDefault`, the channel is added even if the server has a default channel. */
  readonly addsDefault?: boolean;
  readonly restrictions?: readonly SourceRestriction[];
  /** The user whose Reminders group this is. */
  readonly remindersOf?: string;
  readonly isArchived?: boolean;
  readonly messageTimerMs?: number;
  readonly settings?: SourceSettings;
}

/** Like an entity in a message's content, except that it refers to users and channels by their keys. */
export interface SourceEntity {
  readonly type: string;
  readonly offset: number;
  readonly length: number;
  readonly person?: string;
  readonly conversation?: string;
  /** For a mention of a user group, the group and the users whom it mentioned. */
  readonly userGroup?: string;
  readonly people?: readonly string[];
  readonly url?: string;
  readonly language?: string;
}

export interface SourceText {
  readonly body: string;
  readonly entities: readonly SourceEntity[];
}

export interface SourceLink {
  /** The download URL. It can contain a token, so it must not appear in messages or reports. */
  readonly url: string;
  /** The URL that a message shows if the file is not fetched. */
  readonly pageUrl?: string;
  readonly sizeBytes?: number;
}

/** The size limit of an imported emoji image, before the server resizes it. */
export const EMOJI_BYTES_MAX: number = 1024 * 1024;

/** A custom emoji with either a path in the archive or a URL. */
export interface SourceEmoji {
  readonly name: string;
  readonly path?: string;
  readonly url?: string;
}

export interface SourceFile {
  /** The path in the archive. For a linked file, an identifier that is the same in every export. */
  readonly path: string;
  /** Set if the export only links to the file. */
  readonly link?: SourceLink;
  /** Set if the file cannot be fetched either. `problem` completes the phrase "files …". */
  readonly unavailable?: { readonly problem: string; readonly pageUrl: string };
  /** True if the source says that the file was deleted. It is then also `unavailable`. */
  readonly isDeleted?: boolean;
  readonly name: string;
  readonly mimeType: string;
  readonly width?: number;
  readonly height?: number;
  readonly durationMs?: number;
  /** This field and `waveform` are base64-encoded. */
  readonly preview?: string;
  readonly waveform?: string;
  /** The path of a photo's thumbnail. */
  readonly thumbnail?: string;
}

export interface SourceReaction {
  readonly emoji: string;
  readonly people: readonly string[];
  /** True if the export lists only some of the people. */
  readonly isPartial?: boolean;
}

/** The parts that a scheduled message shares with a sent one. */
export interface SourceContent {
  readonly text: SourceText;
  readonly files: readonly SourceFile[];
  /** The message expires this long after it was written. 0 means that it never expires. */
  readonly expireAfterMs: number;
  /** Content from other applications, in base64. */
  readonly custom?: { readonly schema: string; readonly data: string };
  readonly fallback?: string;
  readonly poll?: {
    readonly question: string;
    readonly options: readonly string[];
    readonly multiple: boolean;
  };
  readonly card?: { readonly url: string; readonly title: string; readonly description: string };
}

export interface SourceMessage extends SourceContent {
  /** Microseconds since 1970. */
  readonly timeUs: number;
  /** The ID that replies refer to. Messages with the same ID are treated as duplicates. */
  readonly id: string;
  readonly sender: string;
  /** The author's name if the account represents several people, otherwise ''. */
  readonly senderName: string;
  /** The ID of the message being replied to, or '' if this is not a reply. */
  readonly replyTo: string;
  /** Set if the reply is in the thread of `replyTo`. A `broadcast` also appears in the main timeline. */
  readonly thread?: 'reply' | 'broadcast';
  readonly editTimeMs: number;
  readonly isPinned: boolean;
  readonly reactions: readonly SourceReaction[];
  /** The time of `replyTo`, if its ID reveals it. An earlier import may have stored a root that this export lacks. */
  readonly rootTimeUs?: number;
  /** Set for a forwarded message. The value is the original's author, or '' if unknown. */
  readonly forwardedFrom?: string;
  /** True for a deleted message, which exists only as the root of its thread. */
  readonly isDeleted?: boolean;
  /** True for the notice that the source shows in place of a thread's deleted first message. */
  readonly isTombstone?: boolean;
  /** The users who follow the message's thread, and those who chose to stop. */
  readonly followers?: readonly string[];
  readonly unfollowers?: readonly string[];
  /** A human-readable description of where the message appears in the source files. */
  readonly where: string;
}

export interface SourceUserGroup {
  readonly key: string;
  readonly handle: string;
  readonly name: string;
  readonly ssoGroup: string;
  readonly members: readonly string[];
  readonly where: string;
}

/** Refers to a conversation, or to one of its messages unless `message` is ''. */
export interface SourceReference {
  readonly conversation: string;
  readonly message: string;
}

/** Data that belongs to a user instead of a conversation's history. */
export type SourceItem = { readonly person: string; readonly where: string } & (
  | { readonly type: 'emoji'; readonly name: string; readonly image: string }
  | {
      readonly type: 'user_data';
      readonly kind: string;
      /** Used if the record refers to no conversation. */
      readonly key: string;
      readonly about?: SourceReference;
      readonly value: string;
    }
  | {
      readonly type: 'scheduled';
      readonly id: string;
      readonly dueTimeMs: number;
      /** Set instead of `about` for the first message to this user. */
      readonly to?: string;
      /** The destination, and the message to reply to or be reminded of. */
      readonly about?: SourceReference;
      readonly thread?: 'reply' | 'broadcast';
      /** Absent for a reminder. */
      readonly content?: SourceContent;
    }
);

export const ITEM_KINDS = [
  'people',
  'conversations',
  'messages',
  'files',
  'reactions',
  'pins',
] as const;
export type ItemKind = (typeof ITEM_KINDS)[number];

export interface SkipInfo {
  /**
   * The kind of items that were skipped. Absent if an item was modified rather than skipped, or if the skipped items
   * cannot be counted.
   */
  readonly kind?: ItemKind;
  /** Defaults to 1. */
  readonly count?: number;
  /**
   * If true, this is only reported as a warning, either because the operator could not have avoided it or because no
   * content was lost.
   */
  readonly isExpected?: boolean;
  /** If true, the report lists many places instead of a few examples. */
  readonly isListed?: boolean;
  readonly reason?: NoteReason | undefined;
}

/** `task` asks the admin to do something. The other reasons need a choice before the import can run. */
export type NoteReason = 'unclear-access' | 'missing-messages' | 'task';

export const MISSING_MESSAGE_CHOICES = ['keep', 'delete'] as const;
export type MissingMessageChoice = (typeof MISSING_MESSAGE_CHOICES)[number];

/** A channel that was public in one of several workspaces must not become visible to the users of the others. */
export const PRIVATE_CHANNEL_WARNING =
  'public channels in an export of several teams or workspaces (imported as private channels, which their owners can make public)';

/** Counts a message and the items that belong to it. */
export function countItems(message: SourceMessage): Partial<Record<ItemKind, number>> {
  const reactions = message.reactions.reduce((sum, { people: users }) => sum + users.length, 0);
  return { messages: 1, files: message.files.length, reactions, pins: message.isPinned ? 1 : 0 };
}

/** Receives the items that a reader finds, in any order. */
export interface HistorySink {
  person(user: SourceUser): void;
  conversation(conversation: SourceConversation): void;
  message(conversation: string, message: SourceMessage): void;
  emoji(emoji: SourceEmoji): void;
  /** Records a time that the export mentions, and therefore was written after. */
  noteTime?(timeMs: number): void;
  /** Records the time of a message that is in the export, but is not imported. */
  noteSkipped?(conversation: string, timeUs: number): void;
  /** Reports an item that cannot be imported, and its location. */
  reportSkipped(what: string, where: string, loss?: SkipInfo): void;
}
