/**
 * A doubtful send is a message that may already be on the server under a number that we do not know. To avoid creating
 * a duplicate, the client searches the conversation's rows for the message's key before transmitting it.
 *
 * This happens in two cases. Either the message was queued by an earlier run of the client, and the database may since
 * have been restored from a backup that has no record of later sends. Or the server rejected the number because it
 * belongs to another message, which proves that the database was restored from a backup.
 *
 * Messages that are found are reported as `appeared` and are settled when the comparison ends. A comparison has three
 * possible outcomes: `compared` (the remaining sends are not on the server and can be transmitted), `unreadable` (this
 * user is not allowed to read some of the rows) or `not-compared` (the comparison is retried later).
 */
import type { EventContext } from '../host.ts';
import type { OutboxState } from './outbox-state.ts';
import { toPut, withoutNumber } from './outbox-entry.ts';
import type { ComparisonEvent } from './outbox-events.ts';
import { computeRetryDelayMs, type OutboxLane } from './outbox-lane.ts';
import type { PendingSend } from './pending-send.ts';

type ComparisonResult = Extract<ComparisonEvent, { is: 'compared' | 'unreadable' }>;

export class DoubtfulSends {
  readonly #contents: OutboxState;

  constructor(contents: OutboxState) {
    this.#contents = contents;
  }

  take(event: ComparisonEvent, moment: EventContext): void {
    if (event.is === 'listed') this.#onListed();
    else {
      const lane = this.#contents.getLane(event.conversationId);
      // The connection was lost in the meantime. The comparison will run again after reconnecting.
      if (!lane.isComparing) return;
      lane.isComparing = false;
      if (event.is === 'not-compared') {
        const waitMs = Math.max(
          event.retryAfterMs,
          computeRetryDelayMs(lane.comparisonTries, moment),
        );
        lane.comparisonTries += 1;
        lane.notBeforeMs = moment.monotonicMs + waitMs;
      } else {
        lane.comparisonTries = 0;
        this.#onCompared(lane, event);
      }
    }
    this.#contents.markAllReady();
  }

  /** Asks the driver to compare this conversation's doubtful sends. */
  compare(lane: OutboxLane): void {
    lane.isComparing = true;
    const { conversationId } = lane;
    const keys = lane.doubtful.map(({ entry }) => entry.key);
    this.#contents.effects.push({ is: 'compare', conversationId, keys });
  }

  /** Conversations that this device did not know about are now in the list, so retry their comparisons immediately. */
  #onListed(): void {
    for (const lane of this.#contents.lanes.values()) {
      if (lane.comparisonTries > 0) lane.notBeforeMs = 0;
      lane.comparisonTries = 0;
    }
  }

  #onCompared(lane: OutboxLane, event: ComparisonResult): void {
    const left = event.keys.flatMap((key) => this.#contents.sends.get(key) ?? []);
    if (event.is === 'compared') {
      this.#clearUsedNumbers(lane, left, event.freshOutboxId);
      for (const send of left) send.doubt = 'none';
      return;
    }
    const waiting = left.filter(({ step }) => step !== 'failed');
    const renumbered = this.#clearUsedNumbers(lane, waiting, event.freshOutboxId);
    for (const send of waiting)
      this.#onUnreadable(send, renumbered.includes(send) ? 'COMMIT_UNKNOWN' : event.reason);
  }

  /**
   * A send that already has a number is retransmitted with that number, because the server reports its outcome even to
   * non-members. A send without a number is marked as failed, and the user decides whether to retry.
   */
  #onUnreadable(send: PendingSend, reason: 'NOT_A_MEMBER' | 'COMMIT_UNKNOWN'): void {
    if (send.entry.number !== undefined) {
      send.doubt = 'unreadable';
      return;
    }
    // If the user rejoins, the rows become readable again, so the next attempt starts with a comparison.
    send.doubt = reason === 'NOT_A_MEMBER' ? 'earlier-run' : 'none';
    this.#contents.failWithEntry(send, send.entry, { reason, retryable: true });
  }

  /**
   * Clears any send numbers that turned out to belong to other messages. If the current outbox assigned one of them,
   * its numbering is stale, so all conversations switch to a new outbox ID.
   */
  #clearUsedNumbers(
    lane: OutboxLane,
    sends: readonly PendingSend[],
    freshOutboxId: string,
  ): readonly PendingSend[] {
    const contents = this.#contents;
    const refused = sends.filter(({ doubt }) => doubt === 'number-used');
    if (refused.length === 0) return refused;
    // Another conversation may already have triggered the switch to a new outbox ID.
    if (refused.some(({ entry }) => entry.number?.outboxId === contents.outboxId)) {
      contents.outboxId = freshOutboxId;
      contents.isNew = true;
      for (const each of contents.lanes.values()) each.reset(freshOutboxId);
    }
    for (const send of refused) send.entry = withoutNumber(send.entry);
    contents.store([
      { table: 'meta', key: ['outbox'], value: { outboxId: contents.outboxId } },
      lane.put(),
      ...refused.map(({ entry }) => toPut(entry)),
    ]);
    return refused;
  }
}
