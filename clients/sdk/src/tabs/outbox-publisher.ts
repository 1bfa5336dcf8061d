/** Reports the changes in the leader's outbox to the followers. */
import type { Key } from '../message-interface.ts';
import type { Outbox, SettledRef } from '../outbox/outbox.ts';
import type { ConversationId } from '../protocol/contract.ts';
import { isShallowEqual } from '../store.ts';
import type { MirroredSend, OutboxChange } from './tab-messages.ts';

interface PublishedSend {
  send: MirroredSend;
  readonly unsubscribe: (() => void) | undefined;
}

export class OutboxPublisher {
  readonly #outbox: Outbox;
  readonly #publish: (change: OutboxChange) => void;
  readonly #published = new Map<Key, PublishedSend>();
  /** Followers show an accepted send as pending until they can read its message from the cache. */
  readonly #uncached = new Map<Key, SettledRef>();
  #isScheduled = false;

  constructor(outbox: Outbox, publish: (change: OutboxChange) => void) {
    this.#outbox = outbox;
    this.#publish = publish;
  }

  getAll(): MirroredSend[] {
    this.flush();
    return [...this.#published.values()].map(({ send }) => send);
  }

  onChange(settled?: SettledRef): void {
    if (settled !== undefined) this.#uncached.set(settled.entry.key, settled);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    queueMicrotask(() => this.#isScheduled && this.flush());
  }

  flush(): void {
    this.#isScheduled = false;
    const { machine } = this.#outbox;
    const changed = machine.conversations().flatMap((id) => this.#collectChanged(id));
    const settled = [...this.#uncached.values()]
      .filter(({ isCached }) => isCached)
      .map(({ entry, sequence, timeMs, queued }) => ({ entry, sequence, timeMs, queued }));
    const canceled = [...this.#published.keys()].filter(
      (key) => machine.entry(key) === undefined && !this.#uncached.has(key),
    );
    for (const key of [...canceled, ...settled.map(({ entry }) => entry.key)]) {
      this.#published.get(key)?.unsubscribe?.();
      this.#published.delete(key);
      this.#uncached.delete(key);
    }
    if (changed.length + settled.length + canceled.length > 0)
      this.#publish({ changed, settled, canceled });
  }

  stop(): void {
    this.#isScheduled = false;
    for (const { unsubscribe } of this.#published.values()) unsubscribe?.();
  }

  #collectChanged(id: ConversationId): MirroredSend[] {
    const { machine } = this.#outbox;
    return machine.getEntries(id).flatMap((entry) => {
      const store = this.#outbox.getRef(entry.key)?.state;
      if (store === undefined) return [];
      const send = { entry, state: store.get(), isRewritable: machine.isRewritable(entry.key) };
      const known = this.#published.get(entry.key);
      if (isShallowEqual(known?.send, send)) return [];
      // Upload progress changes only the state.
      const unsubscribe = known?.unsubscribe ?? store.subscribe(() => this.onChange());
      this.#published.set(entry.key, { send, unsubscribe });
      return [send];
    });
  }
}
