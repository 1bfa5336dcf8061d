import { type RefObject, useLayoutEffect, useRef, useState } from 'react';

/** Returns whether the element with the returned ref is narrower than `px`. */
export function useIsNarrow(px: number): [boolean, RefObject<HTMLDivElement | null>] {
  const [isNarrow, setNarrow] = useState(false);
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const node = box.current;
    if (node === null) return undefined;
    const check = (): void => setNarrow(node.offsetWidth < px);
    const observer = new ResizeObserver(check);
    observer.observe(node);
    check();
    return () => observer.disconnect();
  }, [px]);
  return [isNarrow, box];
}
