/** The text that replaces unreadable messages. */
import type { Unreadable } from './unreadable-rows.ts';

interface UnreadableStrings {
  readonly waitingForMessage: string;
  readonly cannotDecrypt: string;
  readonly unreadable: Readonly<
    Record<
      'locked' | 'reset' | 'noKey' | 'waiting' | 'unavailable' | 'reported' | 'askSender',
      string
    >
  >;
}

export function describeUnreadable(
  { cause, isSeveral, isReported }: Unreadable,
  { unreadable, ...strings }: UnreadableStrings,
): string {
  if (cause === 'locked' || cause === 'unavailable') return unreadable[cause];
  if (cause === 'waiting') return isSeveral ? unreadable.waiting : strings.waitingForMessage;
  if (cause === 'no-key' && isReported && !isSeveral) return strings.cannotDecrypt;
  const why = cause === 'reset' ? unreadable.reset : unreadable.noKey;
  if (isReported) return `${why} ${unreadable.reported}`;
  // A member who cannot post, or who joined later, sends no report.
  return cause === 'reset' ? why : `${why} ${unreadable.askSender}`;
}
