/** Marks the sends that wait for the account's keys, so that they are never transmitted in plaintext by accident. */
import type { ConversationId } from '../protocol/contract.ts';
import type { OwnTable, StorePut } from '../storage/store-port.ts';
import { toPut } from './outbox-entry.ts';
import type { OutboxState } from './outbox-state.ts';

export class HeldSends {
  readonly #contents: OutboxState;

  constructor(contents: OutboxState) {
    this.#contents = contents;
  }

  /** Sets `mustEncrypt` on the conversation's waiting sends. Returns the writes that store their entries. */
  requireEncryption(conversationId: ConversationId): StorePut<OwnTable>[] {
    const waiting = (this.#contents.lanes.get(conversationId)?.sends ?? []).filter(
      ({ entry, step }) => step !== 'failed' && entry.number === undefined && !entry.mustEncrypt,
    );
    for (const send of waiting) send.entry = { ...send.entry, mustEncrypt: true };
    return waiting.map(({ entry }) => toPut(entry));
  }

  /** Whether a new send would wait behind a send that has `mustEncrypt`. */
  isEncryptionRequired(conversationId: ConversationId): boolean {
    const sends = this.#contents.lanes.get(conversationId)?.sends ?? [];
    return sends.some(({ entry, step }) => entry.mustEncrypt === true && step !== 'failed');
  }
}
