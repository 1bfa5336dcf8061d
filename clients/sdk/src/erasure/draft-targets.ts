/** Ends the edit of a message, or the reply to it, when that message expires or is deleted or hidden. */
import type { Draft } from '../conversation-interface.ts';
import type { LocalState } from '../local/local-state.ts';
import type { ConversationId, Message } from '../protocol/contract.ts';

/** An edit's draft is a copy of the message, so the text that was set aside replaces it. A reply keeps its text. */
export function releaseDraftTarget(
  own: LocalState,
  id: ConversationId,
  { clientMessageId }: Message,
): void {
  if (!clientMessageId) return;
  for (const [key, draft] of own.drafts) {
    // The key of a thread's draft starts with its conversation's ID.
    const next = key.startsWith(id) ? release(draft, clientMessageId) : draft;
    if (next === draft) continue;
    own.setDraft(key, next);
    own.write([{ table: 'drafts', key: [key], ...(own.drafts.has(key) && { value: next }) }]);
  }
}

function release(draft: Draft, messageKey: string): Draft {
  const { replyTo, ...rest } = draft;
  if (replyTo !== messageKey && rest.editOf !== messageKey) return draft;
  return {
    ...(rest.editOf === messageKey ? { text: rest.aside ?? '' } : rest),
    ...(replyTo !== undefined && replyTo !== messageKey && { replyTo }),
  };
}
