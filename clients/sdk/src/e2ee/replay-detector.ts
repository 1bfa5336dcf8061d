/**
 * Tracks the log positions of recently decrypted messages in order to detect replay attacks. A server could replay a
 * message later in the log, for example to repeat a "yes" or to restore an earlier version of an edited message.
 */
import type { ConversationId, Sequence } from '../protocol/contract.ts';

export interface MessagePosition {
  readonly conversationId: ConversationId;
  /** The conversation's epoch. It is included because messages are resent after a restore from backup. */
  readonly epoch: number;
  readonly clientMessageId: string;
  readonly sequence: Sequence;
}

/** The maximum number of tracked messages across all conversations. */
const HELD_MAX = 20_000;

export class ReplayDetector {
  readonly #seen = new Map<string, Sequence>();

  /** Returns true unless the message has been seen at an earlier position. */
  isFirst({ conversationId, epoch, clientMessageId, sequence }: MessagePosition): boolean {
    const name = `${conversationId} ${epoch} ${clientMessageId}`;
    const first = Math.min(this.#seen.get(name) ?? sequence, sequence);
    // Reinsert to mark the entry as most recently used.
    this.#seen.delete(name);
    this.#seen.set(name, first);
    const [oldest] = this.#seen.keys();
    if (this.#seen.size > HELD_MAX && oldest !== undefined) this.#seen.delete(oldest);
    return first === sequence;
  }
}
