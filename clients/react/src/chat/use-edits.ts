import type { Conversation, MessageRow, Timeline } from '@parley/sdk';
import { useCallback } from 'react';
import { cancelEdit, isEditable, startEdit } from '@parley/sdk/internal';

interface EditActions {
  readonly start: (key: string) => void;
  readonly startLast: () => void;
  readonly cancel: () => void;
}

/**
 * Editing reuses the composer. Any text that the user was composing is saved in the draft, so it can be restored even
 * after a reload or after switching to another conversation.
 */
export function useEdits(
  conversation: Conversation,
  timeline: Timeline,
  canEdit: boolean,
): EditActions {
  const begin = useCallback(
    (row: MessageRow | undefined) => {
      if (row === undefined || !isEditable(row) || !(canEdit || row.pending)) return;
      startEdit(conversation, row);
    },
    [conversation, canEdit],
  );
  const start = useCallback(
    (key: string) => begin(getMessageRows(timeline).find((row) => row.key === key)),
    [begin, timeline],
  );
  const startLast = useCallback(
    () => begin(getMessageRows(timeline).findLast((row) => isEditable(row))),
    [begin, timeline],
  );
  const cancel = useCallback(() => cancelEdit(conversation), [conversation]);
  return { start, startLast, cancel };
}

function getMessageRows(timeline: Timeline): MessageRow[] {
  return timeline.get().rows.filter((row) => row.is === 'message');
}
