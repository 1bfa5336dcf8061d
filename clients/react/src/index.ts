export { signOutBrowser } from '@parley/sdk';
export type { MessageAction } from './ui/host.ts';
export { Chat, type ChatProps } from './components/chat.tsx';
export { ChatProvider, type ChatProviderProps, useChat } from './components/chat-provider.tsx';
export {
  Composer,
  type ComposerProps,
  Conversation,
  type ConversationProps,
  ThreadPanel,
  type ThreadPanelProps,
  Timeline,
  type TimelineProps,
} from './components/conversation.tsx';
export { Inbox, type InboxProps } from './components/inbox.tsx';
export type { ConversationRef } from './components/resolve-conversation.tsx';
export { UnreadBadge, type UnreadBadgeProps } from './components/unread-badge.tsx';
export type { Strings, Translation } from './i18n/strings.ts';
