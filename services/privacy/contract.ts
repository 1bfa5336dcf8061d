/** The conversation log operations that account erasure and legal holds depend on. */
import type { UserId } from '../../core/ids.ts';

export interface LeaveResult {
  /** The number of deleted messages. */
  readonly messages: number;
  /** False if the user was no longer a member. */
  readonly isLeft: boolean;
}

/** A user's conversations. Every call is safe to retry, and any rejection is temporary. */
export interface UserConversations {
  /** Returns the sorted UUIDs of all conversations that the user is or was a member of. */
  list(userId: UserId): Promise<readonly string[]>;
  /**
   * Removes the user from the conversation. A group is assigned a new owner if needed, and a direct conversation is
   * closed. Content that is no longer readable by anyone is deleted. The user's remaining messages are deleted if
   * requested.
   */
  leave(userId: UserId, conversation: string, deletesMessages: boolean): Promise<LeaveResult>;
  /** Deletes the record of which conversations the user was in. */
  deleteDirectory(userId: UserId): Promise<void>;
}

/** The operations that require a running server. */
export interface PrivacyOperations {
  /** Returns whether the current holds have reached all shards. */
  syncHolds(): Promise<boolean>;
  /** Returns false if the value was already set. */
  setRetention(conversationId: string, keepMs: number): Promise<boolean>;
}
