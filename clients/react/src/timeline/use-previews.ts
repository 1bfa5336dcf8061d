/** Adds the messages that are being streamed to a timeline's rows. Their code loads with the first preview. */
import type { Conversation, Row } from '@parley/sdk';
import { useMe, useStore } from '@parley/sdk/react';
import { useDeferredValue, useMemo } from 'react';
import { lazyModule } from '../ui/lazy-module.ts';

export const usePreviewCode = lazyModule(() => import('./preview-rows.tsx'));

export function useRowsWithPreviews(
  conversation: Conversation,
  rows: readonly Row[],
  isShown: boolean,
): readonly Row[] {
  // A slow device skips updates instead of delaying the user's input.
  const previews = useDeferredValue(useStore(conversation.previews));
  const code = usePreviewCode(previews.length > 0);
  const { userId } = useMe();
  const root = conversation.threadRoot;
  return useMemo(() => {
    const shown = previews.filter(({ threadRoot }) => isShown && threadRoot === root);
    return code && shown.length > 0 ? code.appendPreviews(rows, shown, userId) : rows;
  }, [code, rows, previews, isShown, root, userId]);
}
