/** Connects the unread counts to the client. */
import { type ActivityEntry, remindersConversationId, unreadConversations } from '@parley/sdk';
import { useClient, useMe, useStore } from '@parley/sdk/react';
import { useMemo } from 'react';
import { useLayout } from '@parley/react/internal/ui/layout.ts';
import { useNotifications } from './current-notifications.ts';
import { countUnread, getTitleCount, type UnreadCounts } from './counts.ts';

export function useRemindersId(): string {
  const { userId } = useMe();
  return useMemo(() => userId && remindersConversationId(userId), [userId]);
}

export function useUnreadCounts(): UnreadCounts {
  const conversations = useStore(unreadConversations(useClient()));
  const isWorkspace = useLayout() === 'workspace';
  const remindersId = useRemindersId();
  return useMemo(
    () => countUnread(conversations, { isWorkspace, remindersId, nowMs: Date.now() }),
    [conversations, isWorkspace, remindersId],
  );
}

/** Falls back to the cached conversations until the client first connects. */
export function useTitleCount(): number {
  const notifications = useNotifications();
  const isWorkspace = useLayout() === 'workspace';
  const { chats, later } = useUnreadCounts();
  return useStore(notifications && getTitleCount(notifications, isWorkspace)) ?? chats + later;
}

/** A reminder mentions the user, but belongs in Later. */
export function useActivityItems(): readonly ActivityEntry[] {
  const items = useStore(useNotifications()?.activity)?.items;
  const remindersId = useRemindersId();
  return useMemo(
    () => (items ?? []).filter(({ conversationId }) => conversationId !== remindersId),
    [items, remindersId],
  );
}
