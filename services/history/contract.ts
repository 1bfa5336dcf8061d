/** The common format for imported history, which all readers produce and the importer consumes. */

export interface SourceUser {
  /** The user's identifier in the source system. */
  readonly key: string;
  readonly username: string;
  readonly displayName: string;
  readonly isBot: boolean;
  /** True if the account was deleted, or if the export only mentions it in messages. */
  readonly isGone: boolean;
  /** True if the source system restricts this account to certain conversations. */
  readonly isGuest?: boolean;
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
  readonly isArchived?: boolean;
  readonly messageTimerMs?: number;
  readonly settings?: SourceSettings;
}

/** Like an entity in a message's content, except that a mention refers to a user's key. */
export interface SourceEntity {
  readonly type: string;
  readonly offset: number;
  readonly length: number;
  readonly person?: string;
  readonly url?: string;
  readonly language?: string;
}

export interface SourceText {
  readonly body: string;
  readonly entities: readonly SourceEntity[];
}

export interface SourceFile {
  /** The path in the archive. */
  readonly path: string;
  readonly name: string;
  readonly mimeType: string;
  readonly width?: number;
  readonly height?: number;
  readonly durationMs?: number;
  /** This field and `waveform` are base64-encoded. */
  readonly preview?: string;
  readonly waveform?: string;
}

export interface SourceReaction {
  readonly emoji: string;
  readonly people: readonly string[];
}

export interface SourceMessage {
  /** Microseconds since 1970. */
  readonly timeUs: number;
  /** The ID that replies refer to. Messages with the same ID are treated as duplicates. */
  readonly id: string;
  readonly sender: string;
  /** The author's name if the account represents several people, otherwise ''. */
  readonly senderName: string;
  readonly text: SourceText;
  /** The ID of the message being replied to, or '' if this is not a reply. */
  readonly replyTo: string;
  /** Set if the reply is in the thread of `replyTo`. A `broadcast` also appears in the main timeline. */
  readonly thread?: 'reply' | 'broadcast';
  readonly editTimeMs: number;
  readonly isPinned: boolean;
  readonly reactions: readonly SourceReaction[];
  readonly files: readonly SourceFile[];
  /** The message expires this long after it was written. 0 means that it never expires. */
  readonly expireAfterMs: number;
  /** Content from other applications, in base64. */
  readonly custom?: { readonly schema: string; readonly data: string };
  /** A human-readable description of where the message appears in the source files. */
  readonly where: string;
}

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
}

/** A channel that was public in one of several workspaces must not become visible to the users of the others. */
export const PRIVATE_CHANNEL_WARNING =
  'public channels in an export of several teams or workspaces (imported as private groups, which their owners can make public)';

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
  /** Reports an item that cannot be imported, and its location. */
  reportSkipped(what: string, where: string, loss?: SkipInfo): void;
}
