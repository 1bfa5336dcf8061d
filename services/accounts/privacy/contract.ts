/** The conversation log operations that account erasure and legal holds depend on. */
import type { UserId } from '../../../core/ids.ts';
import type { JobKind } from '../../../platform/jobs/job.ts';
import type { Plain } from '../../../proto/codec.ts';
import type { PreviewSpammerRemovalResponse } from '../../../proto/gen/parley/admin/v1/privacy_pb.ts';

export type RemovalPreview = Omit<Plain<PreviewSpammerRemovalResponse>, 'userId'>;

export interface GroupDeletion {
  isDeleted(group: Uint8Array): Promise<boolean>;
  /** Deletes a group for all members. A legal hold keeps its messages and files for export. */
  delete(group: Uint8Array): Promise<void>;
}

export interface MessageDeletion {
  /** The user's messages that were deleted at or after this time count as deleted by this call. */
  readonly deletedSinceMs: number;
}

export interface LeaveResult {
  /** The number of deleted messages. */
  readonly messages: number;
  /** False if the user had already left the conversation. */
  readonly isLeft: boolean;
}

/** Operations on a user's conversations. Every call is safe to retry, and all errors are transient. */
export interface UserConversations {
  /** Returns the sorted UUIDs of all conversations that the user is or was a member of. */
  list(userId: UserId): Promise<readonly string[]>;
  /**
   * Removes the user from the conversation. A group is assigned a new owner if needed, and a direct conversation is
   * closed. Content that nobody can read anymore is deleted. The user's remaining messages are deleted if requested.
   * Calls `onProgress` after each page of messages.
   */
  leave(
    userId: UserId,
    conversation: string,
    deletion: MessageDeletion | undefined,
    onProgress: () => void,
  ): Promise<LeaveResult>;
  /** Deletes the record of which conversations the user was in. */
  deleteDirectory(userId: UserId): Promise<void>;
}

/** The operations that require a running server. */
export interface PrivacyOperations {
  /** Returns what removing the user as a spammer would delete. */
  previewRemoval(userId: UserId): Promise<RemovalPreview>;
  /** Returns true if the current holds have been propagated to all shards. */
  syncHolds(): Promise<boolean>;
  /** Returns false if the conversation already had this retention period. */
  setRetention(conversationId: string, keepMs: number): Promise<boolean>;
}

export const HOLD_JOB: JobKind = { name: 'applying legal holds', table: 'holds' };
export const ERASURE_JOB: JobKind = { name: 'erasing accounts', table: 'erasures' };
