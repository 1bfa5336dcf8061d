/** Scrolls the inverted message list to a message. Offset 0 is the newest row. */
import { useEffect, useRef, useState } from 'react';
import type { FlatList } from 'react-native';

/** A request to scroll. Each request is a new object, so that the same place can be requested twice. */
export interface Jump {
  readonly to: number | 'latest' | 'first-unread';
}

const RETRY_MS = 60;

/** `index` is undefined until the target row is loaded. `hasArrived` stays false until the list has scrolled. */
export function useScroll<T>(jump: Jump, index: number | undefined) {
  const ref = useRef<FlatList<T>>(null);
  const hasFailed = useRef(false);
  const [arrived, setArrived] = useState<Jump>();
  const hasArrived = arrived === jump;
  useEffect(() => {
    if (hasArrived || index === undefined) return undefined;
    // The list can scroll only to rows that it has measured, so it may need several steps.
    const timer = setInterval(() => {
      hasFailed.current = false;
      if (index === 0) ref.current?.scrollToOffset({ offset: 0, animated: false });
      else ref.current?.scrollToIndex({ index, viewPosition: 0.5, animated: false });
      if (!hasFailed.current) setArrived(jump);
    }, RETRY_MS);
    return () => clearInterval(timer);
  }, [jump, index, hasArrived]);
  const onScrollToIndexFailed = (failure: { index: number; averageItemLength: number }): void => {
    hasFailed.current = true;
    ref.current?.scrollToOffset({
      offset: failure.index * failure.averageItemLength,
      animated: false,
    });
  };
  return {
    hasArrived,
    listProps: { ref, onScrollToIndexFailed, onScrollBeginDrag: () => setArrived(jump) },
  };
}
