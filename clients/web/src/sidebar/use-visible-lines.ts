/** Finds the sidebar's visible lines from the scroll position, because most lines are not rendered. */
import { type RefObject, useCallback, useLayoutEffect, useState } from 'react';
import type { SidebarItem } from './sections.ts';

interface VisibleLines {
  /** The first and last lines whose middle is visible. The line at the top edge is covered by its section's heading. */
  readonly first: number;
  readonly last: number;
  readonly isScrolled: boolean;
  readonly measure: () => void;
}

const LINES_BEFORE_MEASURING = 24;

export function useVisibleLines(
  box: RefObject<HTMLElement | null>,
  items: readonly SidebarItem[],
): VisibleLines {
  const [first, setFirst] = useState(0);
  const [last, setLast] = useState(LINES_BEFORE_MEASURING);
  const [isScrolled, setScrolled] = useState(false);
  const measure = useCallback(() => {
    const node = box.current;
    const linePx = node?.querySelector('li')?.getBoundingClientRect().height;
    // On a phone, an open conversation hides the sidebar.
    if (!node || !linePx) return;
    // The list's padding equals the gap between sections.
    const gapPx = Number.parseFloat(getComputedStyle(node).paddingTop);
    const countLinesAbove = (px: number): number => {
      const index = items.findIndex(
        ({ section }, i) => (i + 0.5) * linePx + (section + 1) * gapPx > px,
      );
      return index === -1 ? items.length : index;
    };
    setFirst(countLinesAbove(node.scrollTop + linePx));
    setLast(countLinesAbove(node.scrollTop + node.clientHeight) - 1);
    setScrolled(node.scrollTop > gapPx);
  }, [box, items]);
  useLayoutEffect(() => {
    const observer = new ResizeObserver(measure);
    if (box.current !== null) observer.observe(box.current);
    return () => observer.disconnect();
  }, [box, measure]);
  return { first, last, isScrolled, measure };
}
