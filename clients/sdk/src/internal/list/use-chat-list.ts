/** Connects the conversation list and its unread thread replies to React. */
import { useCallback, useMemo, useSyncExternalStore } from 'react';
import type { ListQuery, ListWindow } from '../../conversation-interface.ts';
import type { ConversationId } from '../../protocol/contract.ts';
import { useClient, useConversations, useStore } from '../../react.ts';
import { type UnreadReplies, unreadReplies } from '../../workspace/unread-replies.ts';
import { mergeRepliedRows, toRepliesQuery } from './chat-list.ts';

/** Like `useConversations`, but unread replies also make a conversation unread, and move it up. */
export function useChatList(query: ListQuery, count: number): ReturnType<ListWindow['get']> {
  const replies = useStore(unreadReplies(useClient()));
  const [state] = useConversations(query, count);
  const repliesQuery = toRepliesQuery(query, replies);
  // A new array would reopen the list on every render.
  const key = repliesQuery.ids?.join() ?? '';
  const ids = useMemo(() => key.split(',').filter(Boolean), [key]);
  const [replied] = useConversations({ ...repliesQuery, ids }, count);
  const rows = mergeRepliedRows(query, [state.rows, replied.rows], replies);
  return { ...state, rows, total: Math.max(state.total, rows.length) };
}

export function useUnreadReplies(id: ConversationId): UnreadReplies | undefined {
  const store = unreadReplies(useClient());
  return useSyncExternalStore(
    useCallback((fn: () => void) => store.subscribe(fn), [store]),
    () => store.get().find(({ conversationId }) => conversationId === id),
  );
}
