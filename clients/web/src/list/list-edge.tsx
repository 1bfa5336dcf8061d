/** The unread marker at one edge of the messenger layout's list. */
import type { ListWindow } from '@parley/sdk';
import { useStore } from '@parley/sdk/react';
import { type ReactNode, type RefObject, useEffect, useState } from 'react';
import { ROW_PX } from '@parley/react/internal/list/conversation-list.tsx';
import { countBeyondEdges } from '../unread/counts.ts';
import { EdgeMarker } from '../unread/edge-marker.tsx';
import { useUnreadCounts } from '../unread/use-counts.ts';

interface ListEdgeProps {
  readonly edge: 'above' | 'below';
  readonly list: ListWindow;
  readonly box: RefObject<HTMLElement | null>;
  readonly focusRow: (index: number) => void;
}

export function ListEdge({ edge, list, box, focusRow }: ListEdgeProps): ReactNode {
  const [first, setFirst] = useState(0);
  const [last, setLast] = useState(Infinity);
  useEffect(() => {
    const node = box.current;
    if (node === null) return undefined;
    const measure = (): void => {
      // On a phone, an open conversation hides the list.
      if (node.clientHeight === 0) return;
      setFirst(Math.round(node.scrollTop / ROW_PX));
      // A row's count is in its lower half.
      setLast(Math.floor((node.scrollTop + node.clientHeight) / ROW_PX + 0.25) - 1);
    };
    const observer = new ResizeObserver(measure);
    observer.observe(node);
    node.addEventListener('scroll', measure);
    return () => {
      observer.disconnect();
      node.removeEventListener('scroll', measure);
    };
  }, [box]);
  const edges = countBeyondEdges(useStore(list.order), useUnreadCounts().rows, { first, last });
  const show = (index: number): void => {
    // At the edge, the next marker would cover the row.
    box.current?.scrollTo(0, (index - (last - first) / 2) * ROW_PX);
    focusRow(index);
  };
  return <EdgeMarker edge={edge} {...edges[edge]} onShow={show} />;
}
