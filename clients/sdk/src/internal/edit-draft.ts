import type { Conversation } from '../conversation-interface.ts';
import type { MessageRow } from '../message-interface.ts';
import { toMarkup } from '../markup.ts';

/** Puts the message in the draft, and sets aside the text that the user was composing. */
export function startEdit({ draft }: Conversation, row: MessageRow): void {
  const { editOf, text, aside = '' } = draft.get();
  draft.set({
    text: toMarkup(row.content?.text ?? { body: '' }),
    editOf: row.key,
    aside: editOf === undefined ? text : aside,
  });
}

export function cancelEdit({ draft }: Conversation): void {
  draft.set({ text: draft.get().aside ?? '' });
}
