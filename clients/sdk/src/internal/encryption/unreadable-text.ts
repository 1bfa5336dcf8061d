/** The text that replaces unreadable messages. */
import type { Unreadable } from './unreadable-rows.ts';

interface UnreadableStrings {
  readonly waitingForMessage: string;
  readonly cannotDecrypt: string;
  readonly unreadable: Readonly<
    Record<'locked' | 'reset' | 'noKey' | 'waiting' | 'reported', string>
  >;
}

export function describeUnreadable(
  { cause, isSeveral, isReported }: Unreadable,
  { unreadable, ...strings }: UnreadableStrings,
): string {
  if (cause === 'locked') return unreadable.locked;
  if (cause === 'waiting') return isSeveral ? unreadable.waiting : strings.waitingForMessage;
  if (cause === 'no-key' && isReported && !isSeveral) return strings.cannotDecrypt;
  const why = cause === 'reset' ? unreadable.reset : unreadable.noKey;
  return isReported ? `${why} ${unreadable.reported}` : why;
}
