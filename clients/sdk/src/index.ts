export { createClient } from './client.ts';
export { connectUser, type ConnectUserOptions } from './app-login/connect-user.ts';
export { signOutBrowser } from './erasure/browser-data.ts';
export type { TokenProvider } from './app-login/token-provider.ts';
export {
  clientPermissions,
  type ChatFeature,
  type Permission,
  type Permissions,
} from './app-login/permissions.ts';
export { ConnectionError, type ProblemKind } from './connection/connection-error.ts';
export { connectionProblem } from './connection/connection-problem.ts';
export type * from './client-interface.ts';
export type * from './account-interface.ts';
export type * from './conversation-interface.ts';
export type * from './encrypted-interface.ts';
export type * from './bots-interface.ts';
export type {
  E2eePort,
  EncryptionPhase,
  EncryptionState,
  EndToEnd,
  SafetyNumber,
} from './e2ee/e2ee-interface.ts';
export type * from './media/media-interface.ts';
export type * from './message-interface.ts';
export type { Store } from './store.ts';
export type * from './protocol/contract.ts';
export type * from './protocol/thread-contract.ts';
export { openThread, type Thread } from './workspace/threads.ts';
export {
  type FollowedThread,
  type FollowedThreads,
  followedThreads,
} from './workspace/followed-threads.ts';
export type * from './local/presence.ts';
export { hasUnsentContent } from './local/unsent-content.ts';
export { isDraftKept } from './local/draft.ts';
export {
  conversationSummaries,
  type ConversationSummary,
} from './workspace/conversation-summaries.ts';
export { type UnreadConversation, unreadConversations } from './workspace/unread-conversations.ts';
export { readUnreadMessages } from './workspace/unread-messages.ts';
export { watchHints } from './workspace/hints.ts';
export { findVotedOption, type Poll } from './protocol/poll.ts';
export * from './workspace/polls.ts';
export * from './workspace/schedule.ts';
export { syncUserData, type UserData, type UserDataOptions } from './workspace/user-data.ts';
export { type Folder, FOLDER_NAME_MAX, FOLDERS_MAX } from './workspace/folders.ts';
export type { UnreadMark } from './views/marked-unread.ts';
export type { SavedMessage } from './workspace/saved-messages.ts';
export {
  summarizeMessage,
  type SummaryLabels,
  type SummaryPart,
  type SummarySource,
  toSummaryParts,
} from '../../../core/portable/messages/message-summary.ts';
export { isReadOnScreen } from '../../../core/portable/messages/notification-rules.ts';
export { foldForSearch, matchesName } from '../../../core/portable/search/name-search.ts';
export { notifyLevel } from './log/notify-level.ts';
export {
  type Activity,
  type ActivityEntry,
  type LocalCount,
  type MessageAlert,
  type Notifications,
  type NotificationsOptions,
  openNotifications,
} from './workspace/notifications.ts';
export {
  type NotificationSettings,
  type NotificationSettingsStore,
  saveNotificationLanguage,
} from './workspace/notification-settings.ts';
export { isQuietTime, type QuietDay } from '../../../core/portable/messages/quiet-time.ts';
export * from './workspace/assistant.ts';
export * from './workspace/emoji.ts';
export * from './people/user-groups.ts';
export * from './workspace/member-search.ts';
export { ClientError } from './protocol/errors.ts';
export { type HostPort, type HostSignal, platformHost } from './host.ts';
export {
  directConversationId,
  groupConversationId,
  isId,
  remindersConversationId,
  SYSTEM_USER_ID,
} from './protocol/ids.ts';
export type { Lease, LockPort } from './tabs/locks.ts';
export { REASONS, type Reason } from '../../../core/portable/reasons.ts';
export { memoryStore } from './storage/memory.ts';
export type * from './storage/store-port.ts';
export type * from './connection/transport.ts';
export { connectTransport } from './connection/connect.ts';
export { longPollTransport } from './connection/long-poll.ts';
export { webSocketTransport } from './connection/websocket.ts';
export { electTab, sharedTabs } from './tabs/shared-tabs.ts';
export type { TabsPort } from './tabs/tabs-port.ts';
export { webLocks } from './tabs/web-locks.ts';
export {
  createChannel,
  joinChannel,
  listChannels,
  previewChannel,
  refreshMe,
  setDefaultChannel,
  type Channel,
  type ChannelPage,
  type ChannelPreview,
} from './workspace/channels.ts';
export { attachLinkCard } from './workspace/attach-link-card.ts';
export { callMethod } from './protocol/server-calls.ts';
export type { MethodRequests, MethodResponses } from './protocol/methods.ts';
