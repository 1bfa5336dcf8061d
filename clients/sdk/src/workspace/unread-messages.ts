/** Reads unread messages without opening a timeline, of which a client has only three. */
import type { Conversation } from '../conversation-interface.ts';
import { isCountable } from '../log/message-merge.ts';
import { findSpan } from '../log/ranges.ts';
import { isThreadOnly } from '../../../../core/portable/messages/thread-only.ts';
import type { Message } from '../protocol/contract.ts';
import type { LiveConversation } from '../views/conversation.ts';

const PAGE_ROWS = 50;

/**
 * Returns the unread messages of the main timeline, oldest first, from the 50 messages after the read marker or unread mark.
 * Fetches the rows unless they are cached or the client is offline. Marks nothing as read.
 */
export async function readUnreadMessages(conversation: Conversation): Promise<readonly Message[]> {
  const { context, id } = conversation as LiveConversation;
  const { readThrough, unreadFrom, first, head } = conversation.info.get();
  const from = Math.max(unreadFrom ?? readThrough + 1, first);
  const range = { from, through: head, limit: PAGE_ROWS, isNewest: false };
  let rows = await context.history.readMessages(id, range);
  const needed = rows.length < PAGE_ROWS ? head : (rows.at(-1)?.sequence ?? head);
  const cachedThrough = findSpan(context.getLog(id)?.mainRanges ?? [], from)?.through ?? from - 1;
  if (cachedThrough < needed && context.isReady()) {
    await context.history.readPage(id, {
      after: from - 1,
      limit: PAGE_ROWS,
      omitThreadReplies: true,
    });
    rows = await context.history.readMessages(id, range);
  }
  return rows.filter(
    ({ content, deleted, senderUserId }) =>
      !deleted && senderUserId !== context.me() && isCountable(content) && !isThreadOnly(content),
  );
}
