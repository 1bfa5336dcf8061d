/** The conversation list of a client that has no Activity page, where unread thread replies count like other messages. */
import type { ConversationRow, ListQuery } from '../../conversation-interface.ts';
import type { UnreadReplies } from '../../workspace/unread-replies.ts';

/** Selects the conversations that their unread replies add to the list, or move up in it. */
export function toRepliesQuery(query: ListQuery, replies: readonly UnreadReplies[]): ListQuery {
  const { filter, ids } = query;
  return {
    ...query,
    filter: filter === 'unread' || filter === 'mentions' ? 'all' : filter,
    ids: replies
      .filter(({ mentions }) => filter !== 'mentions' || mentions > 0)
      .map(({ conversationId }) => conversationId)
      .filter((id) => ids?.includes(id) !== false)
      .sort(),
  };
}

/** Combines the rows of a query with those of `toRepliesQuery`. A search by name keeps its order. */
export function mergeRepliedRows(
  { text = '' }: ListQuery,
  [rows, replied]: readonly [readonly ConversationRow[], readonly ConversationRow[]],
  replies: readonly UnreadReplies[],
): readonly ConversationRow[] {
  if (replied.length === 0) return rows;
  const merged = [...rows, ...replied.filter(({ id }) => !rows.some((row) => row.id === id))];
  if (text !== '') return merged;
  const times = new Map(replies.map(({ conversationId, timeMs }) => [conversationId, timeMs]));
  const getTime = ({ id, timeMs }: ConversationRow): number => Math.max(timeMs, times.get(id) ?? 0);
  return merged.sort((a, b) => Number(b.pinned) - Number(a.pinned) || getTime(b) - getTime(a));
}
