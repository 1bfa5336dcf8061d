/** Handles this user's sends after they are committed but before they appear in the log. */
import type { ConversationLog } from '../log/conversation-log.ts';
import { findSpan } from '../log/ranges.ts';
import type { SettledRef } from '../outbox/outbox.ts';

/**
 * Whether the log already reflects an accepted send. A message must either be cached or fall in a known hole that a
 * page fetch will fill. For a change to an existing message, its row must have been applied.
 */
export function isInLog(settled: SettledRef, log: ConversationLog | undefined): boolean {
  if (log === undefined) return true;
  const isPassed = log.cursor >= settled.sequence;
  if (settled.entry.action.is !== 'message') return isPassed;
  return (settled.isCached && isPassed) || findSpan(log.mainRanges, settled.sequence) !== undefined;
}
