/**
 * Handles messages that are hidden only for the current user, either individually or by clearing the history up to a
 * given message. These messages are no longer shown or cached on this device, but other users still see them.
 */
import type { ConversationResource, Sequence } from '../protocol/contract.ts';
import { cutBelow, type Ranges, type Span } from './ranges.ts';

/** The relevant fields of a conversation's log. */
interface LogFields {
  resource: ConversationResource;
  first: Sequence;
  changeRanges(change: (ranges: Ranges) => Ranges): void;
}

/** Messages that the user has hidden locally but that the server does not know about yet. */
export interface PendingHide {
  readonly hide?: readonly Sequence[];
  readonly clearedThrough?: Sequence;
}

export function isHidden({ me }: ConversationResource, sequence: Sequence): boolean {
  return sequence < (me?.historyFrom ?? 1) || me?.hidden?.includes(sequence) === true;
}

export function applyHide(log: LogFields, { hide = [], clearedThrough = 0 }: PendingHide): void {
  const { lastMessage, ...rest } = log.resource;
  const historyFrom = Math.max(rest.me?.historyFrom ?? 1, clearedThrough + 1);
  const hidden = [...new Set([...(rest.me?.hidden ?? []), ...hide])];
  const resource = { ...rest, me: { ...rest.me, historyFrom, hidden } };
  const isShown = lastMessage !== undefined && !isHidden(resource, lastMessage.sequence);
  log.resource = isShown ? { ...resource, lastMessage } : resource;
  log.first = Math.max(log.first, historyFrom);
}

/** Applies a change to the log and returns the messages that it removed. */
export function collectRemoved(log: LogFields, change: () => void): readonly Span[] {
  const { first, resource } = log;
  const before = new Set(resource.me?.hidden);
  change();
  const hidden = (log.resource.me?.hidden ?? []).filter((sequence) => !before.has(sequence));
  const gone = hidden.map((sequence) => ({ from: sequence, through: sequence }));
  if (log.first <= first) return gone;
  log.changeRanges((ranges) => cutBelow(ranges, log.first));
  return [...gone, { from: first, through: log.first - 1 }];
}
