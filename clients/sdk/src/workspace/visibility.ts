/** Detects when messages appear or disappear for this user without a new row. */
import type { Conversation } from '../conversation-interface.ts';
import type { Sequence } from '../protocol/contract.ts';
import type { LiveConversation } from '../views/conversation.ts';

/**
 * Compare these with `isShallowEqual`. A hide replaces `hidden` twice: when the user asks for it, and when the server has
 * applied it.
 */
export interface Visibility {
  readonly first: Sequence;
  readonly hidden: readonly Sequence[] | undefined;
}

export const ALL_VISIBLE: Visibility = { first: 1, hidden: undefined };

export function getVisibility(conversation: Conversation): Visibility {
  const { id, info, context } = conversation as LiveConversation;
  const hidden = context.getLog(id)?.resource.me?.hidden;
  return { first: info.get().first, hidden: hidden?.length ? hidden : undefined };
}
