/**
 * Handles the server's response to a send. Depending on the response, the send is accepted, retried, compared with the
 * server's rows, or marked as failed. The client learns that a send was accepted either from a commit or by finding its
 * row in the conversation.
 */
import type { Key } from '../message-interface.ts';
import type { WireError } from '../protocol/contract.ts';
import type { EventContext } from '../host.ts';
import { shouldRetryLater, toKnownReason } from '../protocol/errors.ts';
import type { OutboxState } from './outbox-state.ts';
import {
  toFailure,
  type Place,
  toPosition,
  toPut,
  resolveRefs,
  type SendNumber,
  withoutNumber,
  getDependencies,
} from './outbox-entry.ts';
import type { ServerEvent } from './outbox-events.ts';
import { computeRetryDelayMs, type OutboxLane } from './outbox-lane.ts';
import type { PendingSend } from './pending-send.ts';

export class ResponseHandler {
  readonly #contents: OutboxState;

  constructor(contents: OutboxState) {
    this.#contents = contents;
  }

  take(event: ServerEvent, moment: EventContext): void {
    const send = this.#contents.sends.get(event.key);
    if (send === undefined) return;
    const { number } = send.entry;
    switch (event.is) {
      case 'committed':
        // This sequence number was new to the server, so the server cannot have seen any higher ones either.
        if (event.commit.replayed !== true && number !== undefined)
          this.#contents.getLane(send.entry.conversationId).confirm(number);
        return this.#onAccepted(send, toPosition(event.commit, moment), number);
      case 'appeared': {
        const { sequence, timeMs, outboxId, clientSeq } = event;
        const ofRow = outboxId && clientSeq ? { outboxId, clientSeq } : number;
        return this.#onAccepted(send, { sequence, timeMs, queued: 0 }, ofRow);
      }
      case 'refused':
        if (send.step === 'in-flight') this.#onRejected(send, event, moment);
    }
  }

  #onAccepted(
    send: PendingSend,
    at: Place,
    number: Pick<SendNumber, 'outboxId' | 'clientSeq'> | undefined,
  ): void {
    const { key } = send.entry;
    const lane = this.#contents.remove(send);
    if (number !== undefined) lane.accepted(number);
    this.#resolve(lane, key, at);
    this.#contents.effects.push({ is: 'settled', settled: { entry: send.entry, ...at } });
  }

  /** Replaces references to the accepted send's key with its sequence number, which unblocks the sends that depend on it. */
  #resolve(lane: OutboxLane, key: Key, { sequence }: Place): void {
    const waiting = lane.sends.filter(({ entry }) => getDependencies(entry).includes(key));
    for (const each of waiting) each.entry = resolveRefs(each.entry, key, sequence);
    // Save these entries now instead of waiting until the message is cached. By then they may have been assigned
    // sequence numbers, and the later write would lose them.
    if (waiting.length > 0) this.#contents.store(waiting.map(({ entry }) => toPut(entry)));
  }

  #onRejected(
    send: PendingSend,
    { error, isVoid }: Extract<ServerEvent, { is: 'refused' }>,
    moment: EventContext,
  ): void {
    const lane = this.#contents.getLane(send.entry.conversationId);
    this.#contents.ready.add(lane);
    const reason = toKnownReason(error.reason);
    if (reason === 'OUT_OF_ORDER') this.#onOutOfOrder(send, lane, error);
    else if (reason === 'IDEMPOTENCY_CONFLICT' || reason === 'TOO_OLD') {
      // Checking the send against the server's rows gives it a new sequence number. If that number is also rejected,
      // back off to avoid a tight loop.
      if (send.tries > 0)
        lane.waitUntil(moment.monotonicMs + computeRetryDelayMs(send.tries, moment));
      send.tries += 1;
      send.doubt = 'number-used';
    } else if (isVoid === true) lane.reencrypt(send, error, moment);
    else if (shouldRetryLater(reason)) lane.delay(send, error, moment);
    else return this.#contents.fail(send, toFailure(error));
    this.#contents.setStep(send, 'queued');
  }

  /** Either the previous send was rejected, or this send's sequence number is lower than one that was already accepted. */
  #onOutOfOrder(send: PendingSend, lane: OutboxLane, error: WireError): void {
    lane.isSettling = true;
    const { number } = send.entry;
    const lastAccepted = Number(error.metadata?.['lastAccepted'] ?? Number.NaN);
    if (number === undefined || !Number.isSafeInteger(lastAccepted)) return;
    lane.setLastAccepted(number.outboxId, lastAccepted);
    if (lastAccepted < number.clientSeq) return;
    // This message was never checked against the server's rows, so it may already be there under a higher sequence
    // number.
    if (send.doubt === 'unreadable') send.doubt = 'number-used';
    // The server will never accept an unused sequence number that is lower than one it has already accepted, so it is
    // safe to assign a new one.
    else send.entry = withoutNumber(send.entry);
  }
}
