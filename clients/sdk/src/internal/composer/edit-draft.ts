import type { Conversation } from '../../conversation-interface.ts';
import type { MessageRow } from '../../message-interface.ts';
import { toMarkup } from '../../markup.ts';

/** Puts the message in the draft, and sets aside the text and the quote that the user was composing. */
export function startEdit({ draft }: Conversation, row: MessageRow): void {
  const { editOf, replyTo, text, aside = '' } = draft.get();
  draft.set({
    text: toMarkup(row.content?.text ?? { body: '' }),
    editOf: row.key,
    aside: editOf === undefined ? text : aside,
    ...(replyTo && { replyTo }),
  });
}

export function cancelEdit({ draft }: Conversation): void {
  const { aside = '', replyTo } = draft.get();
  draft.set({ text: aside, ...(replyTo && { replyTo }) });
}
