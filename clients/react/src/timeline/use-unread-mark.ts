/** Marks a timeline as unread from one of its messages, and keeps the open timeline from undoing the mark. */
import type { Conversation, Timeline } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import { useState } from 'react';
import { useHasFeature } from '@parley/sdk/internal';
import { useIsReadOnly } from '../names/use-title.ts';
import { useUserData } from '../user-data/slots.tsx';
import { useHost } from '../ui/host.ts';

interface UnreadMarkOptions {
  readonly conversation: Conversation;
  readonly timeline: Timeline;
  /** The number of messages that the user has sent from this timeline. */
  readonly sends: number;
}

interface UnreadMarkState {
  /** The position of the unread divider. It stays after the messages have been read, until the user sends one. */
  readonly markedFrom: number | undefined;
  /** True while visible messages must not be marked as read. */
  readonly isHeld: boolean;
  readonly markUnread: ((key: string) => void) | undefined;
}

export function useUnreadMark(options: UnreadMarkOptions): UnreadMarkState {
  const { conversation, timeline, sends } = options;
  const { id, threadRoot } = conversation;
  const { unreadFrom, markedUnread, role } = useStore(conversation.info);
  const unread = useUserData()?.data.unread;
  const hasMark = useStore(unread)?.some(
    (mark) => mark.conversationId === id && mark.threadRoot === threadRoot,
  );
  const [divider, setDivider] = useState({ from: unreadFrom, sends });
  if (unreadFrom !== undefined && unreadFrom !== divider.from)
    setDivider({ from: unreadFrom, sends });
  const [heldAtSends, setHeldAtSends] = useState<number>();
  const isMarked = hasMark === true || markedUnread;
  if (!isMarked && heldAtSends !== undefined) setHeldAtSends(undefined);
  // After a reload, reading would clear the mark before its position has loaded.
  const isExpected = useHost().userData !== undefined;
  const isLoading =
    useHasFeature()('userData') && isExpected && unread === undefined && markedUnread;
  const canMark = !useIsReadOnly() && unread !== undefined && role !== undefined;
  const markUnread = (key: string): void => {
    const row = timeline.get().rows.find((each) => each.key === key);
    if (row?.is !== 'message' || row.sequence === undefined || row.sequence === threadRoot) return;
    unread?.set(conversation, timeline, row.sequence);
    setDivider({ from: row.sequence, sends });
    setHeldAtSends(sends);
  };
  return {
    markedFrom: divider.sends === sends ? divider.from : undefined,
    isHeld: isLoading || heldAtSends === sends,
    markUnread: canMark ? markUnread : undefined,
  };
}
