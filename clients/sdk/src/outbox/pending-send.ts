/** A pending send, which consists of its stored entry and any in-memory state built up since the client started. */
import type { SendState } from '../message-interface.ts';
import type { EventContext } from '../host.ts';
import { REASONS } from '../../../../core/portable/reasons.ts';
import { type OutboxEntry, withoutNumber, withContent } from './outbox-entry.ts';
import type { OutboxEvent } from './outbox-events.ts';

export const QUEUED_MS_MAX: number = 24 * 3600 * 1000;

/** The stages of a send, described in outbox-machine.ts. */
export type SendStep = 'saving' | 'queued' | 'numbering' | 'in-flight' | 'failed';

/**
 * Why a message may already be on the server under an unknown sequence number.
 *
 * - `earlier-run`: the message was written during an earlier run of the client, and the database may have been restored
 *   from a backup.
 * - `number-used`: the server rejected the message's number because it belongs to another message.
 * - `unreadable`: the user does not have permission to read the rows that could contain the message, so it is sent with
 *   its existing number and the server reports the outcome for that number.
 */
export type DoubtReason = 'none' | 'earlier-run' | 'number-used' | 'unreadable';

export interface PendingSend {
  entry: OutboxEntry;
  step: SendStep;
  doubt: DoubtReason;
  /** True while the content is being encrypted. */
  isSealing: boolean;
  /** Monotonic time of the last transmission. */
  sentAtMs: number;
  /**
   * True if the send may already have been transmitted with its sequence number. In that case, the only way to know
   * whether it was accepted is to get a response.
   */
  hasLeft: boolean;
  /** The monotonic time at which the send times out. */
  dueMs: number;
  /** True if the server's time was known when the send was created, so its age can be measured with either clock. */
  isDated: boolean;
  /** The number of consecutive responses that asked for a retry. */
  tries: number;
}

export function createPendingSend(
  entry: OutboxEntry,
  o: { readonly isNew: boolean; readonly isDated: boolean },
  moment: EventContext,
): PendingSend {
  const loaded = entry.failed === undefined ? 'queued' : 'failed';
  return {
    entry,
    step: o.isNew ? 'saving' : loaded,
    doubt: o.isNew ? 'none' : 'earlier-run',
    isSealing: false,
    sentAtMs: 0,
    hasLeft: entry.number !== undefined,
    dueMs: moment.monotonicMs + QUEUED_MS_MAX,
    isDated: o.isDated,
    tries: 0,
  };
}

export function toSendState({ entry, step }: PendingSend): SendState {
  if (entry.failed !== undefined) {
    const { message: _, ...failure } = entry.failed;
    return { is: 'FAILED', ...failure };
  }
  if (step === 'saving' || step === 'in-flight') return { is: 'SENDING', step };
  return { is: 'SENDING', step: entry.hasFiles === true ? 'uploading' : 'queued' };
}

/** Requeues a failed send, optionally with new content. If the send already has a sequence number, it keeps it. */
export function requeueSend(
  send: PendingSend,
  { serverMs, anew: replacement }: Extract<OutboxEvent, { is: 'retry' }>,
  now: EventContext & { readonly isDated: boolean },
): void {
  const { failed: _failed, ...entry } =
    replacement === undefined ? send.entry : withoutNumber(send.entry);
  const action =
    replacement === undefined ? entry.action : withContent(entry.action, replacement.content);
  send.entry = { ...entry, action, queuedTimeMs: now.nowMs, queuedServerMs: serverMs };
  send.dueMs = now.monotonicMs + QUEUED_MS_MAX;
  send.isDated = now.isDated;
  send.tries = 0;
}

/** An in-flight send is never overdue, because its response may still arrive. */
export function isOverdue({ step, dueMs }: PendingSend, moment: EventContext): boolean {
  return step === 'queued' && dueMs <= moment.monotonicMs;
}

/**
 * A send can be cancelled as long as we are sure that it has not left the device. A failed send can always be
 * cancelled, although its row will still appear if the server did accept it.
 */
export function isCancellable({ entry, step, hasLeft }: PendingSend): boolean {
  return step === 'failed' || entry.number === undefined || !hasLeft;
}

/**
 * Returns true if the message failed and is definitely not on the server, which means that the user can edit it and
 * keep the same key.
 */
export function isRewritable({ entry, doubt }: PendingSend): boolean {
  const { failed, number, action } = entry;
  if (failed === undefined || number !== undefined || action.is !== 'message') return false;
  return doubt === 'none' || REASONS[failed.reason].retry === 'fix';
}
