/**
 * Declares whether each field of the API's resources survives an export and an import. When you add a
 * field, either add it to the export format or name the omission that covers it.
 */
import type { OMISSIONS } from '../../../platform/service/export-omissions.ts';
import type { ExportRule } from '../../../platform/service/tables.ts';

export type Omission = keyof typeof OMISSIONS;
export type Coverage = ExportRule;

/** Lists names, separated by spaces, under their coverage. */
export type Names = Readonly<Partial<Record<Coverage, string>>>;

/** The protobuf messages that the client API's read methods return. A single omission covers a whole message. */
export const RESOURCES: Readonly<Record<string, Names | Omission>> = {
  User: {
    exported: 'userId kind username displayName disabled title timeZone',
    profiles:
      'pictureMediaId pictureUrl statusText statusEmoji statusExpireTimeMs lastSeenTimeMs role unclaimed',
    preferences: 'privacy quietHours timeZoneHidden',
    integrations: 'commands',
    applications: 'custom externalId',
    recreated: 'createTimeMs updateTimeMs etag',
  },
  Conversation: {
    exported: `conversationId kind name creatorUserId settings closed pins me peerUserId createTimeMs description keepMs
      keptByOperator channel topic archived messageTimerMs groupDm membersCanPin membersCanSetTopic`,
    profiles: 'pictureMediaId',
    readState: 'messageCount peerDeliveredThrough peerReadThrough',
    encryption: 'encryption mlsEpoch mlsCommit encryptedFrom',
    applications: 'custom key type lockedProperties',
    recreated:
      'memberCount memberUserIds removedUserIds membersMax epoch head lastMessage updateTimeMs etag',
  },
  ConversationSettings: { exported: 'history send add slowModeMs' },
  Me: {
    exported: 'role historyFrom',
    readState: `readThrough deliveredThrough unreadCount mentionCount notify muteUntilMs archived pinned markedUnread
      clearedThrough hidden notifyOverride`,
  },
  MemberProfile: { exported: 'user role' },
  Member: { exported: 'userId role', changes: 'joinTimeMs joinSequence invitedBy' },
  Channel: {
    exported: 'conversationId name topic description joined archived isDefault announcementOnly',
    recreated: 'memberCount',
  },
  Message: {
    exported: 'sequence timeMs senderUserId content editTimeMs deleted reactions thread',
    changes: 'editCount threadRoot',
    recreated: 'senderDeviceId outboxId clientSeq clientMessageId changeSequence messageId expired',
  },
  Content: {
    exported: 'message',
    changes: 'edit delete reaction pin created member update trim',
    encryption: 'sealed',
  },
  TextMessage: {
    exported: `text attachments replyTo forwardOf custom fallback expireAfterMs card origin threadRoot threadBroadcast
      poll forwardUserId`,
    readState: 'silent',
    integrations: 'buttons event',
  },
  Text: { exported: 'body entities' },
  Entity: { exported: 'type offset length userId url conversationId language userGroupId userIds' },
  Attachment: {
    exported: 'mediaId name width height preview mimeType durationMs waveform thumbnail',
    recreated: 'key digest sizeBytes',
  },
  Thumbnail: {
    exported: 'mediaId mimeType',
    recreated: 'key digest sizeBytes',
    messageDetails: 'width height',
  },
  Custom: { exported: 'schema data' },
  LinkCard: { exported: 'url title description', messageDetails: 'picture' },
  Origin: { exported: 'sender', recreated: 'timeMs' },
  Poll: { exported: 'question options multiple' },
  ReactionCount: { exported: 'emoji count me' },
  Reactor: { exported: 'userId emojis' },
  Thread: {
    exported: 'replyCount lastSequence lastTimeMs participantUserIds following',
    readState: 'readThrough unreadCount',
  },
  FollowedThread: { exported: 'conversationId root lastReply' },
  CustomEmoji: { exported: 'name creatorUserId', recreated: 'createTimeMs' },
  EmojiImage: { exported: 'name image' },
  ScheduledItem: {
    exported: 'conversationId message sequence dueTimeMs state',
    recreated: 'itemId failureReason failureText version',
  },
  UserGroup: { exported: 'userGroupId handle name memberCount userIds' },
  UserRecord: { exported: 'kind key value', recreated: 'revision' },
  PermissionGrant: 'applications',
  DisabledFeatureRule: 'applications',
  AccountKeys: 'encryption',
  AccountSummary: 'recreated',
  ActivityItem: 'readState',
  CallState: 'recreated',
  Contact: 'preferences',
  Cursor: 'recreated',
  Device: 'credentials',
  Hole: 'recreated',
  Hook: 'integrations',
  Invite: 'credentials',
  InvitePreview: 'credentials',
  Media: 'recreated',
  NotificationSettings: 'preferences',
  OwnSignIn: 'credentials',
  Receipt: 'readState',
  ReceiptCounts: 'readState',
  RecentMessages: 'recreated',
  Row: 'changes',
  Sample: 'recreated',
  SearchHit: 'recreated',
  Session: 'credentials',
  TopicEvent: 'integrations',
  Assignment: 'integrations',
  Unavailable: 'recreated',
  UserPresence: 'profiles',
  VaultEntry: 'encryption',
};
