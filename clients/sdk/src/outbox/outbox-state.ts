/** The state of the outbox state machine: sends by key and by conversation, and the effects of the current step. */
import type { Key } from '../message-interface.ts';
import type { ConversationId } from '../protocol/contract.ts';
import {
  type Failure,
  type OutboxEntry,
  toPut,
  withoutNumber,
  getDependencies,
} from './outbox-entry.ts';
import type { OutboxEffect } from './outbox-events.ts';
import { OutboxLane } from './outbox-lane.ts';
import { type PendingSend, type SendStep, toSendState } from './pending-send.ts';
import type { OwnTable, StorePut } from '../storage/store-port.ts';

export class OutboxState {
  /** Identifies the database that assigns numbers to these sends. */
  outboxId = '';
  /** True if the outbox ID was generated in this run, so the server has not accepted any of its numbers yet. */
  isNew = false;
  readonly sends: Map<Key, PendingSend> = new Map();
  readonly lanes: Map<ConversationId, OutboxLane> = new Map();
  /** Conversations that may have sends to transmit or compare, longest waiting first. */
  readonly ready: Set<OutboxLane> = new Set();
  effects: OutboxEffect[] = [];

  getLane(conversationId: ConversationId): OutboxLane {
    let lane = this.lanes.get(conversationId);
    if (lane === undefined) {
      const first = { conversationId, outboxId: this.outboxId, next: 1, lastAccepted: 0 };
      lane = new OutboxLane(first, this.isNew);
      this.lanes.set(conversationId, lane);
    }
    return lane;
  }

  /** Marks all conversations as ready, after a change that may affect any of them. */
  markAllReady(): void {
    for (const lane of this.lanes.values()) this.ready.add(lane);
  }

  add(send: PendingSend): void {
    this.sends.set(send.entry.key, send);
    this.getLane(send.entry.conversationId).sends.push(send);
  }

  /** Removes an accepted or cancelled send, which unblocks the sends after it. */
  remove(send: PendingSend): OutboxLane {
    const lane = this.getLane(send.entry.conversationId);
    this.sends.delete(send.entry.key);
    lane.sends.splice(lane.sends.indexOf(send), 1);
    this.ready.add(lane);
    return lane;
  }

  setStep(send: PendingSend, step: SendStep): void {
    send.step = step;
    this.effects.push({ is: 'state', entry: send.entry, state: toSendState(send) });
  }

  /** Writes `puts` in one transaction. `numbered` lists the sends to transmit once the transaction is durable. */
  store(puts: readonly StorePut<OwnTable>[], numbered: readonly Key[] = []): void {
    this.effects.push({ is: 'store', puts, numbered });
  }

  /**
   * A rejection is final, so we clear the send's number and assign a new one on retry. A send that timed out after a
   * day may have an unknown outcome, so it keeps its number, which lets a retry find out what happened.
   */
  fail(send: PendingSend, failed: Failure): void {
    const entry = failed.reason === 'DEADLINE' ? send.entry : withoutNumber(send.entry);
    // The outcome for this send's number is known, but the message may still be on the server under another number.
    if (send.doubt === 'unreadable' && entry.number === undefined) send.doubt = 'earlier-run';
    this.failWithEntry(send, entry, failed);
  }

  /** Like `fail`, but uses the given entry as is. */
  failWithEntry(send: PendingSend, unfailed: OutboxEntry, failed: Failure): void {
    const entry = { ...unfailed, failed };
    send.entry = entry;
    this.setStep(send, 'failed');
    this.store([toPut(entry)]);
    this.effects.push({ is: 'failed', entry, failed });
  }

  /** Returns true if the send refers to another of the user's messages, and that message was abandoned. */
  isOrphan({ entry }: PendingSend): boolean {
    return getDependencies(entry).some((key) => !this.sends.has(key));
  }
}
