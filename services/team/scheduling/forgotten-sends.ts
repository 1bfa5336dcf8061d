/** Finds the items that the log has although the database lists them as unsent, as it does after it went back in time. */
import { utf8 } from '../../../core/bytes.ts';
import { CLOCK_CORRECTION_MS_MIN, type Clock } from '../../../core/clock.ts';
import { ParleyError } from '../../../core/errors.ts';
import { encodeUuid, hashTo16Bytes, parseId } from '../../../core/ids.ts';
import { SCHEDULE_OUTBOX_ID } from '../../../core/rules/schedule-outbox.ts';
import { DAY } from '../../../core/units.ts';
import type { ConversationStore } from '../../backend/server-api/conversation-store.ts';
import { type Claim, type LaneItem, LEASE_MS, type ScheduleTable } from './schedule-table.ts';

interface Outbox {
  readonly conversationId: string;
  readonly senderId: string;
  /** The highest `clientSeq` in the log. */
  readonly lastAccepted: number;
}

interface ReconcileDependencies {
  readonly table: ScheduleTable;
  readonly store: ConversationStore;
  readonly clock: Clock;
}

const PAGE_MESSAGES = 200;
/** Leaves time to propose the item within the same claim. */
const SEARCH_MS_MAX = LEASE_MS / 4;
/** The database may also have forgotten edits, and each edit changes the message's ID. */
const FORGOTTEN_EDITS_MAX = 32;

export function maybeSentError(): ParleyError {
  return new ParleyError('TOO_OLD', 'this message may have been sent: check the conversation');
}

/**
 * Updates every item of the claim's lane, because the lane's next send hides that the log was ahead. Returns the state of
 * the claimed item.
 */
export async function reconcileLane(
  claim: Claim,
  outbox: Outbox,
  deps: ReconcileDependencies,
): Promise<'sent' | 'unsent' | 'unknown'> {
  const items = await deps.table.listLaneIfBehind(claim, outbox.lastAccepted);
  const open = items.filter(({ isOpen }) => isOpen);
  if (open.length === 0) return 'unsent';
  const { numbers, unreadUntilMs } = await readForgottenSends(outbox, items, deps);
  const sent = new Map<string, number>();
  for (const item of numbers.size > 0 ? open : [])
    for (let edits = 0; edits <= FORGOTTEN_EDITS_MAX; edits++) {
      const clientSeq = numbers.get(deriveMessageId({ ...item, version: item.version + edits }));
      if (clientSeq !== undefined) sent.set(item.itemId, clientSeq);
    }
  const dueMsMax = Math.min(unreadUntilMs, outbox.lastAccepted / 1000);
  const unknown = open.filter(
    ({ itemId, dueTimeMs }) => !sent.has(itemId) && dueTimeMs <= dueMsMax,
  );
  for (const item of unknown) await deps.table.abandon(item, maybeSentError());
  // This comes last, so that the lane still counts as behind after a crash.
  await deps.table.markSent(claim.userId, sent);
  if (sent.has(claim.itemId)) return 'sent';
  return unknown.some(({ itemId }) => itemId === claim.itemId) ? 'unknown' : 'unsent';
}

/**
 * Reads backward to the last send that the database knows, and returns each later `clientSeq` by message ID. If messages
 * have expired or are too many, `unreadUntilMs` is the time up to which sends may have been missed.
 */
async function readForgottenSends(
  { conversationId, senderId }: Outbox,
  items: readonly LaneItem[],
  { store, clock }: ReconcileDependencies,
): Promise<{ readonly numbers: ReadonlyMap<string, number>; readonly unreadUntilMs: number }> {
  const key = parseId('cnv', conversationId, 'conversationId');
  const known = new Set(items.map(({ clientSeq }) => clientSeq));
  // The margin allows for a difference between the clocks of the database and the log.
  const sinceMs =
    Math.min(...items.flatMap((item) => (item.isOpen ? item.createTimeMs : []))) - DAY;
  const deadlineMs = clock.monotonicMs() + SEARCH_MS_MAX;
  const numbers = new Map<string, number>();
  let unreadUntilMs = Infinity;
  let before: number | undefined;
  while (clock.monotonicMs() < deadlineMs) {
    const request = { conversationId, before, limit: PAGE_MESSAGES };
    const { messages, first } = await store.query('Messages.List', key, request);
    if (messages.length === 0) return { numbers, unreadUntilMs: first > 1 ? unreadUntilMs : 0 };
    for (const message of messages.toReversed()) {
      const isOwn = message.senderUserId === senderId && message.outboxId === SCHEDULE_OUTBOX_ID;
      if (isOwn ? known.has(message.clientSeq) : message.timeMs < sinceMs)
        return { numbers, unreadUntilMs: 0 };
      if (isOwn) numbers.set(message.clientMessageId, message.clientSeq);
      before = message.sequence;
      unreadUntilMs = message.timeMs + CLOCK_CORRECTION_MS_MIN;
    }
  }
  return { numbers, unreadUntilMs };
}

/** Returns a UUIDv8 that changes with each edit, because a send hook may cache its verdict by message ID. */
export function deriveMessageId({
  userId,
  itemId,
  version,
}: Pick<Claim, 'userId' | 'itemId' | 'version'>): string {
  const raw = hashTo16Bytes(utf8(`${userId} ${itemId} ${version}`));
  raw[6] = ((raw[6] ?? 0) & 15) | 0x80;
  raw[8] = ((raw[8] ?? 0) & 63) | 0x80;
  return encodeUuid(raw);
}
