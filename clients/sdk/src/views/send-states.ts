/**
 * The delivery states of the user's own messages in one conversation. Each message has its own store, so a receipt that
 * covers many messages only updates the indicators that actually change. States only move forward,
 * unless a recipient reports that it could not decrypt the message, or no member was there to get its key.
 */
import type { Key, SendState } from '../message-interface.ts';
import type { Sequence, UserId } from '../protocol/contract.ts';
import type { ConversationLog } from '../log/conversation-log.ts';
import { findUndecrypting } from '../log/conversation-receipts.ts';
import { Cell, isShallowEqual, type Watch } from '../store.ts';

/** Above this limit, the oldest unwatched states are evicted. They are rebuilt from the receipts on demand. */
const HELD_MAX = 1_024;
const RANK = { SENT: 0, STORED: 1, DELIVERED: 2, READ: 3 } as const;

interface SendStateEntry {
  readonly state: Cell<SendState>;
  readonly sequence: Sequence;
}

export class SendStates {
  readonly #entries = new Map<Key, SendStateEntry>();
  readonly #watch: Watch;
  readonly #me: () => UserId;

  constructor(watch: Watch, me: () => UserId) {
    this.#me = me;
    this.#watch = watch;
  }

  /** Reuses the state store of an accepted send for the message's row, because the sender already holds a reference to it. */
  adopt(key: Key, tick: SendStateEntry, log: ConversationLog | undefined): void {
    tick.state.setWatch(this.#watch);
    this.#entries.set(key, tick);
    if (log !== undefined) advanceState(tick, log, this.#me());
    this.#evict();
  }

  get(key: Key, sequence: Sequence, log: ConversationLog | undefined): Cell<SendState> {
    let tick = this.#entries.get(key);
    if (tick === undefined) {
      const state = new Cell<SendState>({ is: 'SENT' }, isShallowEqual, this.#watch);
      tick = { sequence, state };
      this.#entries.set(key, tick);
      this.#evict();
    }
    if (log !== undefined) advanceState(tick, log, this.#me());
    return tick.state;
  }

  getSequence(key: Key): Sequence | undefined {
    return this.#entries.get(key)?.sequence;
  }

  /** Called when the conversation's receipts change. */
  onReceipts(log: ConversationLog): void {
    for (const tick of this.#entries.values()) advanceState(tick, log, this.#me());
  }

  #evict(): void {
    if (this.#entries.size <= HELD_MAX) return;
    for (const [key, tick] of this.#entries) {
      if (this.#entries.size <= HELD_MAX / 2) return;
      if (!tick.state.isWatched) this.#entries.delete(key);
    }
  }
}

function advanceState(tick: SendStateEntry, log: ConversationLog, me: UserId): void {
  const { encryptedFrom = 0, readersFrom = 0 } = log.resource;
  // The markers of members who joined later cover the message, but they cannot decrypt it.
  if (encryptedFrom < tick.sequence && tick.sequence < readersFrom)
    return tick.state.set({ is: 'SENT' });
  if (log.resource.undecrypted && findUndecrypting(log.resource, tick.sequence, me).size > 0) {
    const isDelivered = tick.sequence <= log.receipts.watermarks.delivered;
    return tick.state.set({ is: isDelivered ? 'DELIVERED' : 'SENT', undecrypted: true });
  }
  const held = tick.state.get();
  // The only recipient of a note to self is its author.
  const next = log.resource.peerUserId === me ? 'READ' : getReceiptState(tick.sequence, log);
  const rank = held.is === 'SENDING' || held.is === 'FAILED' ? -1 : RANK[held.is];
  if (RANK[next] > rank) tick.state.set({ is: next });
}

function getReceiptState(sequence: Sequence, log: ConversationLog): keyof typeof RANK {
  if (sequence <= log.receipts.watermarks.read) return 'READ';
  if (sequence <= log.receipts.watermarks.delivered) return 'DELIVERED';
  return (log.receipts.getCounts(sequence)?.queued ?? 0) > 0 ? 'STORED' : 'SENT';
}
