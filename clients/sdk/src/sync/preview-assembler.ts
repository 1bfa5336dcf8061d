/** Joins a connection's preview deltas. Views and other tabs receive the whole text, so they can start at any update. */
import type { MessagePreview } from '../message-interface.ts';
import type { ConversationId, ServerFrame } from '../protocol/contract.ts';

/** The server allows 8 previews in each of the 20 conversations in focus. */
const TEXTS_MAX = 160;
/** The server allows 8,000 code points. */
const UNITS_MAX = 16_000;

export interface PreviewUpdate {
  readonly conversationId: ConversationId;
  readonly preview: MessagePreview;
  readonly isEnded: boolean;
}

export class PreviewAssembler {
  /** The least recently updated text is first. */
  readonly #texts = new Map<string, string>();

  apply(typing: NonNullable<ServerFrame['typing']>): PreviewUpdate | undefined {
    const { conversationId, userId: sender, preview, state } = typing;
    if (sender === undefined || preview === undefined) return undefined;
    const { clientMessageId: key, offset = 0, markdown: delta = '', threadRoot, replyTo } = preview;
    const id = conversationId + sender + key;
    const known = this.#texts.get(id) ?? '';
    // After a gap, the known text stays until the server starts again from offset 0.
    const isUsable = offset <= known.length && offset + delta.length <= UNITS_MAX;
    const markdown = isUsable ? known.slice(0, offset) + delta : known;
    const isEnded = state === 'stopped';
    this.#texts.delete(id);
    if (!isEnded) this.#texts.set(id, markdown);
    if (this.#texts.size > TEXTS_MAX) this.#texts.delete(this.#texts.keys().next().value ?? '');
    return {
      conversationId,
      preview: {
        key,
        sender,
        markdown,
        ...(threadRoot ? { threadRoot } : {}),
        ...(replyTo && replyTo !== threadRoot ? { quote: { sequence: replyTo } } : {}),
      },
      isEnded,
    };
  }

  forget(conversationId: ConversationId): void {
    for (const id of this.#texts.keys()) if (id.startsWith(conversationId)) this.#texts.delete(id);
  }
}
