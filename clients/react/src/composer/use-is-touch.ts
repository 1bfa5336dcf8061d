/** Adapts the composer to touch screens. */
import { useSyncExternalStore } from 'react';
import { useLayout } from '../ui/layout.ts';

function subscribe(fn: () => void): () => void {
  const query = matchMedia('(pointer: coarse)');
  query.addEventListener('change', fn);
  return () => query.removeEventListener('change', fn);
}

export function useIsTouch(): boolean {
  return useSyncExternalStore(subscribe, () => matchMedia('(pointer: coarse)').matches);
}

/** Whether the field and its toolbar share a box. Touch targets are too large for that, so a button opens the toolbar. */
export function useIsBoxed(): boolean {
  const isTouch = useIsTouch();
  return useLayout() === 'workspace' && !isTouch;
}
