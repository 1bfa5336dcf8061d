/** The messages that a batch of sync events reads and changes. */
import type { ConversationId, Message, Sequence } from '../protocol/contract.ts';
import type { CacheTable, StorePut } from '../storage/store-port.ts';
import { pickExpireTime } from './expiry.ts';

/** One conversation's messages: the cached messages, overlaid with this batch's changes. */
export interface Messages {
  get(sequence: Sequence): Message | undefined;
  set(sequence: Sequence, message: Message): void;
}

/** The change in cache size caused by one message. */
export interface MessageSizeDelta {
  readonly conversationId: ConversationId;
  readonly sequence: Sequence;
  readonly timeMs: number;
  readonly bytes: number;
  readonly expireTimeMs?: number;
}

export class MessageBatch {
  readonly #cached = new Map<ConversationId, Map<Sequence, Message>>();
  readonly #changed = new Map<ConversationId, Map<Sequence, Message>>();

  /** Adds a message that was read from the cache. */
  addCached(conversationId: ConversationId, message: Message): void {
    let held = this.#cached.get(conversationId);
    if (held === undefined) this.#cached.set(conversationId, (held = new Map()));
    held.set(message.sequence, message);
  }

  /** Drops this conversation's messages, so that later messages in the batch are not treated as replacing them. */
  drop(conversationId: ConversationId): void {
    this.#cached.delete(conversationId);
    this.#changed.delete(conversationId);
  }

  of(conversationId: ConversationId): Messages {
    return {
      get: (sequence) =>
        this.#changed.get(conversationId)?.get(sequence) ??
        this.#cached.get(conversationId)?.get(sequence),
      set: (sequence, message) => {
        if (this.#cached.get(conversationId)?.get(sequence) === message) return;
        let changed = this.#changed.get(conversationId);
        if (changed === undefined) this.#changed.set(conversationId, (changed = new Map()));
        changed.set(sequence, message);
      },
    };
  }

  /** Returns the current state of every message that the batch has read or changed. */
  list(conversationId: ConversationId): Message[] {
    const [cached = [], changed = []] = [this.#cached, this.#changed].map((all) =>
      all.get(conversationId),
    );
    return [...new Map<Sequence, Message>([...cached, ...changed]).values()];
  }

  getCached(conversationId: ConversationId, sequence: Sequence): Message | undefined {
    return this.#cached.get(conversationId)?.get(sequence);
  }

  changed(): ReadonlyMap<ConversationId, ReadonlyMap<Sequence, Message>> {
    return this.#changed;
  }

  /** Yields the size difference between each changed message and the one that it replaces. */
  *sizeDeltas(weightOf: (message: Message) => number): Iterable<MessageSizeDelta> {
    for (const [conversationId, messages] of this.#changed)
      for (const [sequence, message] of messages) {
        const held = this.#cached.get(conversationId)?.get(sequence);
        const bytes = weightOf(message) - (held === undefined ? 0 : weightOf(held));
        const { timeMs = 0 } = message;
        yield { conversationId, sequence, timeMs, bytes, ...pickExpireTime(message) };
      }
  }

  getPuts(): StorePut<CacheTable>[] {
    const puts: StorePut<CacheTable>[] = [];
    for (const [id, messages] of this.#changed)
      for (const message of messages.values())
        puts.push({ table: 'messages', key: [id, message.sequence], value: message });
    return puts;
  }
}
