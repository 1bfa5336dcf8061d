/** Adds a link preview to a message that was sent before its preview was ready. */
import type { Client } from '../client-interface.ts';
import { getEngine } from '../client.ts';
import type { MessageRef } from '../message-interface.ts';
import type { LinkCard } from '../protocol/contract.ts';

/**
 * Call this right after `send`. It calls `fetchCard` once the server has accepted the message, and adds the result unless
 * the message has been edited or deleted. Never rejects: after any failure, the message stays without a preview.
 */
export async function attachLinkCard(
  client: Client,
  sent: MessageRef,
  fetchCard: () => Promise<LinkCard | undefined>,
): Promise<void> {
  let edit: MessageRef | undefined;
  try {
    const engine = getEngine(client);
    const original = engine.outbox.entries.entry(sent.key)?.action;
    if (original?.is !== 'message') return;
    const written = original.content.text?.body;
    const { conversationId: id, sequence } = await sent.accepted;
    const card = await fetchCard();
    const isChanging = (): boolean =>
      engine.outbox.entries
        .getEntries(id)
        .some(({ action }) => action.is === 'edit' || action.is === 'delete');
    if (card === undefined || isChanging()) return;
    const [message] = (await engine.history.readPage(id, { sequence })).messages ?? [];
    // An edit cannot set the expiry.
    const { expireAfterMs: _, ...content } = message?.content?.message ?? {};
    // An edit of an unsent message replaces its text, and leaves no edit time.
    if (!content.text || content.text.body !== written || message?.editTimeMs || isChanging())
      return;
    // The outbox keeps this edit ahead of the user's later ones.
    edit = engine.conversation(id).amend(sequence, { ...content, card });
    await edit.accepted;
  } catch {
    edit?.cancel();
  }
}
