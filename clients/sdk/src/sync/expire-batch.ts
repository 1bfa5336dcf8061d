/** Removes the expired messages among those that a batch has read or changed, before anything displays or stores them. */
import type { ConversationLog } from '../log/conversation-log.ts';
import { applyExpiry, getExpireTimeMs } from '../log/expiry.ts';
import type { MessageBatch, Messages } from '../log/message-batch.ts';
import { getThreadFields } from '../log/thread-summary.ts';
import type { ConversationId, Message, Sequence, UserId } from '../protocol/contract.ts';
import { recordErased, type SyncOutcome } from './sync-machine.ts';

export interface ExpiryContext {
  readonly me: UserId;
  readonly nowMs: number;
  /** False if `nowMs` depends on the device's wall clock. */
  readonly isCertain: boolean;
  getLog(id: ConversationId): ConversationLog | undefined;
}

/** Returns the sequence numbers that expired. */
export function expireBatch(
  batch: MessageBatch,
  outcome: SyncOutcome,
  context: ExpiryContext,
): ReadonlyMap<ConversationId, readonly Sequence[]> {
  const expired = new Map<ConversationId, Sequence[]>();
  for (const id of outcome.touched) {
    const log = context.getLog(id);
    const last = log?.resource.lastMessage;
    const held = batch.list(id);
    const messages = batch.of(id);
    // The list's preview is often the only message of a conversation that the device has.
    const previews = last && !messages.get(last.sequence) ? [last] : [];
    for (const message of [...held, ...previews]) {
      const tombstone = applyExpiry(message, context.nowMs);
      if (tombstone === message) continue;
      const { sequence } = message;
      const isPreview = previews.includes(message);
      if (!isPreview) messages.set(sequence, tombstone);
      removeFromThread(message, messages);
      log?.onRemoved(message, Infinity, context.me);
      // Until its row arrives, the sender's own copy has only a guess of the timer, so it is always fetched again.
      if (!isPreview && message.senderUserId === context.me && log && sequence > log.cursor)
        log.recordUnconfirmed(sequence, Number.MAX_SAFE_INTEGER);
      else if (!context.isCertain) log?.recordUnconfirmed(sequence, getExpireTimeMs(message));
      (expired.get(id) ?? expired.set(id, []).get(id))?.push(sequence);
      recordErased(outcome, id, sequence, message);
    }
    const lastMessage = last && applyExpiry(last, context.nowMs);
    if (log && lastMessage && lastMessage !== last) log.resource = { ...log.resource, lastMessage };
  }
  const arrived = outcome.arrived.filter(({ message }) => getExpireTimeMs(message) > context.nowMs);
  outcome.arrived.splice(0, Infinity, ...arrived);
  return expired;
}

/**
 * Earlier releases stored an expired message as a deleted one, and the server does not send it again. In a conversation with
 * a timer, their placeholders are therefore all treated as expired.
 */
export function relabelOldTombstones(
  log: ConversationLog,
  held: readonly Message[],
  messages: Messages,
): boolean {
  const { messageTimerMs, lastMessage } = log.resource;
  const old = held.filter(({ deleted, expired }) => messageTimerMs && deleted && !expired);
  for (const message of old) {
    const relabeled = { ...message, expired: true };
    messages.set(message.sequence, relabeled);
    if (lastMessage?.sequence === message.sequence)
      log.resource = { ...log.resource, lastMessage: relabeled };
  }
  return old.length > 0;
}

/** The server's next summary replaces this estimate. */
function removeFromThread(reply: Message, messages: Messages): void {
  const root = messages.get(getThreadFields(reply).threadRoot ?? 0);
  if (!root?.thread?.replyCount) return;
  const replyCount = root.thread.replyCount - 1;
  const unreadCount = Math.min(root.thread.unreadCount ?? 0, replyCount);
  messages.set(root.sequence, { ...root, thread: { ...root.thread, replyCount, unreadCount } });
}
