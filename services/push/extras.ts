/** Maintains each member's list of unread replies, keywords and `@here`. */
import { DAY } from '../../core/units.ts';
import { isThreadOnly } from '../../core/portable/messages/thread-only.ts';
import type { DecidedCandidate } from './candidates.ts';
import type { MemberUpdate } from './member-update.ts';
import type { Recipient } from './push-tables.ts';
import { getThreadRoot } from './relevance.ts';
import { EXTRAS_MAX, type Extra } from './unread-store.ts';

const ACTIVITY_MS = 14 * DAY;
/** The server cannot see that a user has swiped a notification away, so it must not return for days. */
const RESTORED_MS = DAY;

/** Whether Activity shows the message as new, in which case the web client's title counts it. */
export function isInActivity({ timeMs }: Extra, person: Recipient, nowMs: number): boolean {
  return timeMs > Math.max(person.activityReadMs ?? 0, nowMs - ACTIVITY_MS);
}

/** Also removes the messages that are neither counted nor displayed. */
export function addExtras(
  update: MemberUpdate,
  decided: readonly DecidedCandidate[],
  nowMs: number,
): void {
  const { person, shown } = update;
  const added = decided.filter(({ isExtra }) => isExtra);
  if (person === undefined || update.extras.length + added.length === 0) return;
  const displayed = Object.values(shown).flat();
  const kept = update.extras.filter(
    (one) => isInActivity(one, person, nowMs) || displayed.includes(one.sequence),
  );
  const extras = new Map(kept.map((one) => [one.sequence, one]));
  for (const { message } of added) {
    const { sequence, timeMs } = message;
    extras.set(sequence, {
      sequence,
      timeMs,
      root: getThreadRoot(message),
      isThreadOnly: isThreadOnly(message.content),
    });
  }
  update.extras = [...extras.values()].sort((a, b) => a.sequence - b.sequence).slice(-EXTRAS_MAX);
}

/** Returns the newest reply that still needs a notification once that of the later message `sequence` is removed. */
export function findReplyBefore(
  extras: readonly Extra[],
  sequence: number,
  person: Recipient,
  nowMs: number,
): number | undefined {
  return extras.findLast(
    (one) =>
      one.isThreadOnly &&
      one.sequence < sequence &&
      one.timeMs > nowMs - RESTORED_MS &&
      isInActivity(one, person, nowMs),
  )?.sequence;
}
