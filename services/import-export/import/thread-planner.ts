/** Decides which imported replies fit in a thread. The others become quoted replies, which the broker always accepts. */
import { THREAD_REPLIES_MAX } from '../../../broker/conversation/thread-state.ts';
import { countParts } from './message-content.ts';
import type { PlacedMessage } from './spool.ts';

export class ThreadPlanner {
  /** Reply counts by message ID. A thread reply counts as full, because threads cannot be nested. */
  readonly #counts = new Map<string, number>();
  /** The first reply to each root that is not in the export. */
  readonly #firstReplies = new Map<string, Pick<PlacedMessage, 'timeUs' | 'sender'>>();

  /** Call this for every message of one conversation, oldest first. */
  admit(message: PlacedMessage): boolean {
    const { id, replyTo, thread, answers, isRepliedTo, timeUs, sender } = message;
    if (thread === undefined || replyTo === '' || message.duplicate !== undefined) return false;
    const count = (this.#counts.get(replyTo) ?? 0) + countParts(message);
    if (count > THREAD_REPLIES_MAX) return false;
    this.#counts.set(replyTo, count);
    if (isRepliedTo === true) this.#counts.set(id, Infinity);
    if (answers === undefined && !this.#firstReplies.has(replyTo))
      this.#firstReplies.set(replyTo, { timeUs, sender });
    return true;
  }

  /** Returns undefined if the thread has its root, and therefore needs no placeholder. */
  findFirstOrphan(root: string): Pick<PlacedMessage, 'timeUs' | 'sender'> | undefined {
    return this.#firstReplies.get(root);
  }
}
